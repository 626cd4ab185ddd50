//! Exponential backoff. It only computes delays: the caller sleeps and supplies randomness, so simulations repeat exactly.

use std::time::Duration;

/// Delays that double from `first` up to `max`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Backoff {
    first: Duration,
    max: Duration,
}

impl Backoff {
    pub const fn new(first: Duration, max: Duration) -> Self {
        Self { first, max }
    }

    pub fn first(self) -> Duration {
        self.delay(0)
    }

    /// Returns the delay that follows `previous`; after zero, the first.
    pub fn after(self, previous: Duration) -> Duration {
        previous.saturating_mul(2).max(self.first).min(self.max)
    }

    /// Returns the delay before retry number `retry`, counted from 0.
    pub fn delay(self, retry: u32) -> Duration {
        2_u32.checked_pow(retry).map_or(self.max, |factor| self.first.saturating_mul(factor).min(self.max))
    }

    /// Returns between half and all of [`Self::delay`], in whole milliseconds, so that clients do not retry together.
    pub fn jittered(self, retry: u32, random: u64) -> Duration {
        let full_ms = u64::try_from(self.delay(retry).as_millis()).unwrap_or(u64::MAX);
        let half_ms = full_ms / 2;
        Duration::from_millis(half_ms + random % (full_ms - half_ms + 1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), Duration::from_millis(500));

    #[test]
    fn delays_double_up_to_the_maximum() {
        let mut previous = Duration::ZERO;
        for (retry, ms) in (0..).zip([20, 40, 80, 160, 320, 500, 500]) {
            previous = BACKOFF.after(previous);
            assert_eq!([previous, BACKOFF.delay(retry)], [Duration::from_millis(ms); 2]);
        }
    }

    #[test]
    fn jitter_spans_the_upper_half() {
        assert_eq!([0, 20, 21].map(|random| BACKOFF.jittered(1, random).as_millis()), [20, 40, 20]);
    }

    #[test]
    fn extremes_do_not_overflow() {
        assert_eq!([31, 32, u32::MAX].map(|retry| BACKOFF.delay(retry).as_millis()), [500; 3]);
        let unbounded = Backoff::new(Duration::from_secs(1), Duration::MAX);
        assert_eq!(unbounded.after(Duration::MAX), Duration::MAX);
        assert!(unbounded.jittered(u32::MAX, u64::MAX) >= Duration::from_millis(u64::MAX / 2));
    }
}
