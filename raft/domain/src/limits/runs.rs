//! Bounds of runs.

/// Runs in one chain, from the outermost to the innermost.
pub const RUN_DEPTH_MAX: usize = 8;
/// Runs of one principal. Ended ones make room for new ones.
pub const RUNS_PER_PRINCIPAL_MAX: usize = 2_000;
/// Runs in one tenant, including the ended ones that are still kept.
pub const RUNS_PER_TENANT_MAX: usize = 50_000;
/// Patterns for tools and models that one run adds to those of its ancestors.
pub const RUN_PATTERNS_MAX: usize = 256;
pub const RUN_MS_DEFAULT: u64 = 24 * 3_600_000;
pub const RUN_MS_MAX: u64 = 7 * 24 * 3_600_000;
/// How long an ended run stays in the state, for its last completions and for those who watch it.
pub const ENDED_RUN_AGE_MS: u64 = 15 * 60_000;
