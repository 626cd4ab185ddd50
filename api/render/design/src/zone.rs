//! The time zone in which [`crate::format`] writes times. Like a locale, it is set once for a whole request.

use only1mcp_text::time::TimeZone;

tokio::task_local! {
    static ZONE: TimeZone;
}

/// Returns the zone of the enclosing [`scope`], or else UTC.
pub fn current() -> TimeZone {
    ZONE.try_with(TimeZone::clone).unwrap_or(TimeZone::UTC)
}

/// Returns the IANA name of the [`current`] zone.
pub fn name() -> String {
    current().iana_name().unwrap_or("UTC").to_owned()
}

pub fn scope<F: Future>(zone: TimeZone, work: F) -> impl Future<Output = F::Output> {
    ZONE.scope(zone, work)
}

/// Like [`scope`], for a function.
pub fn within<T>(zone: &TimeZone, work: impl FnOnce() -> T) -> T {
    ZONE.sync_scope(zone.clone(), work)
}
