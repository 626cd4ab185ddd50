//! Bounds of the checks that keep a request from giving more than it may (P10).

/// The roles, permissions and rules that those checks look at for one entry. An administrator's change takes a few steps.
pub const ESCALATION_STEPS_MAX: usize = 4_000_000;
/// The grants, and the roles, with networks or a time window that count when their holder gives rights.
pub const CONDITIONS_MET_MAX: usize = 64;
