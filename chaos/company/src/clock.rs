//! Units of simulated time.

pub const YEAR_DAYS: u64 = 365;
