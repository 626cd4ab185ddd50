//! Says for how much of a period there is evidence. A time without a lapse is not a time in which a control was met.

use std::collections::BTreeSet;
use std::ops::Range;

use only1mcp_domain::model::CheckStatus;

use crate::history::Timeline;
use crate::mapping::Control;

/// The part of a period in which a control was checked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Coverage {
    None,
    Part,
    Whole,
}

impl Timeline {
    /// Returns the times in which the tenant was monitored, and the check had this status. `None` stands for no result:
    /// the check did not exist yet, or was unknown.
    pub fn times_with(&self, check: &str, status: Option<CheckStatus>) -> Vec<Range<u64>> {
        self.times_when(&[check], |at_ms| self.status_at(check, at_ms) == status)
    }

    /// A control counts as checked while all its checks have a result, and its deciding ones have something to examine.
    pub fn coverage(&self, control: &Control) -> Coverage {
        let names: Vec<&str> = control.checks().map(|check| check.name()).collect();
        let checked = self.times_when(&names, |at_ms| {
            control.checks().all(|check| match self.status_at(check.name(), at_ms) {
                Some(CheckStatus::Met | CheckStatus::NotMet) => true,
                Some(CheckStatus::Outside) => !control.deciding.contains(&check),
                Some(CheckStatus::Unknown) | None => false,
            })
        });
        if control.deciding.is_empty() || checked.is_empty() {
            Coverage::None
        } else if checked.contains(&self.period) {
            Coverage::Whole
        } else {
            Coverage::Part
        }
    }

    fn status_at(&self, check: &str, at_ms: u64) -> Option<CheckStatus> {
        *self.statuses.get(check)?.range(..=at_ms).next_back()?.1
    }

    /// Returns the monitored times in which `holds`, which depends only on the statuses of `checks`.
    fn times_when(&self, checks: &[&str], holds: impl Fn(u64) -> bool) -> Vec<Range<u64>> {
        let changes =
            checks.iter().filter_map(|check| self.statuses.get(*check)).flat_map(|all| all.keys().copied());
        let ends = self.unmonitored.iter().chain([&self.period]).flat_map(|time| [time.start, time.end]);
        let bounds: BTreeSet<u64> = changes.chain(ends).collect();
        let mut times: Vec<Range<u64>> = Vec::new();
        for (&from_ms, &to_ms) in bounds.iter().zip(bounds.iter().skip(1)) {
            if !holds(from_ms) || self.unmonitored.iter().any(|time| time.contains(&from_ms)) {
                continue;
            }
            match times.last_mut() {
                Some(last) if last.end == from_ms => last.end = to_ms,
                _ => times.push(from_ms..to_ms),
            }
        }
        times
    }
}
