//! The JSON forms that a person's export shares with `ctl`. Their fields are released: add, and never rename.

use only1mcp_domain::audit::{AuditEvent, ChainedEvent};
use only1mcp_domain::model::SlotPart;
use only1mcp_files::values::time_text;
use only1mcp_proofs::exported::readable;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Map, Value, json};

fn optional_time(ms: u64) -> Option<String> {
    (ms > 0).then(|| time_text(ms))
}

/// Sets a field of an object.
pub(crate) fn set(object: &mut Value, name: &str, value: impl Into<Value>) {
    if let Some(fields) = object.as_object_mut() {
        fields.insert(name.to_owned(), value.into());
    }
}

/// Removes a field of an object.
pub(crate) fn remove(object: &mut Value, name: &str) {
    if let Some(fields) = object.as_object_mut() {
        fields.shift_remove(name);
    }
}

pub fn subject(found: &pb::GetSubjectResponse) -> Value {
    json!({
        "tenant": found.tenant,
        "principal": found.principal,
        "status": found.status,
        "generation": found.generation,
        "hold": found.hold,
        "erased_at": optional_time(found.erased_at_ms),
        "unrecoverable_since": optional_time(found.unrecoverable_since_ms),
    })
}

pub fn principal(principal: &m::Principal, revision: u64) -> Value {
    let kind = match principal.kind() {
        m::PrincipalKind::Unspecified => "unspecified",
        m::PrincipalKind::Person => "person",
        m::PrincipalKind::Service => "service",
    };
    json!({
        "tenant": principal.tenant,
        "id": principal.id,
        "kind": kind,
        "display_name": principal.display_name,
        "email": principal.email,
        "projects": principal.projects,
        "attributes": principal.attributes,
        "enabled": principal.enabled,
        "created_at": time_text(principal.created_at_ms),
        "updated_at": time_text(principal.updated_at_ms),
        "revision": revision,
    })
}

/// Returns an event with a few fields for tables. `personal` is what [`personal`] returns for it.
pub fn event(sealed: &ChainedEvent, event: &AuditEvent, personal: Option<Value>) -> Value {
    let resource = match (event.resource.kind.as_str(), event.resource.id.as_str()) {
        ("", id) => id.to_owned(),
        (kind, "") => kind.to_owned(),
        (kind, id) => format!("{kind} {id}"),
    };
    let mut out = json!({
        "index": sealed.index.0,
        "time": time_text(event.log_time.0),
        "tenant": event.tenant.as_str(),
        "kind": event.kind.name(),
        "actor": format!("{}/{}", event.actor.tenant, event.actor.id),
        "agent": event.detail("agent"),
        "impersonator": event.impersonator.as_ref().map(|by| format!("{}/{}", by.tenant, by.id)),
        "action": event.action,
        "resource": resource,
        "outcome": event.outcome.name(),
        "reason": event.reason,
        "digest": sealed.digest.to_string(),
        "hash": sealed.hash.to_string(),
        "event": readable(event),
    });
    if let Some(personal) = personal {
        set(&mut out, "personal", personal);
    }
    out
}

/// Returns the personal data of an event as far as it was decrypted; `None` if the event has none.
pub fn personal(parts: &[m::SealedPart]) -> Option<Value> {
    let part = |part: &m::SealedPart| {
        let number = u8::try_from(part.part).ok().and_then(SlotPart::from_number);
        let mut out = Map::new();
        out.insert("of".to_owned(), json!(number.map_or("unknown", SlotPart::name)));
        out.insert("status".to_owned(), json!(part.status));
        let inside = part.inside.iter().filter(|field| !field.value.is_empty());
        out.extend(inside.map(|field| (field.name.clone(), json!(field.value))));
        Value::Object(out)
    };
    (!parts.is_empty()).then(|| Value::Array(parts.iter().map(part).collect()))
}

pub fn recording(found: &pb::ReadRecordingResponse) -> Value {
    let part = |content: &pb::RecordedContent| {
        let is_recorded = content.status == "recorded";
        json!({
            "status": content.status,
            "text": is_recorded.then_some(&content.text),
            "bytes": is_recorded.then_some(content.bytes),
            "proof": is_recorded.then_some(&content.proof),
            "audit_index": (content.audit_index > 0).then_some(content.audit_index),
            "expires_at": optional_time(content.expires_at_ms),
            "explanation": content.explanation,
        })
    };
    json!({
        "call": found.call,
        "item": found.item,
        "principal": found.principal,
        "principal_tenant": found.principal_tenant,
        "admitted_at": time_text(found.admitted_at_ms),
        "arguments": found.arguments.as_ref().map(part),
        "result": found.result.as_ref().map(part),
    })
}

/// Returns a cost record without the prices and discounts behind it, which are not about its caller.
pub fn cost(record: &pb::CostRecord) -> Value {
    let usage: Vec<Value> =
        record.lines.iter().map(|line| json!({"meter": line.meter, "units": line.units})).collect();
    json!({
        "id": record.id,
        "time": time_text(record.at_ms),
        "kind": record.kind,
        "call": record.call,
        "corrects": record.corrects,
        "tool": record.tool,
        "model": record.model,
        "project": record.project,
        "cost_center": record.cost_center,
        "team": record.team,
        "groups": record.groups,
        "agent": record.agent,
        "agent_session": record.agent_session,
        "run_chain": record.run_chain,
        "tags": record.tags,
        "usage": usage,
        "cost_usd": record.cost,
        "basis": record.basis,
    })
}
