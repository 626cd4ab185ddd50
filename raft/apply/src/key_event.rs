//! Builds the events about keys that intrusion watches read: a revoked or decoy key was presented, or an idle key is used
//! again.

use only1mcp_domain::activity::{KEY_RESUMED_ACTION, Refusal};
use only1mcp_domain::audit::{AuditEvent, EventActor, EventKind, EventResource};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits;
use only1mcp_domain::model::ApiKey;
use only1mcp_domain::time::TimestampMs;

use crate::activity_event::{self, detail, event_by_node};
use crate::change::Change;

pub(super) fn refused(change: &Change<'_>, node: NodeId, refusal: &Refusal) -> AuditEvent {
    let mut event = activity_event::refusal(change, node, refusal);
    let key = refusal.caller.key.as_ref().and_then(|id| change.state.api_keys.get(id));
    let revoked_at = key.and_then(|key| key.value.revoked_at);
    event.details.extend(revoked_at.map(|at| detail("revoked_at_ms", at.0.to_string())));
    AuditEvent { kind: EventKind::LoginFailure, ..event }
}

/// `key` is the record before its use at `at`. Logins are left out, because they have idle timeouts of their own.
pub(super) fn resumed(
    change: &Change<'_>,
    node: NodeId,
    key: &ApiKey,
    at: TimestampMs,
) -> Option<AuditEvent> {
    let idle_ms = at.since_ms(key.last_used_at.unwrap_or(key.created_at));
    let is_recorded = change.state.feature_level() >= limits::release_24::PROTECTION
        && idle_ms >= limits::KEY_IDLE_MS_MIN
        && key.login.is_none();
    if !is_recorded {
        return None;
    }
    let mut details = vec![detail("idle_ms", idle_ms.to_string())];
    details.extend(key.last_used_at.map(|last| detail("last_used_at_ms", last.0.to_string())));
    Some(AuditEvent {
        kind: EventKind::LoginSuccess,
        tenant: key.tenant.clone(),
        actor: EventActor {
            tenant: key.tenant.to_string(),
            id: key.principal.to_string(),
            via: format!("key:{}", key.id),
        },
        action: KEY_RESUMED_ACTION.to_owned(),
        resource: EventResource { kind: "api_key".to_owned(), id: key.id.to_string() },
        details,
        ..event_by_node(change, node, at)
    })
}
