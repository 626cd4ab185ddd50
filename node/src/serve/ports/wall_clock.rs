//! Implements consensus' clock with the host's clock, because the trait and the clock are in different crates.

use only1mcp_consensus::Clock;

use crate::host::HostClock;

#[derive(Debug, Clone, Copy, Default)]
pub struct WallClock;

impl Clock for WallClock {
    fn now_ms(&self) -> u64 {
        HostClock.now_ms()
    }

    fn suspended_ms(&self) -> u64 {
        HostClock.suspended_ms()
    }
}
