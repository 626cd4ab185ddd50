//! The bounds of external checkers.

/// The checkers of one tenant.
pub const CHECKERS_PER_TENANT_MAX: usize = 100;
/// How long a checker may take unless its record says otherwise.
pub const CHECKER_TIMEOUT_MS: u64 = 5_000;
/// The longest timeout of a checker.
pub const CHECKER_TIMEOUT_MS_MAX: u64 = 60_000;
/// The requests that one node has open to one tenant's checkers. Further ones wait, which counts toward their timeout.
pub const CHECKER_REQUESTS_PER_TENANT_MAX: usize = 128;
