//! The wall clock of all nodes. It moves only when the workload moves it; timeouts still use real time.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use only1mcp_domain::time::TimestampMs;

#[derive(Clone)]
pub struct Clock(Arc<AtomicU64>);

impl Clock {
    pub fn at(start: TimestampMs) -> Self {
        Self(Arc::new(AtomicU64::new(start.0)))
    }

    pub fn now(&self) -> TimestampMs {
        TimestampMs(self.0.load(Ordering::Relaxed))
    }

    pub fn advance(&self, ms: u64) {
        self.0.fetch_add(ms, Ordering::Relaxed);
    }

    /// Does nothing if the clock is past `time`.
    pub fn advance_to(&self, time: TimestampMs) {
        self.0.fetch_max(time.0, Ordering::Relaxed);
    }
}

impl only1mcp_consensus::Clock for Clock {
    fn now_ms(&self) -> u64 {
        self.now().0
    }
}

impl only1mcp_enforcer::Clock for Clock {
    fn now_ms(&self) -> u64 {
        self.now().0
    }
}
