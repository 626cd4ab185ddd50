//! The bounds of control checks and of outside evidence.

/// The evidence documents of one tenant. A renewed document replaces its predecessor, so they do not add up over the years.
pub const EVIDENCE_DOCUMENTS_PER_TENANT_MAX: usize = 256;
/// The id of an evidence document. Its check has that id with a prefix.
pub const EVIDENCE_ID_BYTES_MAX: usize = 100;
/// The controls that one evidence document or one check supports. All results of a tenant must fit into one entry.
pub const CONTROLS_PER_CHECK_MAX: usize = 48;
/// The check results of one tenant: one for each evidence document, and those of the built-in checks.
pub const CHECK_RESULTS_PER_TENANT_MAX: usize = EVIDENCE_DOCUMENTS_PER_TENANT_MAX + 64;
/// An older backup is overdue: a daily backup, and two hours to take it.
pub const BACKUP_AGE_MS_MAX: u64 = 26 * 3_600_000;
