//! The input and the output of a check.

use std::fmt::Display;

use only1mcp_domain::State;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{CheckResult, CheckStatus};

use crate::nodes::{NodeFacts, Nodes};

pub(crate) const MINUTE_MS: u64 = 60_000;
pub(crate) const DAY_MS: u64 = 24 * 60 * MINUTE_MS;
/// The names in one finding. With ids of the greatest length, it still fits into a result.
const NAMES_MAX: usize = 5;

/// The tenant to check.
pub(crate) struct Subject<'s> {
    pub(crate) state: &'s State,
    pub(crate) tenant: &'s TenantId,
    pub(crate) nodes: &'s Nodes,
}

impl Subject<'_> {
    pub(crate) fn recorded(&self, check: &str) -> Option<&CheckResult> {
        let key = (self.tenant.clone(), RecordId::new(check).ok()?);
        self.state.plain.check_results.get(&key).map(|record| &record.value)
    }

    /// Describes the nodes for which `fails` holds, if there are any. Only operators learn their names. INVARIANT: P7
    pub(crate) fn failing_nodes(&self, fails: impl Fn(&NodeFacts) -> bool) -> Option<String> {
        let failing = names(self.nodes.answered.iter().filter(|node| fails(node)).map(|node| &node.name))?;
        Some(if self.tenant.is_system() { failing } else { "at least one node".to_owned() })
    }

    /// Returns `met` if every node has answered. Otherwise one that has not may be failing.
    pub(crate) fn met_on_all_nodes(&self, finding: impl Into<String>) -> Verdict {
        if self.nodes.is_complete { Verdict::met(finding) } else { Verdict::unknown() }
    }
}

pub(crate) struct Verdict {
    pub(crate) status: CheckStatus,
    pub(crate) finding: String,
    /// Commands are between backticks.
    pub(crate) remedy: String,
    pub(crate) observed_at_ms: u64,
}

impl Verdict {
    pub(crate) fn met(finding: impl Into<String>) -> Self {
        Self { status: CheckStatus::Met, finding: finding.into(), remedy: String::new(), observed_at_ms: 0 }
    }

    pub(crate) fn not_met(finding: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { status: CheckStatus::NotMet, remedy: remedy.into(), ..Self::met(finding) }
    }

    pub(crate) fn outside(finding: impl Into<String>) -> Self {
        Self { status: CheckStatus::Outside, ..Self::met(finding) }
    }

    pub(crate) fn unknown() -> Self {
        Self { status: CheckStatus::Unknown, ..Self::met("Not every node has reported yet.") }
    }
}

/// Lists the first names and counts the others; `None` if there are none.
pub(crate) fn names(all: impl IntoIterator<Item = impl Display>) -> Option<String> {
    let mut all = all.into_iter();
    let first: Vec<String> = all.by_ref().take(NAMES_MAX).map(|name| name.to_string()).collect();
    match (first.is_empty(), all.count()) {
        (true, _) => None,
        (false, 0) => Some(first.join(", ")),
        (false, more) => Some(format!("{} and {more} more", first.join(", "))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lists_of_names_are_counted() {
        assert_eq!(names(Vec::<usize>::new()), None);
        assert_eq!(names(0..NAMES_MAX).unwrap(), "0, 1, 2, 3, 4");
        assert_eq!(names(0..=NAMES_MAX).unwrap(), "0, 1, 2, 3, 4 and 1 more");
    }
}
