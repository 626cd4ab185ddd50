//! A sign of intrusion, and the wording that its sentences share.

use std::borrow::Cow;

use only1mcp_domain::audit::{AuditEvent, EventActor};
use only1mcp_domain::ids::ApiKeyId;
use only1mcp_domain::limits;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, MINUTE_MS};

use crate::alert::rule::{cut, plain};

pub(in crate::alert) struct Signal {
    /// Who caused it. The event of a call's completion does not say.
    pub(in crate::alert) actor: EventActor,
    pub(in crate::alert) item: String,
    /// One sentence that says what happened and why it is unusual.
    pub(in crate::alert) evidence: String,
}

impl Signal {
    pub(super) fn new(actor: &EventActor, item: &str, evidence: &str) -> Self {
        // A revocation has no room for more.
        let evidence = cut(&plain(evidence), limits::EVENT_TEXT_BYTES_MAX).to_owned();
        Self { actor: actor.clone(), item: item.to_owned(), evidence }
    }

    pub(super) fn of(event: &AuditEvent, evidence: &str) -> Self {
        Self::new(&event.actor, &event.resource.id, evidence)
    }

    pub(in crate::alert) fn key(&self) -> Option<ApiKeyId> {
        ApiKeyId::new(key_of(&self.actor)?).ok()
    }

    /// Returns a field for the alert's templates. `event` caused the signal.
    pub(in crate::alert) fn field<'f>(&'f self, event: &'f AuditEvent, name: &str) -> Cow<'f, str> {
        match name {
            "actor" => self.actor.id.as_str().into(),
            "actor_tenant" => self.actor.tenant.as_str().into(),
            "via" => self.actor.via.as_str().into(),
            "item" => self.item.as_str().into(),
            "evidence" => self.evidence.as_str().into(),
            _ => event.field(name),
        }
    }
}

pub(super) fn key_of(actor: &EventActor) -> Option<&str> {
    actor.via.strip_prefix("key:")
}

/// Returns ` with key k0123`, or nothing.
pub(super) fn with_key(actor: &EventActor) -> String {
    key_of(actor).map(|key| format!(" with key {key}")).unwrap_or_default()
}

pub(super) fn number(event: &AuditEvent, detail: &str) -> Option<u64> {
    event.detail(detail)?.parse().ok()
}

pub(super) fn quantity(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Rounds down to the largest unit that fits at least twice.
pub(super) fn duration(ms: u64) -> String {
    let units = [(DAY_MS, "day"), (HOUR_MS, "hour"), (MINUTE_MS, "minute")];
    let (unit_ms, noun) =
        units.into_iter().find(|(unit_ms, _)| ms >= 2 * unit_ms).unwrap_or((1_000, "second"));
    quantity(ms / unit_ms, noun)
}

/// Rounds down to the largest decimal unit that fits at least ten times.
pub(super) fn size(bytes: u64) -> String {
    let units = [(1_000_000_000_u64, "GB"), (1_000_000, "MB"), (1_000, "kB")];
    let unit = units.into_iter().find(|(unit, _)| bytes >= 10 * unit);
    unit.map_or_else(|| quantity(bytes, "byte"), |(unit, name)| format!("{} {name}", bytes / unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_and_sizes_use_the_largest_fitting_unit() {
        let durations = [1_000, 119_999, 600_000, 47 * HOUR_MS, 45 * DAY_MS + 1].map(duration);
        assert_eq!(durations, ["1 second", "119 seconds", "10 minutes", "47 hours", "45 days"]);
        let sizes = [0, 9_999, 10_000, 96_500_000, 12_000_000_000].map(size);
        assert_eq!(sizes, ["0 bytes", "9999 bytes", "10 kB", "96 MB", "12 GB"]);
    }
}
