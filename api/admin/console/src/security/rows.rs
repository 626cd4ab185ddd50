//! Audit events as rows of a table.

use maud::{Markup, html};
use only1mcp_client::audit::{AuditError, Event};
use only1mcp_design::{Table, Tone, badge, format};
use only1mcp_domain::audit::{EventKind, EventOutcome};
use only1mcp_domain::inspection::Finding;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::sentence::Narrator;
use crate::context::Context;
use crate::reasons;

pub(super) fn decode(records: Vec<pb::AuditRecord>) -> Result<Vec<Event>, AuditError> {
    records.into_iter().map(Event::decode).collect()
}

pub(super) fn table() -> Table {
    Table::new("Audit events")
        .column("Time")
        .column("Outcome")
        .column("Event")
        .column("Details")
        .number("Index")
}

pub(crate) async fn event_table(ctx: &Context, records: Vec<pb::AuditRecord>) -> Result<Table, AuditError> {
    let events = decode(records)?;
    let narrator = Narrator::new(&ctx.admin, &ctx.tenant, &events).await;
    let (mut table, events_url) = (table(), ctx.url("audit/events/"));
    for event in &events {
        table.push(cells(&narrator, &events_url, event));
    }
    Ok(table)
}

/// `events_url` is the URL of the events' pages, without the index.
pub(super) fn cells(narrator: &Narrator, events_url: &str, event: &Event) -> [Markup; 5] {
    [
        html! { span.muted { (format::time(event.content.log_time.0)) } },
        outcome(event),
        link(narrator, events_url, event),
        html! { span.muted { (note(narrator, event)) } },
        html! { span.muted { (event.index) } },
    ]
}

/// The event's sentence, which opens its page in the side panel.
pub(super) fn link(narrator: &Narrator, events_url: &str, event: &Event) -> Markup {
    html! { a.event-link href={ (events_url) (event.index) } data-panel { (narrator.sentence(event)) } }
}

pub(super) fn verdict(event: &Event) -> (Tone, &'static str) {
    use EventKind::{AccessGranted, AnomalyDetected, PolicyViolation, SecurityAlert};
    match (event.content.outcome, event.content.kind) {
        (EventOutcome::Denied, _) => (Tone::Danger, "Refused"),
        (EventOutcome::Failure, _) => (Tone::Warning, "Failed"),
        (EventOutcome::Unknown, _) => (Tone::Warning, "Unknown"),
        (EventOutcome::Success, AccessGranted) => (Tone::Success, "Allowed"),
        (EventOutcome::Success, SecurityAlert | PolicyViolation | AnomalyDetected) => {
            (Tone::Warning, "Alert")
        }
        (EventOutcome::Success, _) => (Tone::Neutral, "Done"),
    }
}

pub(super) fn outcome(event: &Event) -> Markup {
    let (tone, text) = verdict(event);
    badge(tone, text)
}

/// Returns the few facts that matter most beside the sentence.
pub(super) fn note(narrator: &Narrator, event: &Event) -> String {
    let labelled = |label: &str, name: &str| match event.detail(name) {
        "" => String::new(),
        value => format!("{label}{}", value.replace(" > ", " › ")),
    };
    let reason = match (event.content.outcome, event.detail("rejection")) {
        (EventOutcome::Success, _) => String::new(),
        (_, "") => reasons::sentence(&event.content.reason).trim_end_matches('.').to_owned(),
        (_, rejection) => rejection.to_owned(),
    };
    let count = event.detail("count").parse::<u64>().ok().filter(|count| *count > 1);
    let count = count.filter(|_| event.content.resource.kind != "alert");
    let parts = [
        reason,
        narrator.alert(event),
        labelled("Role ", "role_path"),
        Finding::of_details(&event.content.details)
            .next()
            .map(|one| format!("Found {}", one.kind))
            .unwrap_or_default(),
        labelled("Reason: ", "why"),
        labelled("Client ", "client"),
        event.detail("duration_ms").parse().map(format::duration).unwrap_or_default(),
        count.map(|count| format!("{} times", format::count(count))).unwrap_or_default(),
    ];
    visible(&parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" · "))
}
