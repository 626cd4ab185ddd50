//! The bounds of compliance frameworks.

/// The frameworks of one tenant. One that does not fit into a row can be split into several of the same standard.
pub const FRAMEWORKS_PER_TENANT_MAX: usize = 100;
