//! The busiest tools and callers, and the most frequent reasons of refusals and errors.

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Icon, Table, Tone, badge, format, icons};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::period::audit_link;
use crate::context::Context;
use crate::names::Names;
use crate::reasons::sentence;

const REASONS_MAX: usize = 6;

/// A count that leads to its audit events.
fn count(ctx: &Context, summary: &pb::SummarizeCallsResponse, count: u64, filter: &[(&str, &str)]) -> Markup {
    let url = audit_link(ctx, &summary.period.unwrap_or_default(), filter).filter(|_| count > 0);
    html! {
        @if let Some(url) = url { a.figure-link href=(url) { (format::count(count)) } }
        @else { span.muted[count == 0] { (format::count(count)) } }
    }
}

/// A bar that compares a row's calls with those of the first row. The number beside it says the same.
fn bar(row: &pb::NamedCallCounts, rows: &[pb::NamedCallCounts]) -> Markup {
    let calls = |row: &pb::NamedCallCounts| row.counts.unwrap_or_default().calls;
    html! { span.meter.info aria-hidden="true" { progress max=(rows.first().map_or(1, calls).max(1)) value=(calls(row)) {} } }
}

fn quiet(icon: Icon, title: &str) -> Empty {
    Empty::new(icon, title, "Choose a longer period to see earlier calls.")
}

pub(super) fn tools(ctx: &Context, summary: &pb::SummarizeCallsResponse) -> Card {
    let mut table = Table::new("Top tools").column("Tool").number("Calls").number("Errors");
    for row in &summary.tools {
        let counts = row.counts.unwrap_or_default();
        let of = |number, outcome| count(ctx, summary, number, &[("item", &row.name), ("outcome", outcome)]);
        let upstream = row.name.split_once("__").map_or("", |(upstream, _)| upstream);
        table.push([
            ctx.anchor(&crate::upstreams::path(upstream), visible(&row.name)),
            html! { span.ranked { (bar(row, &summary.tools)) (of(counts.calls, "allowed")) } },
            of(counts.errors, "failed"),
        ]);
    }
    let upstreams = format::quantity(summary.upstreams.len() as u64, "upstream", "upstreams");
    Card::new("Top tools")
        .note(&format!("{upstreams} in use"))
        .flush(table.empty(quiet(icons::LuWrench, "No tool was called")))
}

pub(super) async fn people(ctx: &Context, summary: &pb::SummarizeCallsResponse) -> Card {
    let own =
        summary.principals.iter().filter(|row| !row.name.contains('/')).map(|row| row.name.clone()).collect();
    let names = Names::load(ctx, own).await;
    let mut table = Table::new("Top callers").column("Caller").number("Calls").number("Refusals");
    for row in &summary.principals {
        let counts = row.counts.unwrap_or_default();
        let foreign = row.name.split_once('/');
        let id = foreign.map_or(row.name.as_str(), |(_, id)| id);
        let of = |number, outcome| count(ctx, summary, number, &[("principal", id), ("outcome", outcome)]);
        table.push([
            html! { @if let Some((tenant, id)) = foreign { (id) " " (badge(Tone::Neutral, tenant)) } @else { (names.link(ctx, id)) } },
            html! { span.ranked { (bar(row, &summary.principals)) (of(counts.calls, "allowed")) } },
            of(counts.refusals, "refused"),
        ]);
    }
    let active = format::quantity(summary.active_principals, "person or service", "people and services");
    Card::new("Top callers")
        .note(&format!("{active} active"))
        .flush(table.empty(quiet(icons::LuUsers, "Nobody made a call")))
}

pub(super) fn reasons(ctx: &Context, summary: &pb::SummarizeCallsResponse) -> Card {
    let mut table = Table::new("Reasons").column("Reason").column("Result").number("Count");
    for row in summary.reasons.iter().take(REASONS_MAX) {
        let counts = row.counts.unwrap_or_default();
        let (tone, label, outcome) = if counts.refusals > 0 {
            (Tone::Warning, "Refused", "refused")
        } else {
            (Tone::Danger, "Failed", "failed")
        };
        let filter = [("reason", row.name.as_str()), ("outcome", outcome)];
        table.push([
            html! {
                @if let Some(url) = audit_link(ctx, &summary.period.unwrap_or_default(), &filter) {
                    a href=(url) title=(row.name) { (sentence(&row.name)) }
                } @else { span title=(row.name) { (sentence(&row.name)) } }
            },
            badge(tone, label),
            count(ctx, summary, counts.refusals + counts.errors, &filter),
        ]);
    }
    let none =
        Empty::new(icons::LuShieldCheck, "No refusals or errors", "Their reasons would be listed here.");
    Card::new("Refusals and errors").note("The most frequent reasons").flush(table.empty(none))
}
