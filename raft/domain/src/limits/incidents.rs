//! The bounds of incidents and of their reports.

/// The incidents of one tenant: open ones, and those that were closed in the last 30 days.
pub const INCIDENTS_PER_TENANT_MAX: usize = 1_000;
/// The legal holds of one incident. That many of the longest ids fit into a row. It exceeds `RETENTION_HOLDS_MAX`, so
/// an incident that reaches it has stopped retention for its tenant. It also blocks every erasure in its tenant.
pub const INCIDENT_HOLDS_MAX: usize = 400;
/// The sinks that one incident notifies.
pub const INCIDENT_SINKS_MAX: usize = 16;
/// How far an incident's times may be ahead of log time, because they come from a client's clock.
pub const INCIDENT_AHEAD_MS_MAX: u64 = 15 * 60_000;
/// The entries of a report's timeline. More are merged.
pub const INCIDENT_TIMELINE_MAX: usize = 500;
/// The items, and the callers, that a report names. Further ones are counted together.
pub const INCIDENT_NAMES_MAX: usize = 10_000;
/// The admitted calls whose outcomes a report waits for at one time. Further ones count as having none.
pub const INCIDENT_OPEN_CALLS_MAX: usize = 100_000;
/// The data subjects of one class that a report tells apart. Beyond that its count is a lower bound.
pub const INCIDENT_SUBJECTS_MAX: usize = 5_000_000;
