//! Keeps a jump of this host's wall clock out of the log. A running node knows how much time has elapsed, so it dates its
//! entries by its last plausible reading plus that time until the clock returns or the jump is accepted.

use only1mcp_domain::State;
use only1mcp_domain::limits::CLOCK_JUMP_MS;
use only1mcp_domain::time::TimestampMs;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::options::Clock;

/// A step up to this is an ordinary correction.
const TOLERANCE_MS: u64 = 2_000;
/// A clock may gain one millisecond in this many. Time daemons slew by up to a twelfth.
const SLEW_MS: u64 = 8;
/// A jump up to this is accepted once it has lasted for [`HOLD_MS`], because a paused virtual machine causes one too.
const SHORT_JUMP_MS_MAX: u64 = 24 * 3_600_000;
const HOLD_MS: u64 = 60_000;

#[derive(Debug, Default)]
pub struct ClockGuard(Mutex<Option<(Instant, Accepted)>>);

/// The last reading that was believed.
#[derive(Clone, Copy, Debug)]
struct Accepted {
    wall: TimestampMs,
    /// The time since the first reading, plus the host's suspensions.
    uptime_ms: u64,
    /// What was left of the tolerance, so that many small steps count as one jump.
    slack_ms: u64,
}

impl ClockGuard {
    /// Returns the time that an entry may carry in place of `observed_at`. The entry can be older than a correction of the
    /// clock, so its own time is judged too.
    pub(crate) fn limit(&self, observed_at: TimestampMs, clock: &dyn Clock, state: &State) -> TimestampMs {
        #[cfg(feature = "mutants")]
        if only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::ClockJumpReported) {
            return observed_at;
        }
        let mut last = self.0.lock();
        let (wall, suspended_ms) = (TimestampMs(clock.now_ms()), clock.suspended_ms());
        let (start, accepted) =
            last.get_or_insert_with(|| (Instant::now(), Accepted::at(wall, suspended_ms)));
        let awake_ms = u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX);
        observed_at.min(accepted.read(wall, awake_ms.saturating_add(suspended_ms), state))
    }
}

impl Accepted {
    fn at(wall: TimestampMs, uptime_ms: u64) -> Self {
        Self { wall, uptime_ms, slack_ms: TOLERANCE_MS }
    }

    /// Returns `wall` if it is plausible, and otherwise the time that the clock should show.
    fn read(&mut self, wall: TimestampMs, uptime_ms: u64, state: &State) -> TimestampMs {
        let elapsed_ms = uptime_ms.saturating_sub(self.uptime_ms);
        let expected = self.wall.plus_ms(elapsed_ms);
        let slewed_ms = (uptime_ms / SLEW_MS).saturating_sub(self.uptime_ms / SLEW_MS);
        let latest = expected.plus_ms(self.slack_ms).plus_ms(slewed_ms);
        if wall <= latest {
            *self = Self { wall, uptime_ms, slack_ms: latest.since_ms(wall).min(TOLERANCE_MS) };
            return wall;
        }
        let has_lasted = elapsed_ms >= HOLD_MS && wall.since_ms(expected) <= SHORT_JUMP_MS_MAX;
        let was_behind = state.log_time.since_ms(expected) > TOLERANCE_MS;
        let is_confirmed = expected < state.clock.confirmed_until
            && wall.since_ms(state.clock.confirmed_until) <= CLOCK_JUMP_MS;
        if has_lasted || was_behind || is_confirmed || undoes_rewind(wall.since_ms(expected), state) {
            *self = Self::at(wall, uptime_ms);
            return wall;
        }
        expected
    }
}

/// Whether the jump leads back to the time before a recent rewind. The clocks may have been wrong at the rewind instead.
fn undoes_rewind(jump_ms: u64, state: &State) -> bool {
    state.clock.rewinds.0.last().is_some_and(|rewind| {
        state.log_time.since_ms(rewind.to) <= SHORT_JUMP_MS_MAX
            && rewind.from.since_ms(rewind.to).abs_diff(jump_ms) <= CLOCK_JUMP_MS
    })
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::AuditIndex;
    use only1mcp_domain::model::{ClockRewind, Rewinds};

    use super::*;

    const START: TimestampMs = TimestampMs(1_800_000_000_000);
    const YEAR_MS: u64 = 365 * SHORT_JUMP_MS_MAX;

    fn state() -> State {
        State { log_time: START, ..State::default() }
    }

    fn is_believed(jump_ms: u64, after_ms: u64, state: &State) -> bool {
        let wall = START.plus_ms(after_ms + jump_ms);
        let read = Accepted::at(START, 0).read(wall, after_ms, state);
        assert!(read == wall || read == START.plus_ms(after_ms));
        read == wall
    }

    #[test]
    fn only_short_jumps_that_last_are_believed() {
        let state = state();
        assert!(is_believed(TOLERANCE_MS, 0, &state) && !is_believed(TOLERANCE_MS + 1, 0, &state));
        assert!(is_believed(SHORT_JUMP_MS_MAX, HOLD_MS, &state));
        assert!(!is_believed(SHORT_JUMP_MS_MAX, HOLD_MS - 1, &state));
        assert!(!is_believed(SHORT_JUMP_MS_MAX + 1, 100 * HOLD_MS, &state));
    }

    #[test]
    fn small_steps_add_up_to_a_jump() {
        let (mut accepted, state) = (Accepted::at(START, 0), state());
        for step in 1..100 {
            assert!(accepted.read(START.plus_ms(step * 1_000), step, &state) < START.plus_ms(3_000));
        }
    }

    #[test]
    fn the_cluster_can_vouch_for_a_jump() {
        let later = START.plus_ms(YEAR_MS);
        assert!(is_believed(YEAR_MS, 0, &State { log_time: later, ..state() }));
        let (mut confirmed, mut rewound) = (state(), state());
        confirmed.clock.confirmed_until = later;
        rewound.clock.rewinds =
            Rewinds([ClockRewind { index: AuditIndex(1), from: later, to: START }].into());
        for state in [confirmed, rewound] {
            assert!(is_believed(YEAR_MS, 0, &state) && !is_believed(2 * YEAR_MS, 0, &state));
        }
    }
}
