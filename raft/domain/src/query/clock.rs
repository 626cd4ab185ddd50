//! The time that the voters agree on.

use crate::limits;
use crate::model::NodeRole;
use crate::state::State;
use crate::time::TimestampMs;

/// The lower median of the voters' clocks. A voter that has not reported its clock yet counts as the earliest, so that
/// fewer than half of the voters cannot move time on.
pub fn voters_time(state: &State) -> Option<TimestampMs> {
    let voters = state.nodes.iter().filter(|(_, record)| record.value.role == NodeRole::Voter);
    let mut clocks: Vec<TimestampMs> =
        voters.map(|(id, _)| state.clocks.get(id).copied().unwrap_or_default()).collect();
    clocks.sort_unstable();
    #[cfg(feature = "mutants")]
    if crate::mutants::is(crate::mutants::Mutant::LogTimeMaximum) {
        return clocks.last().copied();
    }
    let middle = clocks.len().checked_sub(1)? / 2;
    clocks.get(middle).copied()
}

impl State {
    /// Returns the voters' time if it has fallen behind log time.
    pub fn slewing_toward(&self) -> Option<TimestampMs> {
        let is_supported = self.feature_level() >= limits::RELEASE_36;
        voters_time(self).filter(|at| is_supported && self.log_time.since_ms(*at) > limits::CLOCK_LEAD_MS)
    }

    /// Returns the time to which log time returns if a node whose clock shows `reading` asks for it.
    pub fn return_time(&self, reading: TimestampMs) -> Option<TimestampMs> {
        if self.clock.reversible_ms == 0 || !self.is_ahead_of(reading) {
            return None;
        }
        let (agreed, limit) = (self.agreed_time(reading)?, self.return_limit());
        // The wrong clocks may also have run a little fast.
        (limit.since_ms(agreed) <= limits::CLOCK_JUMP_MS).then_some(agreed.max(limit))
    }

    /// Whether log time is too far ahead of `time` to just wait for the clocks.
    pub fn is_ahead_of(&self, time: TimestampMs) -> bool {
        self.log_time.since_ms(time) > limits::CLOCK_JUMP_MS
    }

    /// Returns the voters' time if most of them agree with `reading`. Their median alone proves nothing, because the last
    /// report of a voter that is down is behind too.
    pub fn agreed_time(&self, reading: TimestampMs) -> Option<TimestampMs> {
        let voters = || self.nodes.iter().filter(|(_, record)| record.value.role == NodeRole::Voter);
        let clocks = voters().filter_map(|(id, _)| self.clocks.get(id));
        let agreeing = clocks.filter(|at| at.0.abs_diff(reading.0) <= limits::CLOCK_AGREEMENT_MS).count();
        voters_time(self).filter(|_| agreeing > voters().count() / 2)
    }
}
