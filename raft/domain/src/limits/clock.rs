//! Bounds on how far clocks are believed.

/// A longer step of log time is a jump: the cluster was off, or most clocks are wrong.
pub const CLOCK_JUMP_MS: u64 = 60_000;
/// Clocks that are reported within this time of each other agree. Each is reported at least once a second.
pub const CLOCK_AGREEMENT_MS: u64 = 5_000;
/// How long after an unconfirmed jump log time returns with the clocks, without an operator.
pub const CLOCK_RETURN_MS: u64 = 3 * 24 * 3_600_000;
/// The horizon makes up one millisecond of a jump in this many.
pub const HORIZON_CATCH_UP_MS: u64 = 10;
/// A horizon that is further behind log time is reported to operators.
pub const HORIZON_WARNING_MS: u64 = 24 * 3_600_000;
/// The rewinds of log time that are remembered. They share one row.
pub const REWINDS_KEPT: usize = 1_024;
/// Log time that is further ahead of the voters' clocks keeps running, but slower, until they have caught up.
pub const CLOCK_LEAD_MS: u64 = 500;
/// It then loses one millisecond in this many.
pub const CLOCK_SLEW_MS: u64 = 10;
