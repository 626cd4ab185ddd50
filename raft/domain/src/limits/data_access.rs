//! The bounds of data declarations and agreements.

/// The distinct data subjects in the arguments of one call, and those in its result. Their hashes fit one audit event.
pub const DATA_SUBJECTS_PER_CALL_MAX: usize = 1_000;
/// The agreements of one tenant.
pub const AGREEMENTS_PER_TENANT_MAX: usize = 1_000;
/// How long before an agreement expires its first reminder is due, unless its record says otherwise.
pub const AGREEMENT_REMINDER_MS: u64 = 30 * 24 * 3_600_000;
