//! The watches for which one event is enough: decoys, revoked keys and dormant keys.

use only1mcp_domain::State;
use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::{Alert, Decoy};
use only1mcp_domain::time::DAY_MS;

use super::signal::{Signal, duration, number, with_key};

pub(super) fn decoy(state: &State, event: &AuditEvent) -> Signal {
    let (actor, item) = (&event.actor, &event.resource.id);
    if event.resource.kind == "tool" {
        return Signal::of(event, &format!("{} called the decoy tool {item}{}.", actor.id, with_key(actor)));
    }
    let id = actor.id.strip_prefix(Decoy::ACTOR_PREFIX).unwrap_or(&actor.id);
    let record = RecordId::new(id).ok().and_then(|id| state.plain.decoys.get(&(event.tenant.clone(), id)));
    let place = record.map(|record| record.value.description.trim()).filter(|place| !place.is_empty());
    let place = place.map(|place| format!(" ({place})")).unwrap_or_default();
    let source = event.ip_address.map(|ip| format!(" from {ip}")).unwrap_or_default();
    Signal::new(actor, id, &format!("The decoy key {id} was presented{source}{place}."))
}

pub(super) fn revoked_key(event: &AuditEvent) -> Signal {
    let since = number(event, "revoked_at_ms").map(|at_ms| event.log_time.0.saturating_sub(at_ms));
    let since = since.map(|ms| format!("{} ", duration(ms))).unwrap_or_default();
    let (key, owner) = (&event.resource.id, &event.actor.id);
    Signal::of(event, &format!("Key {key} of {owner} was presented {since}after its revocation."))
}

pub(super) fn dormant_key(alert: &Alert, event: &AuditEvent) -> Option<Signal> {
    let idle_ms = number(event, "idle_ms").filter(|ms| *ms >= u64::from(alert.threshold) * DAY_MS)?;
    let (key, owner, idle) = (&event.resource.id, &event.actor.id, duration(idle_ms));
    let evidence = if event.detail("last_used_at_ms").is_some() {
        format!("Key {key} of {owner} was used after {idle} without use.")
    } else {
        format!("Key {key} of {owner} was used for the first time, {idle} after its creation.")
    };
    Some(Signal::of(event, &evidence))
}
