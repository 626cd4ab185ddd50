//! Validation and event descriptions of business associate agreements, and the reminders of their expiry.

use only1mcp_domain::audit::{AuditEvent, EventKind, EventResource, Severity};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Agreement, Permission};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};

use crate::activity_event::{detail, event_by_node};
use crate::change::Change;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, description, distinct, ensure, filled, list, start_and_end};

/// How long before the expiry the first reminder is repeated. The last one reports the expiry itself.
const REPEATS_MS: [u64; 3] = [7 * DAY_MS, DAY_MS, 0];

impl Kind for Agreement {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::RELEASE_24;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .text("party", &self.party)
            .text("reference", &self.reference)
            .some_texts("upstreams", &self.upstreams)
            .some_texts("sinks", &self.sinks)
            .some_texts("checkers", &self.checkers)
            .optional_number("starts_at_ms", self.starts_at.map(|at| at.0))
            .optional_number("expires_at_ms", self.expires_at.map(|at| at.0))
            .optional_number("remind_before_ms", Some(self.remind_before_ms).filter(|ms| *ms > 0))
            .text("description", &self.description)
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        filled("party", &self.party, limits::LABEL_BYTES_MAX)?;
        filled("reference", &self.reference, limits::LABEL_BYTES_MAX)?;
        let covered = [("upstreams", &self.upstreams), ("sinks", &self.sinks), ("checkers", &self.checkers)];
        for (field, ids) in covered {
            list(field, ids.len())?;
            distinct(field, ids)?;
            ids.iter().try_for_each(|id| filled(field, id, limits::NAME_BYTES_MAX))?;
            ensure(ids.iter().all(|id| !id.contains('*')), field, "takes ids, not patterns")?;
        }
        let covers_something = covered.iter().any(|(_, ids)| !ids.is_empty());
        ensure(covers_something, Self::NAME, "covers nothing: give upstreams, sinks or checkers")?;
        start_and_end(self.starts_at, self.expires_at)?;
        ensure(self.remind_before_ms == 0 || self.expires_at.is_some(), "remind_before", "needs expires_at")?;
        description(&self.description)
    }
}

/// Runs after every entry, and acts when an hour has begun since `time_before`. The time alone says which reminders are
/// due, so nothing is stored about them.
pub(crate) fn remind_due(change: &mut Change<'_>, time_before: TimestampMs) {
    let [after_ms, until_ms] = [time_before, change.now()].map(|at| at.0 - at.0 % HOUR_MS);
    if after_ms == until_ms {
        return;
    }
    let agreements = change.state.plain.agreements.clone();
    for agreement in agreements.values().map(|record| &record.value) {
        let Some(expires_at) = agreement.expires_at else { continue };
        let first_ms = match agreement.remind_before_ms {
            0 => limits::AGREEMENT_REMINDER_MS,
            ms => ms,
        };
        let leads_ms = REPEATS_MS.into_iter().filter(|ms| *ms < first_ms).chain([first_ms]);
        let mut due_ms = leads_ms.map(|ms| expires_at.0.saturating_sub(ms));
        if due_ms.any(|ms| after_ms < ms && ms <= until_ms) {
            let event = reminder(change, agreement, expires_at, expires_at.0 <= until_ms);
            change.seal(&event);
        }
    }
}

fn reminder(
    change: &Change<'_>,
    agreement: &Agreement,
    expires_at: TimestampMs,
    has_expired: bool,
) -> AuditEvent {
    let action = if has_expired { Agreement::EXPIRED_ACTION } else { Agreement::EXPIRING_ACTION };
    AuditEvent {
        kind: EventKind::ComplianceCheck,
        severity: Severity::Warning,
        tenant: agreement.tenant.clone(),
        action: action.to_owned(),
        resource: EventResource { kind: Agreement::NAME.to_owned(), id: agreement.id.to_string() },
        details: vec![
            detail("party", agreement.party.as_str()),
            detail("reference", agreement.reference.as_str()),
            detail("expires_at_ms", expires_at.0.to_string()),
            detail("days_left", expires_at.since_ms(change.now()).div_ceil(DAY_MS).to_string()),
        ],
        ..event_by_node(change, change.node(), change.now())
    }
}
