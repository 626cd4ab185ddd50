//! Log time: computed from the clocks in the entries, so that every node agrees on it and no single clock can move it
//! far ahead.

use crate::apply::change::Change;
use crate::command::{Command, Via};
use crate::ids::NodeId;
use crate::limits;
use crate::model::NodeRole;
use crate::state::State;
use crate::time::TimestampMs;

impl Change<'_> {
    /// Stores the clock time that the entry carries and moves log time. Only a member's own entries report its clock.
    /// The entry that forms the cluster is trusted, because there is no member yet.
    pub(super) fn update_log_time(&mut self) {
        let at = self.entry.observed_at;
        match self.actor().via {
            Via::Node(node) if self.state.is_member(node) => self.put_clock(node, at),
            _ if self.state.cluster.is_none() && matches!(self.entry.command, Command::FormCluster(_)) => {
                self.state.log_time = self.state.log_time.max(at);
            }
            _ => {}
        }
        if let Some(median) = voters_time(self.state) {
            self.state.advance_to(median);
        }
        #[cfg(feature = "mutants")]
        if crate::mutants::is(crate::mutants::Mutant::ApplyReadsClock) {
            self.state.log_time = self.state.log_time.plus_ms(crate::mutants::clock_ms() % 7);
        }
    }
}

impl State {
    /// Moves log time forward. The horizon follows, except over a jump.
    fn advance_to(&mut self, time: TimestampMs) {
        let (before, now) = (self.log_time, self.log_time.max(time));
        self.log_time = now;
        if self.feature_level() < limits::FEATURE_LEVEL_RECOVERY {
            return;
        }
        let clock = &mut self.clock;
        let step_ms = now.since_ms(before.max(clock.confirmed_until));
        if step_ms > limits::CLOCK_JUMP_MS {
            clock.unconfirmed_ms = clock.unconfirmed_ms.saturating_add(step_ms);
            clock.reversible_ms = clock.reversible_ms.saturating_add(step_ms);
            clock.jumped_to = now;
        } else {
            // Each time is divided, because most steps are too short to divide.
            let [from, to] = [before, now].map(|at| at.0 / limits::HORIZON_CATCH_UP_MS);
            clock.unconfirmed_ms = clock.unconfirmed_ms.saturating_sub(to.saturating_sub(from));
            if now.since_ms(clock.jumped_to) > limits::CLOCK_RETURN_MS {
                clock.reversible_ms = 0;
            }
        }
        #[cfg(feature = "mutants")]
        if crate::mutants::is(crate::mutants::Mutant::HorizonFollowsJump) {
            clock.unconfirmed_ms = 0;
        }
    }

    /// Whether the node is registered and not removed.
    pub fn is_member(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|record| record.value.role != NodeRole::Removed)
    }
}

/// The lower median of the voters' clocks. A voter that has not reported its clock yet counts as the earliest, so that
/// fewer than half of the voters cannot move time on.
pub(super) fn voters_time(state: &State) -> Option<TimestampMs> {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::NodeRecord;
    use crate::state::Versioned;

    fn state(clocks: &[Option<u64>]) -> State {
        let mut state = State::default();
        for (at, clock) in (1..).zip(clocks) {
            let id = NodeId(at);
            let record = NodeRecord {
                id,
                name: format!("n{at}"),
                peer_address: String::new(),
                admin_address: String::new(),
                http_address: String::new(),
                region: String::new(),
                zone: String::new(),
                version: String::new(),
                role: NodeRole::Voter,
                joined_at: TimestampMs(0),
                signing_key: None,
            };
            state.nodes.insert(id, Versioned { revision: 1, value: record });
            if let Some(clock) = clock {
                state.clocks.insert(id, TimestampMs(*clock));
            }
        }
        state
    }

    #[test]
    fn log_time_is_lower_median_of_voters() {
        const YEAR_OFF: u64 = 1 << 50;
        let time = |clocks: &[Option<u64>]| voters_time(&state(clocks)).map(|t| t.0);
        assert_eq!(time(&[]), None);
        assert_eq!(time(&[Some(7)]), Some(7));
        assert_eq!(time(&[Some(7), Some(9)]), Some(7));
        assert_eq!(time(&[Some(YEAR_OFF), Some(9), Some(8)]), Some(9));
        assert_eq!(time(&[Some(YEAR_OFF), None, None]), Some(0));
        assert_eq!(time(&[Some(5), Some(6), None]), Some(5));
        assert_eq!(time(&[Some(1), Some(5), Some(6), Some(7)]), Some(5));
    }

    #[test]
    fn learners_do_not_affect_log_time() {
        let mut state = state(&[Some(3), Some(100), Some(101)]);
        for id in [2, 3] {
            state.nodes.get_mut(&NodeId(id)).unwrap().value.role = NodeRole::Learner;
        }
        assert_eq!(voters_time(&state), Some(TimestampMs(3)));
    }
}
