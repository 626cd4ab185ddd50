//! The limits on the caller's own calls, and how much of each is used.

use maud::html;
use only1mcp_design::{Card, Empty, Table, icons, meter};
use only1mcp_proto::admin as pb;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::money::share;
use crate::outlook::measured;
use crate::time::relative_or_never;

pub(super) async fn list(ctx: &Context) -> Result<Vec<pb::OwnLimit>, ConsoleError> {
    Ok(ctx.admin.call(pb::ListOwnLimitsRequest { include_shared: true, ..Default::default() }).await?.limits)
}

pub(super) fn card(ctx: &Context, limits: &[pb::OwnLimit]) -> Card {
    let none = Empty::new(icons::LuGauge, "No limits", "No budget or rate limit applies to you.");
    let table = Table::new("Limits")
        .column("Limit")
        .number("Left")
        .number("Used")
        .number("Allowed")
        .column("Share used");
    let mut table = table.column("Resets").empty(none);
    for limit in limits {
        let period =
            if limit.period == "total" { "in total".to_owned() } else { format!("per {}", limit.period) };
        let (name, is_whole) = (name(limit), !limit.amount.is_empty());
        table.push([
            html! {
                strong { bdi { (name) } }
                span.subtext {
                    @if !limit.subject.is_empty() { (limit.subject) " · " }
                    @if limit.shared { "Shared with others · " }
                    @if limit.hard { "Refuses calls when used up" } @else { "Only reports when used up" }
                }
            },
            html! { (measured(&limit.measure, &limit.left)) },
            html! { @if is_whole { (measured(&limit.measure, &limit.used)) } @else { "–" } },
            html! { @if is_whole { (measured(&limit.measure, &limit.amount)) " " } span.muted { (period) } },
            html! { @if is_whole { (meter(&name, share_used(limit))) } },
            relative_or_never(limit.resets_at_ms, ctx.now_ms),
        ]);
    }
    let note = "Calls in progress are not counted yet.";
    Card::new("Limits").note(note).flush(ctx.list(table).nouns("limit", "limits"))
}

fn name(limit: &pb::OwnLimit) -> String {
    match limit.limit.strip_prefix("budget/") {
        Some(id) if limit.description.is_empty() => format!("Budget {id}"),
        Some(_) => limit.description.clone(),
        None if limit.limit.starts_with("grant-") => format!("Your grant of the role {}", limit.description),
        None if limit.shared => "Your tenant's limit".to_owned(),
        None => format!("Role {}", limit.description),
    }
}

/// Rounds down, so that 100 percent means used up. A limit of zero is used up.
fn share_used(limit: &pb::OwnLimit) -> u64 {
    share(&limit.used, &limit.amount, 100).unwrap_or(if limit.amount == "0" { 100 } else { 0 })
}
