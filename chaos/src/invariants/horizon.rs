//! The horizon of irreversible actions never gets far ahead of the true time, whatever the clocks show.
//!
//! Source: `raft/RECOVERY.md`, "Clocks".

use only1mcp_domain::limits::CLOCK_JUMP_MS;
use only1mcp_domain::time::TimestampMs;

/// Steps up to [`CLOCK_JUMP_MS`] are believed, and a world can have a few.
const AHEAD_MS_MAX: u64 = 3 * CLOCK_JUMP_MS;

pub fn check(time: TimestampMs, true_ms: u64) -> Result<(), String> {
    match time.0.saturating_sub(true_ms) {
        0..=AHEAD_MS_MAX => Ok(()),
        ahead_ms => Err(format!("it is {ahead_ms} ms ahead of the true time")),
    }
}
