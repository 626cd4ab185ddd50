//! Detects host suspension. `Instant` does not advance meanwhile, but other nodes' leases expire, so acknowledgements
//! from before a suspension are invalid after it.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::options::Clock;

/// The two clocks are not read at the same moment, so a difference up to this is not a suspension.
const READ_APART_MS: u64 = 2;

pub struct SuspendDetector {
    clock: Arc<dyn Clock>,
    last: Mutex<LastReading>,
}

struct LastReading {
    suspended_ms: u64,
    suspensions: u64,
    resumed_at: Option<Instant>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SuspendReading {
    /// How many suspensions were noticed. It differs between two readings with a suspension between them.
    pub suspensions: u64,
    /// Time since the end of the latest suspension. Instants no older than this are from after it.
    pub time_awake: Duration,
}

impl SuspendDetector {
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        let last = LastReading { suspended_ms: clock.suspended_ms(), suspensions: 0, resumed_at: None };
        Self { clock, last: Mutex::new(last) }
    }

    // INVARIANT: P8, lease reads (the clock counts suspend)
    pub fn read(&self, now: Instant) -> SuspendReading {
        let suspended_ms = self.clock.suspended_ms();
        #[cfg(feature = "mutants")]
        let suspended_ms = if only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::SleepNotCounted)
        {
            0
        } else {
            suspended_ms
        };
        let mut last = self.last.lock();
        if suspended_ms.abs_diff(last.suspended_ms) > READ_APART_MS {
            last.suspended_ms = suspended_ms;
            last.suspensions = last.suspensions.saturating_add(1);
            last.resumed_at = Some(now);
        }
        let time_awake =
            last.resumed_at.map_or(Duration::MAX, |resumed_at| now.saturating_duration_since(resumed_at));
        SuspendReading { suspensions: last.suspensions, time_awake }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    struct SuspendedClock(AtomicU64);

    impl Clock for SuspendedClock {
        fn now_ms(&self) -> u64 {
            0
        }

        fn suspended_ms(&self) -> u64 {
            self.0.load(Ordering::Relaxed)
        }
    }

    #[test]
    fn a_suspension_restarts_the_time_awake() {
        let clock = Arc::new(SuspendedClock(AtomicU64::new(500)));
        let detector = SuspendDetector::new(clock.clone());
        let start = Instant::now();
        assert_eq!(detector.read(start), SuspendReading { suspensions: 0, time_awake: Duration::MAX });
        clock.0.store(500 + READ_APART_MS, Ordering::Relaxed);
        assert_eq!(detector.read(start).suspensions, 0, "the clocks were read a moment apart");
        clock.0.store(501 + READ_APART_MS, Ordering::Relaxed);
        assert_eq!(detector.read(start), SuspendReading { suspensions: 1, time_awake: Duration::ZERO });
        let later = start + Duration::from_millis(300);
        assert_eq!(
            detector.read(later),
            SuspendReading { suspensions: 1, time_awake: Duration::from_millis(300) }
        );
        clock.0.store(90_000, Ordering::Relaxed);
        assert_eq!(detector.read(later), SuspendReading { suspensions: 2, time_awake: Duration::ZERO });
    }
}
