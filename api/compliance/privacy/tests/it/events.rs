//! Which events an export has, and what a person's own export leaves out of them.

use only1mcp_domain::audit::{
    AuditEvent, ChainedEvent, EventActor, EventKind, EventOutcome, EventResource, Severity,
};
use only1mcp_domain::ids::{AuditIndex, CallId, Digest, NodeId, TenantId};
use only1mcp_domain::limits::SUBJECT_EXPORT_CALLS_MAX;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_privacy::export::EventSelection;
use serde_json::{Value, json};

use crate::ann;

/// `actor` is `TENANT/ID`.
fn event(actor: &str, action: &str, (kind, id): (&str, &str), details: &[(&str, &str)]) -> AuditEvent {
    let (tenant, actor) = actor.split_once('/').unwrap();
    AuditEvent {
        kind: EventKind::ConfigurationChange,
        severity: Severity::Info,
        tenant: TenantId::new("acme").unwrap(),
        actor: EventActor { tenant: tenant.into(), id: actor.into(), via: String::new() },
        impersonator: None,
        action: action.into(),
        resource: EventResource { kind: kind.into(), id: id.into() },
        outcome: EventOutcome::Success,
        reason: String::new(),
        call: None,
        decision: None,
        revision: None,
        node: NodeId(1),
        observed_at: TimestampMs(1),
        log_time: TimestampMs(1),
        request_id: String::new(),
        session_id: String::new(),
        ip_address: Some([192, 0, 2, 1].into()),
        user_agent: String::new(),
        geo_location: None,
        before_state: None,
        after_state: None,
        diff: None,
        details: details.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
        personal: Vec::new(),
        signature: None,
    }
}

fn of_call(number: usize, kind: EventKind, event: AuditEvent) -> AuditEvent {
    AuditEvent { kind, call: Some(CallId((number as u128).to_be_bytes())), ..event }
}

fn admission(actor: &str, number: usize) -> AuditEvent {
    of_call(number, EventKind::AccessGranted, event(actor, "tools/call", ("tool", "crm__find"), &[]))
}

fn completion(number: usize) -> AuditEvent {
    of_call(number, EventKind::DataAccess, event("system/node-1", "call.complete", ("call", "c"), &[]))
}

fn sealed() -> ChainedEvent {
    ChainedEvent {
        index: AuditIndex(1),
        bytes: Vec::new(),
        digest: Digest::default(),
        hash: Digest::default(),
    }
}

fn selected(is_own: bool, events: impl IntoIterator<Item = AuditEvent>) -> Vec<Value> {
    let (state, person) = (State::default(), ann(is_own));
    let mut selection = EventSelection::new(&person);
    events
        .into_iter()
        .filter_map(|event| selection.select(&state, &sealed(), event, |_| Vec::new()))
        .collect()
}

fn actions(events: &[Value]) -> Vec<&str> {
    events.iter().map(|event| event["action"].as_str().unwrap()).collect()
}

#[test]
fn export_has_calls_outcomes_and_changes_of_one_person() {
    let key = |owner: &str| AuditEvent {
        after_state: Some(json!({"principal": owner, "label": "for ann"}).to_string()),
        ..event("acme/admin", "api_key.create", ("api_key", "k1"), &[])
    };
    let events = [
        admission("acme/ann", 1),
        admission("acme/bob", 2),
        // An operator with the same id is another person.
        admission("system/ann", 3),
        AuditEvent { tenant: TenantId::new("other").unwrap(), ..admission("acme/ann", 4) },
        completion(2),
        completion(1),
        completion(3),
        event("acme/admin", "grant.create", ("grant", "g1"), &[("principal", "ann")]),
        event("acme/admin", "grant.create", ("grant", "g2"), &[("principal", "bob")]),
        event("acme/admin", "role.put", ("role", "ann"), &[]),
        key("ann"),
        key("bob"),
    ];
    for is_own in [false, true] {
        let found = selected(is_own, events.clone());
        assert_eq!(actions(&found), ["tools/call", "call.complete", "grant.create", "api_key.create"]);
        assert_eq!(found[1]["called_item"], "crm__find");
    }
}

#[test]
fn own_export_hides_investigations_and_other_people() {
    let decoy = event("acme/ann", "tools/call", ("tool", "files__salaries"), &[("finding 0", "secret rule")]);
    let change = event("acme/ann", "grant.create", ("grant", "g2"), &[("principal", "bob")]);
    let events = [
        event("acme/admin", "subject.hold", ("principal", "ann"), &[]),
        event("acme/admin", "incident.put", ("incident", "leak"), &[("principal", "ann")]),
        event("system/node-1", "alert.open", ("alert", "volume"), &[("subject", "acme ann")]),
        AuditEvent { reason: "decoy_tool".into(), ..decoy },
        AuditEvent { after_state: Some(json!({"principal": "bob"}).to_string()), ..change },
        event("acme/admin", "principal.update", ("principal", "ann"), &[]),
    ];
    let reviewed = Value::from(selected(false, events.clone())).to_string();
    let own = selected(true, events);
    assert_eq!(actions(&own), ["tools/call", "grant.create", "principal.update"]);
    assert_eq!(own[0]["reason"], "no_permission");
    assert!(own[1]["event"]["ip_address"].is_string() && own[2]["event"]["ip_address"].is_null());
    let own = Value::from(own).to_string();
    for hidden in ["subject.hold", "leak", "volume", "decoy", "secret rule", "bob"] {
        assert!(reviewed.contains(hidden) && !own.contains(hidden), "{hidden}: {own}");
    }
}

#[test]
fn subject_export_calls_max() {
    let person = ann(false);
    let (state, mut selection) = (State::default(), EventSelection::new(&person));
    let mut is_selected = |event| selection.select(&state, &sealed(), event, |_| Vec::new()).is_some();
    assert!((0..=SUBJECT_EXPORT_CALLS_MAX).all(|number| is_selected(admission("acme/ann", number))));
    assert!(!is_selected(completion(0)) && is_selected(completion(1)));
}
