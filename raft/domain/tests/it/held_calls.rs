//! A legal hold keeps the events of a person's calls that do not name the person.

use only1mcp_domain::audit::{
    AuditEvent, DropRule, EventActor, EventKind, EventSet, HeldCalls, RetentionClass,
};
use only1mcp_domain::ids::{AuditIndex, CallId};

use crate::apply_world::{World, principal_id, tenant_id};

/// An event of a call in `acme`. An actor without a tenant is a node.
fn event(call: u8, actor: &str) -> AuditEvent {
    let (kind, (tenant, id), via) = match actor.split_once('/') {
        Some(user) => (EventKind::AccessGranted, user, "key"),
        None => (EventKind::DataAccess, ("system", actor), "node:1"),
    };
    let actor = EventActor { tenant: tenant.to_owned(), id: id.to_owned(), via: via.to_owned() };
    let mut world = World::formed();
    let any = AuditEvent { before_state: None, after_state: None, diff: None, ..world.events.remove(0) };
    AuditEvent { kind, actor, tenant: tenant_id("acme"), call: Some(CallId([call; 16])), ..any }
}

/// Events 101 to 110. Call 9 was admitted in an earlier segment.
fn segment() -> Vec<(AuditIndex, AuditEvent)> {
    let admissions = [(1, "acme/maria"), (2, "acme/bruno"), (3, "system/olivia"), (4, "acme/maria")];
    let ends = [1, 2, 3, 9, 2, 1].map(|call| (call, "node-1"));
    (101..)
        .map(AuditIndex)
        .zip(admissions.into_iter().chain(ends).map(|(call, actor)| event(call, actor)))
        .collect()
}

fn rule(classes: &[RetentionClass], held: &[(&str, &str)]) -> DropRule {
    let held = held.iter().map(|(tenant, id)| (tenant_id(tenant), principal_id(id))).collect();
    DropRule { classes: classes.to_vec(), held, ..DropRule::default() }
}

/// Carries out drops one after the other. Returns the events that are left.
fn left_after<const N: usize>(rules: [DropRule; N]) -> Vec<u64> {
    let (mut events, mut done) = (segment(), Vec::new());
    for mut rule in rules {
        let earlier: Vec<&DropRule> = done.iter().collect();
        let found = HeldCalls::new(&rule, &earlier).map(|mut calls| {
            events.iter().for_each(|(index, event)| calls.add(*index, event));
            calls.finish()
        });
        rule.held_call_events = found.unwrap_or_default();
        assert!(rule.held_call_events.is_within(AuditIndex(101), AuditIndex(110)));
        events.retain(|(index, event)| rule.takes_at(*index, event).is_none());
        done.push(rule);
    }
    events.into_iter().map(|(index, _)| index.0).collect()
}

const ALL: &[RetentionClass] = &RetentionClass::ALL;
const MARIA: &[(&str, &str)] = &[("acme", "maria")];
const OF_MARIA: [u64; 5] = [101, 104, 105, 108, 110];

#[test]
fn calls_of_held_persons_stay_whole() {
    assert_eq!(left_after([rule(ALL, MARIA)]), OF_MARIA);
    assert_eq!(left_after([rule(ALL, &[("system", "olivia")])]), [103, 107, 108]);
    let operators = DropRule { held_tenants: vec![tenant_id("system")], ..rule(ALL, &[]) };
    assert_eq!(left_after([operators]), [103, 107, 108]);
}

#[test]
fn other_holds_and_released_ones_keep_nothing() {
    assert_eq!(left_after([rule(ALL, &[("globex", "maria")])]), [0; 0]);
    assert_eq!(left_after([rule(ALL, MARIA), rule(ALL, &[])]), [0; 0]);
}

#[test]
fn classes_may_expire_in_either_order() {
    let (admissions, completions) = (&[RetentionClass::Default], &[RetentionClass::DataAccess]);
    assert_eq!(left_after([rule(admissions, MARIA), rule(completions, MARIA)]), OF_MARIA);
    assert_eq!(left_after([rule(completions, MARIA), rule(admissions, MARIA)]), OF_MARIA);
    // The hold came after all admissions had been dropped.
    assert_eq!(left_after([rule(admissions, &[]), rule(completions, MARIA)]), [0; 0]);
}

#[test]
fn a_purge_keeps_only_the_calls_of_held_operators() {
    let purge = DropRule { purged: vec![tenant_id("acme")], ..rule(&[], &[("system", "olivia")]) };
    assert_eq!(left_after([purge]), [103, 107]);
}

#[test]
fn a_set_has_one_bit_for_each_event() {
    let set = EventSet { first: AuditIndex(5), bits: vec![0b1000_0001, 0b10] };
    assert_eq!((0..40).filter(|index| set.contains(AuditIndex(*index))).collect::<Vec<_>>(), [5, 12, 14]);
}
