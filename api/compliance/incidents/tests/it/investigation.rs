//! What each kind of scope selects, and how data subjects are counted.

use only1mcp_domain::audit::{AuditEvent, EventActor, EventOutcome};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::INCIDENT_OPEN_CALLS_MAX;
use only1mcp_incidents::{Investigation, Scope, document, subjects_text};
use only1mcp_proto::admin::{IncidentReport, IncidentScope};

use crate::events::{admission, completion, event, refusal, with_detail, with_subjects};

fn acme() -> IncidentScope {
    IncidentScope { tenant: "acme".into(), ..Default::default() }
}

/// The events have the indexes 1, 2 and so on.
fn report(scope: IncidentScope, events: impl IntoIterator<Item = AuditEvent>) -> IncidentReport {
    let mut investigation = Investigation::new(Scope::new(scope, None));
    for (index, event) in (1..).zip(events) {
        if investigation.is_complete_at(event.log_time.0) {
            break;
        }
        investigation.push(index, &event);
    }
    investigation.finish()
}

/// Ann and Bob read customers, Ann is refused, an alert fires, and her key is revoked.
fn trail() -> Vec<AuditEvent> {
    let alert = event(60, "node-1", "alert.raise", ("alert", "refused-tools"));
    vec![
        with_subjects(admission(10, 1, "ann", "crm__find"), &[1]),
        with_subjects(admission(20, 2, "bob", "crm__find"), &[9]),
        with_subjects(completion(30, 2), &[8, 9]),
        with_subjects(completion(40, 1), &[1, 2, 3]),
        refusal(50, "ann", "hr__salaries", 12),
        with_detail(alert, "subject", "acme ann key:k-ann"),
        event(70, "root", "api_key.revoke", ("api_key", "k-ann")),
        AuditEvent { tenant: TenantId::new("other").unwrap(), ..admission(80, 3, "ann", "crm__find") },
    ]
}

#[test]
fn key_has_its_calls_its_subjects_and_the_events_about_it() {
    let found = report(IncidentScope { api_key: "k-ann".into(), ..acme() }, trail());
    assert_eq!((found.calls, found.refusals, found.result_bytes, found.data_subjects), (1, 12, 100, 3));
    assert_eq!((found.first_index, found.last_index), (1, 7));
    assert_eq!(found.items[0].name, "crm__find");
    assert_eq!(found.items[0].data_classes, ["personal_data"]);
    let actions: Vec<&str> = found.timeline.iter().map(|entry| entry.action.as_str()).collect();
    assert_eq!(actions, ["tools/call", "tools/call", "alert.raise", "api_key.revoke"]);
    assert!(found.gaps.is_empty(), "{:?}", found.gaps);
}

#[test]
fn conditions_of_a_scope_all_apply() {
    for (scope, expected) in [
        (IncidentScope { principal: "bob".into(), ..acme() }, (1, 0, 2)),
        (IncidentScope { upstream: "crm".into(), ..acme() }, (2, 0, 5)),
        (IncidentScope { upstream: "hr".into(), ..acme() }, (0, 12, 0)),
        (IncidentScope { upstream: "hr".into(), principal: "bob".into(), ..acme() }, (0, 0, 0)),
        (IncidentScope { since_ms: 20, ..acme() }, (1, 12, 2)),
        // The result of Ann's call arrives after the period.
        (IncidentScope { until_ms: 20, ..acme() }, (1, 0, 3)),
    ] {
        let found = report(scope.clone(), trail());
        assert_eq!((found.calls, found.refusals, found.data_subjects), expected, "{scope:?}");
    }
}

#[test]
fn impersonation_counts_for_the_impersonator() {
    let impersonator = Some(EventActor { tenant: "acme".into(), id: "eve".into(), via: String::new() });
    let call = AuditEvent { impersonator, ..admission(1, 1, "ann", "crm__find") };
    let found = report(IncidentScope { principal: "eve".into(), ..acme() }, [call]);
    assert_eq!([&found.callers[0].name, &found.timeline[0].actor], ["ann", "eve as ann"]);
    assert_eq!(found.principals_to_hold, ["eve"]);
}

