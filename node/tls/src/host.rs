//! The host's clock and randomness. No other code reads either.

use std::sync::LazyLock;
use std::time::UNIX_EPOCH;

use aws_lc_rs::rand::{SecureRandom, SystemRandom};

/// This host's wall clock.
#[derive(Debug, Clone, Copy, Default)]
pub struct HostClock;

impl HostClock {
    /// Returns the current time, or 0 if the clock is set before 1970.
    /// Units: milliseconds since the Unix epoch.
    #[expect(clippy::disallowed_methods, reason = "the one place where wall time enters the product")]
    pub fn now_ms(self) -> u64 {
        let since = std::time::SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX).saturating_add(ahead_ms())
    }
}

/// The time by which a debug build's clock runs ahead. Tests set it in days by an environment variable.
fn ahead_ms() -> u64 {
    const DAY_MS: u64 = 24 * 3_600_000;
    static DAYS: LazyLock<u64> = LazyLock::new(|| {
        let days = std::env::var("ONLY1MCP_TEST_DAYS_AHEAD").ok();
        days.and_then(|days| days.parse().ok()).unwrap_or(0)
    });
    if cfg!(debug_assertions) { DAYS.saturating_mul(DAY_MS) } else { 0 }
}

impl HostClock {
    /// Returns how long this host has been suspended since it started: the difference between the clock that counts
    /// suspension and the one that does not. They cannot be read at the same moment, so reading is repeated until it
    /// takes less than a millisecond.
    #[cfg(target_os = "linux")]
    pub fn suspended_ms(self) -> u64 {
        use rustix::time::{ClockId, clock_gettime};
        let mut asleep_us = 0;
        for _ in 0..READINGS_MAX {
            let before = micros(clock_gettime(ClockId::Monotonic));
            let counting = micros(clock_gettime(ClockId::Boottime));
            let after = micros(clock_gettime(ClockId::Monotonic));
            asleep_us = counting.saturating_sub(before);
            if after.saturating_sub(before) < 1_000 {
                break;
            }
        }
        asleep_us / 1_000
    }

    /// Returns 0, because this system does not report it. Such a host must not be suspended while it serves.
    #[cfg(not(target_os = "linux"))]
    pub fn suspended_ms(self) -> u64 {
        0
    }
}

/// The maximum number of attempts to read both clocks. The last reading is used even if it was interrupted.
#[cfg(target_os = "linux")]
const READINGS_MAX: usize = 8;

#[cfg(target_os = "linux")]
fn micros(time: rustix::time::Timespec) -> u64 {
    let (seconds, nanos) = (u64::try_from(time.tv_sec), u64::try_from(time.tv_nsec));
    seconds.unwrap_or(0).saturating_mul(1_000_000).saturating_add(nanos.unwrap_or(0) / 1_000)
}

/// Random bytes from this host's operating system.
#[derive(Debug, Clone, Copy, Default)]
pub struct HostEntropy;

impl HostEntropy {
    pub fn bytes<const N: usize>(self) -> [u8; N] {
        let mut bytes = [0; N];
        self.fill(&mut bytes);
        bytes
    }

    /// Fills `bytes` with random bytes. Ends the process if there are none, since nothing is secure without them.
    pub fn fill(self, bytes: &mut [u8]) {
        if SystemRandom::new().fill(bytes).is_err() {
            eprintln!("error: cannot get random bytes from the operating system");
            std::process::abort();
        }
    }
}

impl only1mcp_enforcer::Clock for HostClock {
    fn now_ms(&self) -> u64 {
        (*self).now_ms()
    }

    fn suspended_ms(&self) -> u64 {
        (*self).suspended_ms()
    }
}

impl only1mcp_enforcer::Entropy for HostEntropy {
    fn fill(&self, bytes: &mut [u8]) {
        (*self).fill(bytes);
    }

    fn fill_id(&self, bytes: &mut [u8]) {
        rand::fill(bytes);
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn suspended_time_is_constant_while_the_host_runs() {
        let first = HostClock.suspended_ms();
        for _ in 0..1_000 {
            assert!(HostClock.suspended_ms().abs_diff(first) <= 2);
        }
    }
}
