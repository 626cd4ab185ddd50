//! The state that a node decides on, or shows in a local read, contains everything that was committed up to the
//! staleness bound before. This is judged from outside, by when each entry was first seen to be committed on any node;
//! no node is asked how fresh it is. A node that is cut off learns nothing new, so a late decision lacks what was
//! committed meanwhile.
//!
//! Source: DESIGN, "The promises", P4 and P8; `raft/enforcer/OVERVIEW.md`, "Freshness and revocation": fresh "as of the
//! time the request was sent".

/// A tolerance above the clocks' resolution and the interval at which nodes are observed.
const SLACK_MS: u64 = 10;

/// When each index was first seen to be committed on any node.
#[derive(Debug, Default)]
pub struct Committed {
    /// Times and indexes, both growing.
    seen: Vec<(u64, u64)>,
}

impl Committed {
    pub fn seen(&mut self, index: u64, now_ms: u64) {
        if self.seen.last().is_none_or(|(_, last)| index > *last) {
            self.seen.push((now_ms, index));
        }
    }

    /// When the entry was first seen to be committed.
    pub fn when(&self, index: u64) -> Option<u64> {
        let before = self.seen.partition_point(|(_, seen)| *seen < index);
        self.seen.get(before).map(|(ms, _)| *ms)
    }

    /// Checks a node that treated state up to `applied` as at most `bound_ms` old, at `at_ms` or later.
    pub fn check(&self, at_ms: u64, bound_ms: u64, applied: u64) -> Result<(), String> {
        let Some(by_ms) = at_ms.checked_sub(bound_ms.saturating_add(SLACK_MS)) else { return Ok(()) };
        let seen_count = self.seen.partition_point(|(ms, _)| *ms <= by_ms);
        let Some((ms, index)) = seen_count.checked_sub(1).and_then(|last| self.seen.get(last)) else {
            return Ok(());
        };
        if applied >= *index {
            return Ok(());
        }
        let age_ms = at_ms.saturating_sub(*ms);
        Err(format!(
            "state of {applied} was taken for at most {bound_ms} ms old; {index} was committed {age_ms} ms before"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOUND_MS: u64 = 2_000;

    fn history() -> Committed {
        let mut committed = Committed::default();
        for (ms, index) in [(1_000, 10), (1_010, 10), (1_500, 20), (1_505, 15), (2_000, 30)] {
            committed.seen(index, ms);
        }
        committed
    }

    #[test]
    fn freshness_counted_from_receipt_is_detected() {
        let committed = history();
        // The node was cut off at 1,500 with everything that was committed by then. Its last request was sent at 1,100
        // and answered at 1,500.
        let fresh_until_ms = 1_100 + BOUND_MS;
        assert_eq!(committed.check(fresh_until_ms, BOUND_MS, 20), Ok(()));
        let fresh_at_receipt_until_ms = 1_500 + 600 + BOUND_MS;
        let error = committed.check(fresh_at_receipt_until_ms, BOUND_MS, 20).unwrap_err();
        assert!(
            error.contains("state of 20") && error.contains("30 was committed 2100 ms before"),
            "{error}"
        );
    }

    #[test]
    fn state_within_the_bound_is_accepted() {
        let committed = history();
        let last_ms = 1_500 + BOUND_MS + SLACK_MS;
        assert_eq!(committed.check(last_ms - 1, BOUND_MS, 19), Ok(()));
        assert!(committed.check(last_ms, BOUND_MS, 19).is_err());
        assert_eq!(committed.check(last_ms, BOUND_MS, 20), Ok(()));
        // Nothing is known about the time before the first observation.
        assert_eq!(committed.check(999, 0, 0), Ok(()));
        assert_eq!(committed.check(5, BOUND_MS, 0), Ok(()));
        assert_eq!(Committed::default().check(9_000, BOUND_MS, 0), Ok(()));
    }
}
