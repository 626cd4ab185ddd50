//! Exponential backoff between failed deliveries, from one second to five minutes.

use std::time::Duration;

use only1mcp_domain::backoff::Backoff;

const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(300));

/// Returns the delay after `failures` consecutive failures. `random` jitters it between half and all of the full delay,
/// so that a recovering receiver is not hit by all its webhooks at once.
pub(crate) fn pause(failures: u32, random: u64) -> Duration {
    BACKOFF.jittered(failures.saturating_sub(1), random)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_five_minutes_with_jitter() {
        let ms = |failures, random| u64::try_from(pause(failures, random).as_millis()).unwrap();
        assert_eq!((ms(1, 0), ms(1, 500)), (500, 1_000));
        assert_eq!((ms(2, 0), ms(2, 1_000)), (1_000, 2_000));
        assert_eq!((ms(9, 0), ms(9, 128_000)), (128_000, 256_000));
        for failures in [10, 30, u32::MAX] {
            assert_eq!((ms(failures, 0), ms(failures, 150_000)), (150_000, 300_000));
        }
        for random in [1, 499, u64::MAX] {
            assert!((500..=1_000).contains(&ms(0, random)));
        }
    }
}
