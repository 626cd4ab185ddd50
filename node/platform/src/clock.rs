//! The host's wall clock, and the time for which it was suspended.

use std::sync::LazyLock;
use std::time::{Duration, UNIX_EPOCH};

use rustix::time::{ClockId, clock_gettime};

use crate::{Platform, current, test_setting};

/// The maximum number of attempts to read both monotonic clocks. The last reading is used even if it was interrupted.
const READINGS_MAX: usize = 8;

/// Returns the current time, or 0 if the clock is set before 1970.
/// Units: milliseconds since the Unix epoch.
#[expect(clippy::disallowed_methods, reason = "the one place where wall time enters the product")]
pub fn now_ms() -> u64 {
    static DAYS_AHEAD: LazyLock<u32> =
        LazyLock::new(|| test_setting("ONLY1MCP_TEST_DAYS_AHEAD").unwrap_or(0));
    let now = std::time::SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    millis(if cfg!(debug_assertions) { now + Duration::from_hours(24) * *DAYS_AHEAD } else { now })
}

/// Returns a counter that advances only while the host is suspended. Only differences between readings have a meaning.
pub fn suspended_ms() -> u64 {
    millis(suspended_time(current()))
}

/// The two clocks cannot be read at the same moment, so reading is repeated until it takes less than a millisecond.
pub(crate) fn suspended_time(platform: &dyn Platform) -> Duration {
    let mut suspended = Duration::ZERO;
    for _ in 0..READINGS_MAX {
        let before = platform.awake_time();
        suspended = platform.total_time().saturating_sub(before);
        if platform.awake_time().saturating_sub(before) < Duration::from_millis(1) {
            break;
        }
    }
    suspended
}

pub(crate) fn read(clock: ClockId) -> Duration {
    Duration::try_from(clock_gettime(clock)).unwrap_or_default()
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
