//! Log time: computed from the clocks in the entries, so that every node agrees on it and no single clock can move it
//! far ahead.

use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::limits;
use only1mcp_domain::query::clock::voters_time;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::change::Change;

impl Change<'_> {
    /// Stores the clock time that the entry carries and moves log time. Only a member's own entries report its clock.
    /// The entry that forms the cluster is trusted, because there is no member yet.
    pub(super) fn update_log_time(&mut self) {
        let at = self.entry.observed_at;
        let slewing_from = self.state.slewing_toward();
        match self.actor().via {
            Via::Node(node) if self.state.is_member(node) => {
                // An entry that was delayed would make the same time count twice.
                let is_later =
                    |last: &TimestampMs| (1..=limits::CLOCK_AGREEMENT_MS).contains(&last.since_ms(at));
                if slewing_from.is_none() || !self.state.clocks.get(&node).is_some_and(is_later) {
                    self.put_clock(node, at);
                }
            }
            _ if self.state.cluster.is_none() && matches!(self.entry.command, Command::FormCluster(_)) => {
                self.state.log_time = self.state.log_time.max(at);
            }
            _ => {}
        }
        if let Some(median) = voters_time(self.state) {
            let step_ms = slewing_from.map_or(0, |from| slewed_ms(from, median));
            let is_behind = self.state.slewing_toward().is_some();
            advance_to(self.state, if is_behind { self.state.log_time.plus_ms(step_ms) } else { median });
        }
        #[cfg(feature = "mutants")]
        if only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::ApplyReadsClock) {
            self.state.log_time = self.state.log_time.plus_ms(only1mcp_domain::mutants::clock_ms() % 7);
        }
    }
}

/// Returns how far log time advances while clocks that have stepped back go `from` one time `to` another. It never goes
/// back with them, and does not stop either. INVARIANT: P1
fn slewed_ms(from: TimestampMs, to: TimestampMs) -> u64 {
    #[cfg(feature = "mutants")]
    if only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::LogTimeStops) {
        return 0;
    }
    // A longer step is a correction of the clocks, or a downtime.
    if to.since_ms(from) > limits::CLOCK_AGREEMENT_MS {
        return 0;
    }
    let [from, to] = [from, to].map(|at| at.0 - at.0 / limits::CLOCK_SLEW_MS);
    to.saturating_sub(from)
}

/// Moves log time forward. The horizon follows, except over a jump.
fn advance_to(state: &mut State, time: TimestampMs) {
    let (before, now) = (state.log_time, state.log_time.max(time));
    state.log_time = now;
    if state.feature_level() < limits::release_35::RECOVERY {
        return;
    }
    let clock = &mut state.clock;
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
    if only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::HorizonFollowsJump) {
        clock.unconfirmed_ms = 0;
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::NodeId;
    use only1mcp_domain::model::{NodeRecord, NodeRole};
    use only1mcp_domain::state::Versioned;

    use super::*;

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
