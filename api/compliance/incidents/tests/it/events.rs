//! Builds audit events of the tenant `acme`.

use only1mcp_domain::audit::{AuditEvent, EventActor, EventKind, EventOutcome, EventResource, Severity};
use only1mcp_domain::data_access::{DataAccess, SubjectHash};
use only1mcp_domain::ids::{CallId, NodeId, TenantId};
use only1mcp_domain::model::DataClass;
use only1mcp_domain::time::TimestampMs;

/// The actor uses the key `k-ACTOR`.
pub fn event(at_ms: u64, actor: &str, action: &str, (kind, id): (&str, &str)) -> AuditEvent {
    AuditEvent {
        kind: EventKind::PermissionChanged,
        severity: Severity::Info,
        tenant: TenantId::new("acme").unwrap(),
        actor: EventActor { tenant: "acme".into(), id: actor.into(), via: format!("key:k-{actor}") },
        impersonator: None,
        action: action.into(),
        resource: EventResource { kind: kind.into(), id: id.into() },
        outcome: EventOutcome::Success,
        reason: String::new(),
        call: None,
        decision: None,
        revision: None,
        node: NodeId(1),
        observed_at: TimestampMs(at_ms),
        log_time: TimestampMs(at_ms),
        request_id: String::new(),
        session_id: String::new(),
        ip_address: None,
        user_agent: String::new(),
        geo_location: None,
        before_state: None,
        after_state: None,
        diff: None,
        details: Vec::new(),
        personal: Vec::new(),
        signature: None,
    }
}

pub fn with_detail(mut event: AuditEvent, name: &str, value: &str) -> AuditEvent {
    event.details.push((name.into(), value.into()));
    event
}

/// Declares the event's data as personal, with one data subject for each byte.
pub fn with_subjects(mut event: AuditEvent, subjects: &[u8]) -> AuditEvent {
    let mut access = DataAccess::default();
    access
        .classes
        .insert(DataClass::Personal, subjects.iter().map(|byte| SubjectHash([*byte; 16])).collect());
    event.details.extend(access.to_details());
    event
}

pub fn admission(at_ms: u64, call: u128, actor: &str, tool: &str) -> AuditEvent {
    let event = AuditEvent {
        kind: EventKind::AccessGranted,
        call: Some(CallId(call.to_be_bytes())),
        ..event(at_ms, actor, "tools/call", ("tool", tool))
    };
    with_detail(event, "upstream", tool.split_once("__").unwrap().0)
}

/// A result of 100 bytes.
pub fn completion(at_ms: u64, call: u128) -> AuditEvent {
    let event = AuditEvent {
        kind: EventKind::DataAccess,
        call: Some(CallId(call.to_be_bytes())),
        ..event(at_ms, "node-1", "call.complete", ("call", ""))
    };
    with_detail(event, "result_bytes", "100")
}

pub fn refusal(at_ms: u64, actor: &str, tool: &str, count: u64) -> AuditEvent {
    let event = AuditEvent {
        kind: EventKind::AccessDenied,
        outcome: EventOutcome::Denied,
        reason: "no_permission".into(),
        ..event(at_ms, actor, "tools/call", ("tool", tool))
    };
    with_detail(event, "count", &count.to_string())
}
