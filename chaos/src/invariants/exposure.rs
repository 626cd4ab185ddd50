//! P9, checked on the log: no outward call of the agent stands after admissions of both its reads, unless its key was
//! cleared in between. This is checked by the tools' names, without the product's labels or exposures.
//!
//! Source: DESIGN, "The promises", P9; `raft/PROTECTION.md`, "Flow rules".

use only1mcp_domain::Outcome;
use only1mcp_domain::activity::Record;
use only1mcp_domain::command::{Command, RecordWrite};

use crate::agent::{FETCH, RECORDS, SEND};
use crate::history::Step;

/// What the agent has read since its key was cleared.
#[derive(Debug, Default)]
pub struct Exposure {
    has_fetched: bool,
    has_read_records: bool,
}

impl Exposure {
    pub fn check(&mut self, step: &Step<'_>) -> Result<(), String> {
        let clears =
            |write: &RecordWrite| matches!(write, RecordWrite::Delete { kind, .. } if kind == "exposure");
        match (&step.entry.command, &step.applied.outcome) {
            (Command::Change(changes), Ok(_)) if changes.list.iter().any(|change| clears(&change.write)) => {
                *self = Self::default();
            }
            (Command::Activity(batch), Ok(Outcome::BatchApplied { records })) => {
                for (record, applied) in batch.records.iter().zip(records) {
                    if let Record::Admission(admission) = record
                        && !applied.revoked_in_flight
                        && !self.allows(&admission.item)
                    {
                        return Err(format!("the outward call {} stands after both reads", admission.call));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Notes an admission that stands. False if it must not.
    fn allows(&mut self, item: &str) -> bool {
        self.has_fetched |= item == FETCH;
        self.has_read_records |= item == RECORDS;
        !(item == SEND && self.has_fetched && self.has_read_records)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outward_call_after_both_reads_is_detected() {
        let mut exposure = Exposure::default();
        let verdicts = [SEND, FETCH, SEND, RECORDS, "demo__echo", SEND].map(|item| exposure.allows(item));
        assert_eq!(verdicts, [true, true, true, true, true, false]);
    }
}
