//! Bounded counts: of calls by name, and of distinct data subjects.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::data_access::SubjectHash;
use only1mcp_domain::limits;
use only1mcp_proto::admin::incident_report::Tally;

const OTHERS: &str = "(others)";

/// Callers choose the names of refused items, so there can be any number of them.
#[derive(Default)]
pub(crate) struct Tallies(BTreeMap<String, Tally>);

impl Tallies {
    pub(crate) fn of(&mut self, name: &str) -> &mut Tally {
        let has_room = self.0.len() < limits::INCIDENT_NAMES_MAX || self.0.contains_key(name);
        let name = if has_room { name } else { OTHERS };
        self.0.entry(name.to_owned()).or_insert_with(|| Tally { name: name.to_owned(), ..Tally::default() })
    }

    /// Refused names get half of the room, so that a flood of them cannot hide the items that were called.
    pub(crate) fn of_refused(&mut self, name: &str) -> &mut Tally {
        let has_room = self.0.len() < limits::INCIDENT_NAMES_MAX / 2 || self.0.contains_key(name);
        self.of(if has_room { name } else { OTHERS })
    }

    /// Returns the tallies, most calls first.
    pub(crate) fn finish(self) -> Vec<Tally> {
        let mut all: Vec<Tally> = self.0.into_values().collect();
        all.sort_by_key(|tally| Reverse((tally.calls, tally.refusals)));
        all
    }
}

/// The calls and the data subjects of one data class.
#[derive(Default)]
pub(crate) struct ClassTally {
    pub(crate) calls: u64,
    /// The calls that have ended, and whose subjects are all known.
    pub(crate) attributed_calls: u64,
    /// Half of each keyed hash. Among five million, two are equal with a probability below one in a million.
    subjects: BTreeSet<[u8; 8]>,
    pub(crate) is_truncated: bool,
}

impl ClassTally {
    pub(crate) fn add(&mut self, hash: &SubjectHash, count_max: usize) {
        let half = hash.0.first_chunk::<8>().copied().unwrap_or_default();
        if self.subjects.len() < count_max {
            self.subjects.insert(half);
        } else if !self.subjects.contains(&half) {
            self.is_truncated = true;
        }
    }

    pub(crate) fn subjects(&self) -> u64 {
        self.subjects.len() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incident_names_max() {
        let mut tallies = Tallies::default();
        for n in 0..limits::INCIDENT_NAMES_MAX {
            tallies.of(&n.to_string()).calls += 1;
        }
        assert!(!tallies.0.contains_key(OTHERS));
        for name in ["new", "newer", "newest", "0"] {
            tallies.of(name).calls += 1;
        }
        let all = tallies.finish();
        assert_eq!([0, 1].map(|n| (all[n].name.as_str(), all[n].calls)), [(OTHERS, 3), ("0", 2)]);
    }

    #[test]
    fn refused_names_leave_room_for_called_ones() {
        let mut tallies = Tallies::default();
        for n in 0..limits::INCIDENT_NAMES_MAX {
            tallies.of_refused(&n.to_string()).refusals += 1;
        }
        tallies.of("called").calls += 1;
        let all = tallies.finish();
        assert_eq!([0, 1].map(|n| all[n].name.as_str()), ["called", OTHERS]);
    }

    #[test]
    fn subjects_beyond_the_bound_make_the_count_a_lower_bound() {
        let mut tally = ClassTally::default();
        for byte in [1, 2, 2] {
            tally.add(&SubjectHash([byte; 16]), 2);
        }
        assert_eq!((tally.subjects(), tally.is_truncated), (2, false));
        tally.add(&SubjectHash([3; 16]), 2);
        assert_eq!((tally.subjects(), tally.is_truncated), (2, true));
    }
}
