//! P8: every register behaves as a single one. Each write takes effect once, at an instant between its request and its
//! answer, and each read returns what the register held at such an instant. This includes reads from the lease. A local
//! read may be older, within its bound.
//!
//! Source: Herlihy and Wing, "Linearizability" (1990); DESIGN, "The promises", P8; `raft/consensus/OVERVIEW.md`,
//! "Reads".

use crate::linear::{Histories, Operation, Verdict, search};

/// How many milliseconds around the unexplained operation are shown.
const AROUND_MS: u64 = 3_000;

pub fn check(histories: &Histories) -> Result<(), String> {
    for (register, history) in histories.registers() {
        match search(&history) {
            Verdict::Linearizable => {}
            Verdict::TooHard => return Err(format!("register {register}: its history is too hard to judge")),
            Verdict::Not(stuck, value) => return Err(describe(register, &history, &stuck, value)),
        }
    }
    Ok(())
}

fn describe(register: u64, history: &[Operation], stuck: &[Operation], value: Option<u64>) -> String {
    let at = stuck.iter().filter_map(|operation| operation.returned).min().unwrap_or_default().ms;
    let near = |operation: &&Operation| {
        let ends = operation.returned.map_or(operation.invoked.ms, |at| at.ms);
        ends.saturating_add(AROUND_MS) >= at && operation.invoked.ms <= at.saturating_add(AROUND_MS)
    };
    let lines = |operations: Vec<String>| operations.join("; ");
    format!(
        "register {register}: where it holds {value:?}, none of [{}] can come next; around it: [{}]",
        lines(stuck.iter().map(ToString::to_string).collect()),
        lines(history.iter().filter(near).map(ToString::to_string).collect())
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::linear::{Action, Level, Reply};

    fn histories(value: u64) -> Histories {
        let mut histories = Histories::default();
        for (ms, act, reply) in [
            (10, Action::Put(1), Reply::Done),
            (20, Action::Put(2), Reply::Done),
            (30, Action::Read(Level::Linearizable), Reply::Found(Some(value))),
        ] {
            histories.invoke("r1", 4, act, None, ms);
            histories.ended("r1", 2, reply, ms + 2);
        }
        histories
    }

    #[test]
    fn a_stale_read_is_named_with_its_register_and_node() {
        assert_eq!(check(&histories(2)), Ok(()));
        let error = check(&histories(1)).unwrap_err();
        assert!(error.contains("register 4") && error.contains("r1@n2 30..32 Read(Linearizable)"), "{error}");
    }
}
