//! Units of simulated time.

pub use only1mcp_sample::{DAY_MS, HOUR_MS};

pub const YEAR_DAYS: u64 = 365;
