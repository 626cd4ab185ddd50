//! Counts the events and indexes that readers touch.

use std::sync::Arc;

use only1mcp_domain::audit::{AuditEvent, EventKind, EventResource};
use only1mcp_index::{IndexBuilder, Indexes as _, Probe, SKIPPED_SEGMENTS_MAX, Selector, Span, seek};

use crate::trail::{Trail, admission, call_id, completion, encoded, index_of};

/// Segments of 320 events have blocks of 10.
const SEGMENT: usize = 320;

/// Twenty segments of calls, each of which ends after the next has begun. Call 1,119 is the last one that is admitted
/// in the seventh segment, and the only one by `rare`.
fn calls() -> Vec<AuditEvent> {
    let call = |call: u64| {
        let caller = if call == 1_119 { "rare" } else { "ann" };
        [completion("acme", call.max(1) - 1, call), admission("acme", caller, "files__read", call, call)]
    };
    (0..3_200).flat_map(call).collect()
}

fn read(events: &[AuditEvent], selector: Selector) -> Vec<u64> {
    let (trail, all) = (Trail::of(&encoded(events), SEGMENT), Span { from: 1, to: events.len() as u64 });
    let probe = selector.into();
    let mut backwards = trail.read(&probe, all, true);
    backwards.reverse();
    assert_eq!(backwards, trail.read(&probe, all, false));
    backwards
}

fn acme() -> Selector {
    Selector::tenants(["acme"])
}

#[test]
fn only_blocks_with_the_actor_item_or_call_are_read() {
    let (events, call) = (calls(), call_id(1_119).to_string());
    assert_eq!(read(&events, acme().field("actor", "rare")), Vec::from_iter(2_231..=2_240));
    assert_eq!(read(&events, acme().field("call", &call)), Vec::from_iter(2_231..=2_250));
    assert_eq!(read(&events, acme().field("item", &call)), Vec::from_iter(2_231..=2_250));
    for nothing in
        [acme().field("item", "mail__send"), acme().field("kind", "Login*"), Selector::tenants(["globex"])]
    {
        assert_eq!(read(&events, nothing), [0; 0]);
    }
}

#[test]
fn only_blocks_that_name_a_data_subject_are_read() {
    let (mut events, patient) = (calls(), "ab".repeat(16));
    // A completion, and an admission.
    for position in [14, 4_321] {
        events[position]
            .details
            .push(("subjects phi_data 1".into(), format!("{} {patient}", "cd".repeat(16))));
    }
    let selector = acme().actor_and_item(None, Some(&patient), false);
    assert_eq!(read(&events, selector), Vec::from_iter((11..=20).chain(4_321..=4_330)));
}

#[test]
fn only_blocks_with_unknown_data_subjects_are_read() {
    let mut events = calls();
    for completion in [14, 4_322] {
        events[completion].outcome = only1mcp_domain::audit::EventOutcome::Success;
        events[completion].details =
            vec![("data_class".into(), "phi_data".into()), ("result_bytes".into(), "9".into())];
    }
    events[4_321].details.push(("subjects phi_data 1".into(), "ab".repeat(16)));
    let selector = acme().unknown_subjects(only1mcp_domain::model::DataClass::Health);
    assert_eq!(read(&events, selector), Vec::from_iter(11..=20));
}

#[test]
fn completions_are_found_by_an_admission_in_the_previous_segment() {
    let completed = acme().field("kind", "DataAccess").actor_and_item(Some("rare"), None, true);
    // The trail begins with a completion whose admission is unknown.
    assert_eq!(read(&calls(), completed), Vec::from_iter((1..=10).chain(2_231..=2_250)));
}

/// The query with which a story looks for changes to a tool.
#[test]
fn categories_are_tested_as_combinations() {
    let mut events = calls();
    for event in events.iter_mut().step_by(10) {
        (event.kind, event.resource) =
            (EventKind::LoginSuccess, EventResource { kind: "session".into(), id: "s".into() });
    }
    let changes = acme()
        .field("resource_kind", "tool")
        .field("item", "files__read")
        .field("kind", "!Access*|DataAccess");
    assert_eq!(read(&events, changes), [0; 0]);
}

/// INVARIANT: P7
#[test]
fn skipping_does_not_depend_on_events_of_other_tenants() {
    let mut events = calls();
    for (call, event) in (9_000..).zip(events.iter_mut().step_by(2)) {
        *event = admission("globex", "bob", "mail__send", call, event.log_time.0);
    }
    let call = call_id(9_100).to_string();
    for (field, value) in
        [("actor", "bob"), ("item", "mail__send"), ("call", call.as_str()), ("tenant", "globex")]
    {
        assert_eq!(read(&events, acme().field(field, value)), [0; 0], "{field}");
        assert_ne!(read(&events, Selector::all_tenants().field(field, value)), [0; 0], "{field}");
    }
}

/// A trail whose segment at position `n` has two events, at the times `10 n` and `10 n + 5`.
fn long_trail(segments: u64, has_index: impl Fn(u64) -> bool + 'static) -> Trail<'static> {
    let index = Box::new(move |position: u64| {
        let events = [0, 5].map(|ms| admission("acme", "ann", "files__read", position, position * 10 + ms));
        has_index(position).then(|| Arc::new(index_of(position * 2 + 1, &encoded(&events))))
    });
    Trail { segment_events: 2, segments, index, loads: 0.into() }
}

#[test]
fn an_old_period_is_found_by_binary_search() {
    // In the second case the oldest segments are not indexed yet.
    for unindexed in [0, 17_000] {
        let trail = long_trail(122_000, move |position| position >= unindexed);
        let all = Span { from: unindexed * 2 + 1, to: trail.closed() + 100 };
        for (reverse, expected) in [(false, [60_002, 60_003, 60_004]), (true, [60_004, 60_003, 60_002])] {
            trail.loads.set(0);
            assert_eq!(trail.read(&Probe::all().during(300_001, 300_020), all, reverse), expected);
            assert!(trail.loads.get() <= 45, "{} indexes were read", trail.loads.get());
        }
        let from_start = Span { from: 1, ..all };
        assert_eq!(trail.read(&Probe::all().during(300_001, 300_006), from_start, false), [60_002]);
    }
}

#[test]
fn skipped_segments_max() {
    let most = SKIPPED_SEGMENTS_MAX as u64;
    let open_segment = |segments: u64| Span { from: segments * 2 + 1, to: 999 };
    for (segments, read) in [(most - 1, open_segment(most - 1)), (most, Span::EMPTY)] {
        let step =
            seek(&long_trail(segments, |_| true), &Probe::any_of([]), Span { from: 1, to: 999 }, false);
        assert_eq!((step.left, step.read, step.skipped as u64), (open_segment(segments), read, segments));
    }
}

#[test]
fn events_that_were_not_added_are_not_skipped() {
    let mut builder = IndexBuilder::new(Span { from: 1, to: 2 });
    builder.add(&encoded(&calls()[..1])[0]);
    let index = Arc::new(builder.finish());
    let trail = Trail { index: Box::new(move |_| Some(index.clone())), ..long_trail(1, |_| true) };
    assert_eq!(trail.read(&Probe::any_of([]), Span { from: 1, to: 2 }, false), [2]);
}
