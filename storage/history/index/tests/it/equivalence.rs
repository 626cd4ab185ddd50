//! Property test: a reader that skips gets every event that it would accept without indexes.

use std::collections::BTreeMap;

use only1mcp_domain::audit::{
    self, AuditEvent, EventKind, EventOutcome, Expired, FieldFilter, RetentionClass,
};
use only1mcp_index::{Probe, Selector, Span};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use crate::trail::{Trail, actor, admission, call_id, completion};

const TENANTS: [&str; 3] = ["acme", "globex", "system"];
const ACTORS: [&str; 5] = ["ann", "bob", "cy", "dee", "node-1"];
const ITEMS: [&str; 5] = ["files__read", "files__write", "mail__send", "ann", "a|b"];

/// Each choice is: what happens, three selections for it, and the time that passes before it.
fn trail(choices: &[(u8, usize, usize, usize, u64)]) -> Vec<Vec<u8>> {
    let (mut at_ms, mut calls) = (1, Vec::new());
    let event = |(call, &(what, a, b, c, pause_ms)): (u64, &(u8, usize, usize, usize, u64))| {
        at_ms += pause_ms;
        let tenant = TENANTS[a % TENANTS.len()];
        let admitted = admission(tenant, ACTORS[b % ACTORS.len()], ITEMS[c % ITEMS.len()], call, at_ms);
        let (open_tenant, open_call) = calls.iter().rev().nth(b % 7).copied().unwrap_or((tenant, 9_999));
        audit::encode(&match what {
            0..=11 => {
                calls.push((tenant, call));
                admitted
            }
            12..=19 => completion(open_tenant, open_call, at_ms),
            20 | 21 => {
                AuditEvent { outcome: EventOutcome::Failure, ..completion(open_tenant, open_call, at_ms) }
            }
            22 => AuditEvent { kind: EventKind::PolicyViolation, call: Some(call_id(open_call)), ..admitted },
            23 => {
                AuditEvent { kind: EventKind::AccessDenied, reason: "no_role".into(), call: None, ..admitted }
            }
            24 => AuditEvent {
                action: "role.put".into(),
                impersonator: Some(actor("cy")),
                call: None,
                ..admitted
            },
            25 => return Expired { class: RetentionClass::Default, number: 1 }.bytes(),
            26 | 27 => return Expired { class: RetentionClass::Authentication, number: 1 }.bytes(),
            _ => return vec![9],
        })
    };
    (0..).zip(choices).map(event).collect()
}

fn condition() -> impl Strategy<Value = (String, String)> {
    let fixed = select(vec![
        ("kind", "AccessGranted"),
        ("kind", "!AccessGranted|DataAccess"),
        ("outcome", "failure"),
        ("action", "role.*"),
        ("reason", "!no_*"),
        ("resource_kind", "call"),
        ("tenant", "glo*"),
        ("actor", "ann | bob"),
        ("actor", "!ann"),
        ("actor", "cy|d*"),
        ("impersonator", "cy"),
        ("item", "files__read"),
        ("item", "a|b"),
        ("item", "files__*"),
        ("call", "nonsense"),
        ("via", "key:k"),
    ]);
    let of_call = (select(vec!["call", "item"]), 0..60u64, 0..200u64);
    prop_oneof![
        4 => fixed.prop_map(|(field, patterns)| (field.to_owned(), patterns.to_owned())),
        1 => of_call.prop_map(|(field, a, b)| (field.to_owned(), format!("{}|{}", call_id(a), call_id(b)))),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1_000))]

    #[test]
    fn extended_skipping_loses_no_match(
        choices in vec((0..29u8, 0..99usize, 0..99usize, 0..99usize, 0..3u64), 1..200),
        (segment_events, missing) in (1..80usize, prop_oneof![Just(0), any::<u64>()]),
        (tenant, conditions) in (select(vec!["*", "acme", "globex"]), vec(condition(), 0..3)),
        caller in proptest::option::of(select(ACTORS.to_vec())),
        item in proptest::option::weighted(0.3, select(ITEMS.to_vec())),
        (from_ms, to_ms) in prop_oneof![Just((0, u64::MAX)), (0..100u64, 1..100u64).prop_map(|(at, ms)| (at, at + ms))],
        (from, shortened) in prop_oneof![Just((1, 0)), (1..60u64, 0..60u64)],
        (reverse, by_admission, with_dropped) in any::<(bool, bool, bool)>(),
    ) {
        let events = trail(&choices);
        let whole = Trail::of(&events, segment_events);
        let index = Box::new(|position: u64| (whole.index)(position).filter(|_| (missing >> (position % 64)) & 1 == 0));
        let indexed = Trail { index, loads: 0.into(), ..whole };
        let conditions: BTreeMap<_, _> = conditions.into_iter().collect();
        let selector = Selector::tenants([tenant]).fields(&conditions).actor_and_item(caller, item, by_admission);
        let probe = Probe::from(selector).during(from_ms, to_ms);
        let probe = if with_dropped { probe.with_dropped_admissions() } else { probe };
        let range = Span { from, to: (events.len() as u64).saturating_sub(shortened) };
        let read = indexed.read(&probe, range, reverse);
        prop_assert!(read.iter().all(|index| range.contains(*index)));
        prop_assert!(read.is_sorted_by(|a, b| if reverse { a > b } else { a < b }), "out of order");

        let filter = FieldFilter::parse(&conditions, &[]).unwrap();
        let decoded: Vec<_> = events.iter().map(|bytes| audit::decode(bytes).ok()).collect();
        let is_by = |id: &str, event: &AuditEvent| {
            caller.is_none_or(|caller| caller == id) && item.is_none_or(|item| item == event.resource.id)
        };
        for index in range.from..=range.to {
            let (earlier, later) = decoded.split_at(index as usize - 1);
            let is_wanted = match &later[0] {
                Some(event) => {
                    let admitted = earlier.iter().flatten().find(|other| {
                        by_admission && other.kind == EventKind::AccessGranted && other.call.is_some() && other.call == event.call
                    });
                    (tenant == "*" || event.tenant.as_str() == tenant)
                        && (from_ms..to_ms).contains(&event.log_time.0)
                        && filter.holds(|name| event.field(name))
                        && (std::iter::once(&event.actor).chain(&event.impersonator).any(|by| is_by(&by.id, event))
                            || admitted.is_some_and(|admitted| is_by(&admitted.actor.id, admitted)))
                }
                None => {
                    let is_before = later.iter().flatten().any(|event| event.log_time.0 < from_ms);
                    let is_after = earlier.iter().flatten().any(|event| event.log_time.0 >= to_ms);
                    !is_before && match Expired::parse(&events[index as usize - 1]) {
                        Some(mark) => with_dropped && mark.class == RetentionClass::Default,
                        None => with_dropped || !is_after,
                    }
                }
            };
            prop_assert!(!is_wanted || read.contains(&index), "event {index} was skipped");
        }
    }
}
