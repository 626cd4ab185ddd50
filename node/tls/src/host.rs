//! The host's clock and randomness, as the other crates' ports take them.

use aws_lc_rs::rand::{SecureRandom, SystemRandom};

/// This host's wall clock.
#[derive(Debug, Clone, Copy, Default)]
pub struct HostClock;

impl HostClock {
    /// Returns the current time, or 0 if the clock is set before 1970.
    /// Units: milliseconds since the Unix epoch.
    pub fn now_ms(self) -> u64 {
        only1mcp_platform::now_ms()
    }

    /// Returns a counter that advances only while this host is suspended.
    pub fn suspended_ms(self) -> u64 {
        only1mcp_platform::suspended_ms()
    }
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
