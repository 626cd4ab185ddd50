//! Loads and renders the report of a scope.

use std::time::Duration;

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Stat, Table, Tone, badge, callout, format, icons, stats};
use only1mcp_domain::model::Incident;
use only1mcp_incidents::{count_text, period_text, subjects_text};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::incident_report::Tally;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::names::Names;
use crate::security::revoke_key_button;
use crate::text::capitalized;

/// Load balancers usually wait a minute.
const TIMEOUT: Duration = Duration::from_secs(45);
const TALLIES_SHOWN: usize = 100;

pub(super) async fn load(
    ctx: &Context,
    scope: pb::IncidentScope,
) -> Result<pb::IncidentReport, ConsoleError> {
    let advice = "Reading the audit trail takes too long. Choose a shorter period, or use the command line, which waits.";
    let report =
        crate::progress::timeout(ctx, TIMEOUT, Box::pin(ctx.admin.investigate(scope, |_, _| {}))).await;
    Ok(report.map_err(|_| ConsoleError::Invalid(advice.to_owned()))??)
}

/// `extra` follows the figures and the warnings.
pub(super) async fn render(ctx: &Context, report: &pb::IncidentReport, extra: Markup) -> Markup {
    let callers = report.callers.iter().take(TALLIES_SHOWN).map(|caller| caller.name.clone());
    let actors = report.timeline.iter().map(|entry| entry.actor.clone());
    let ids = callers.chain(actors).collect();
    let names = Names::load(ctx, ids).await;
    let scope = report.scope.clone().unwrap_or_default();
    let covered = Incident::scope_text(&scope.api_key, &scope.principal, &scope.upstream);
    html! {
        div.stack {
            p { (capitalized(&covered)) ", from " (period_text(report)) "." }
            (figures(report))
            @if report.key_is_valid {
                (callout(Tone::Warning, html! {
                    "The key is still valid. " (revoke_key_button(ctx, &scope.api_key, "", true))
                }))
            }
            @if !report.gaps.is_empty() { (callout(Tone::Info, html! { @for gap in &report.gaps { p { (gap) } } })) }
            (extra)
            (tallies("Tools", "Tool", &report.items, |name| html! { code { bdi { (visible(name)) } } }))
            (tallies("Callers", "Caller", &report.callers, |id| actor(ctx, &names, id)))
            (timeline(ctx, report, &names))
        }
    }
}

/// Nodes, operators and deleted principals have no page.
fn actor(ctx: &Context, names: &Names, id: &str) -> Markup {
    if names.text(id) == id {
        html! { (id) }
    } else {
        names.link(ctx, id)
    }
}

fn figures(report: &pb::IncidentReport) -> Markup {
    let classes =
        if report.data_classes.is_empty() { "No declared data".to_owned() } else { subjects_text(report) };
    let (subjects, tone) = if report.data_subjects_incomplete {
        (capitalized(&count_text(report.data_subjects, true)), Tone::Warning)
    } else {
        (format::count(report.data_subjects), Tone::Neutral)
    };
    stats([
        Stat::new("Data subjects", subjects).note(tone, classes),
        Stat::new("Calls admitted", format::count(report.calls)),
        Stat::new("Calls refused", format::count(report.refusals)),
        Stat::new("Data returned", format::bytes(report.result_bytes)),
    ])
}

fn tallies(title: &str, heading: &str, tallies: &[Tally], name: impl Fn(&str) -> Markup) -> Markup {
    let mut table = Table::new(title)
        .column(heading)
        .column("Data classes")
        .number("Calls")
        .number("Refused")
        .number("Returned");
    for tally in tallies.iter().take(TALLIES_SHOWN) {
        table.push([
            name(&tally.name),
            html! { @for class in &tally.data_classes { (badge(Tone::Warning, class)) " " } },
            html! { (format::count(tally.calls)) },
            html! { (format::count(tally.refusals)) },
            html! { (format::bytes(tally.result_bytes)) },
        ]);
    }
    let note = if tallies.len() > TALLIES_SHOWN {
        format!(
            "The {TALLIES_SHOWN} most active of {}. The command line lists all.",
            format::count(tallies.len())
        )
    } else {
        String::new()
    };
    html! { @if !tallies.is_empty() { (Card::new(title).note(&note).flush(table)) } }
}

fn timeline(ctx: &Context, report: &pb::IncidentReport, names: &Names) -> Card {
    let mut table = Table::new("Timeline")
        .column("Time")
        .column("Actor")
        .column("Action")
        .column("Outcome")
        .number("Count")
        .actions()
        .empty(Empty::new(icons::LuSearchX, "No events", "Try a longer period, or fewer conditions."));
    for entry in &report.timeline {
        let event = format!("audit/events/{}", entry.first_index);
        let proof = ctx.link(&format!("{event}/proof"), &[]);
        table.push([
            html! {
                (ctx.anchor(&event, format::time(entry.first_at_ms)))
                @if entry.last_at_ms / 1_000 > entry.first_at_ms / 1_000 { " to " (format::time(entry.last_at_ms)) }
            },
            actor(ctx, names, &entry.actor),
            html! { (entry.action) @if !entry.item.is_empty() { " " code { bdi { (visible(&entry.item)) } } } },
            badge(if entry.outcome == "success" { Tone::Neutral } else { Tone::Warning }, &entry.outcome),
            html! { (format::count(entry.count)) },
            html! { @if let Some(url) = proof { a.button.small href=(url) download { "Proof" } } },
        ]);
    }
    Card::new("Timeline")
        .note("Similar events share a row. Its proof is that of the first one, for only1mcp audit verify.")
        .action(ctx.link_button("audit/chain", "small", "Checkpoint and keys"))
        .flush(table)
}