#[test]
fn withheld_result_affects_nobody() {
    let withheld = AuditEvent { outcome: EventOutcome::Denied, ..with_subjects(completion(2, 1), &[2, 3]) };
    let found = report(acme(), [with_subjects(admission(1, 1, "ann", "crm__find"), &[1]), withheld]);
    assert_eq!((found.data_subjects, found.result_bytes), (1, 0));
}

#[test]
fn what_is_unknown_is_reported() {
    let events = [
        admission(1, 1, "ann", "wiki__read"),
        with_subjects(admission(2, 2, "ann", "crm__find"), &[]),
        with_subjects(completion(3, 2), &[]),
        event(4, "ann", "api_key.create", ("api_key", "k-new")),
    ];
    let gaps = report(acme(), events).gaps.join("\n");
    for gap in ["without a data declaration", "named no data subject", "result is unknown", "Keys created"] {
        assert!(gaps.lines().any(|line| line.contains(gap) && line.ends_with(": 1.")), "{gap}: {gaps}");
    }
}

#[test]
fn unknown_subjects_are_never_a_plain_number() {
    let end = |outcome, subjects: &[u8]| AuditEvent { outcome, ..with_subjects(completion(2, 1), subjects) };
    let marked = |event| with_detail(event, "subjects_incomplete", "personal_data");
    let mut unanswered = end(EventOutcome::Failure, &[]);
    unanswered.details[0].1 = "0".into();
    for (in_arguments, end, expected) in [
        (None, Some(end(EventOutcome::Success, &[])), "unknown"),
        (None, Some(end(EventOutcome::Failure, &[])), "unknown"),
        (None, Some(end(EventOutcome::Unknown, &[])), "unknown"),
        (None, None, "unknown"),
        (None, Some(marked(end(EventOutcome::Denied, &[2]))), "unknown"),
        (None, Some(marked(end(EventOutcome::Success, &[2]))), "at least 1"),
        (Some(1), Some(marked(end(EventOutcome::Success, &[]))), "at least 1"),
        (Some(1), Some(end(EventOutcome::Success, &[])), "1"),
        (None, Some(end(EventOutcome::Denied, &[])), "0"),
        (None, Some(unanswered), "0"),
    ] {
        let start = with_subjects(admission(1, 1, "ann", "crm__find"), in_arguments.as_slice());
        let found = report(acme(), [start].into_iter().chain(end.clone()));
        assert_eq!(subjects_text(&found), format!("{expected} in personal_data"), "{end:?}");
        assert_eq!(found.data_subjects_incomplete, expected.parse::<u64>().is_err());
        assert!(document(None, &found).html().contains(&subjects_text(&found)));
    }
    let undeclared = report(acme(), [admission(1, 1, "ann", "wiki__read"), completion(2, 1)]);
    assert_eq!(subjects_text(&undeclared), "unknown");
}

#[test]
fn document_shows_a_callers_text_as_text() {
    let html = document(None, &report(acme(), [refusal(1, "ann", "<script>x", 1)])).html();
    assert!(html.contains("&lt;script&gt;x") && !html.contains("<script>"), "{html}");
}

#[test]
fn extended_incident_open_calls_max() {
    let max = INCIDENT_OPEN_CALLS_MAX as u128;
    for (count, unknown) in [(max, false), (max + 1, true)] {
        let admissions = (0..count).map(|call| admission(1, call, "ann", "crm__find"));
        let found = report(acme(), admissions.chain((0..count).map(|call| completion(2, call))));
        assert_eq!(u128::from(found.result_bytes), max * 100);
        assert_eq!(found.gaps.iter().any(|gap| gap.contains("result is unknown")), unknown);
    }
}
