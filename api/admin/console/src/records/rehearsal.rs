//! The part of a review that shows what the change would have done to last week's calls.

use maud::{Markup, html};
use only1mcp_design::{Card, Stat, Table, Tone, badge, callout, format, stats};
use only1mcp_domain::model::Permission;
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::PolicyOutcome;
use serde_json::Value;

use super::replay::{Calls, Group, Replay};
use super::submit::{OPERATION_FIELD, REHEARSE};
use super::target::Target;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::names::Names;
use crate::reasons;
use crate::reply::{Outcome, Reply};

const PERIOD_MS: u64 = 7 * DAY_MS;
/// How long a node replays for one review, newest calls first.
const DURATION_MS_MAX: u64 = 5_000;
const ROWS: usize = 20;

fn is_permitted(ctx: &Context) -> bool {
    ctx.may(&pb::policy_methods::REHEARSE_POLICY) && ctx.has(&Permission::GlobalRead)
}

/// Returns the card, whose content the script loads by posting the form around it. A draft may hold secrets, so it must
/// not be part of a URL.
pub(super) fn card(target: &Target<'_>, record: &Value) -> Card {
    let (ctx, kind) = (target.ctx, target.kind);
    let card = Card::new("Effect on last week's calls");
    let why_not = match kind.info.not_replayed {
        "" if kind.name() == "tenant" && target.name.is_none() => "A new tenant has no calls yet.",
        "" if !is_permitted(ctx) => {
            "Past calls were not replayed, because that needs the permissions AuditView and GlobalRead. This change may still affect calls."
        }
        why_not => why_not,
    };
    if !why_not.is_empty() {
        return card.body(html! { p.muted { (why_not) } });
    }
    let url = ctx.url_with(&ctx.path, &[(OPERATION_FIELD, REHEARSE)]);
    let note = match record.get("observe") {
        Some(_) => "A rule that only observes refuses nothing. Turn that off to see what it would refuse.",
        None => {
            "Each call is decided again, with and without this change. Limits count only the replayed calls, each at the least that it can cost."
        }
    };
    card.note(note).flush(html! {
        div.deferred data-load=(url) data-post role="status" {
            span { "Replaying calls…" }
            noscript { button.button formaction=(url) formtarget="_blank" { "Show" } }
        }
    })
}

pub(super) async fn run(target: &Target<'_>, record: Option<&pb::Record>) -> Outcome {
    let ctx = target.ctx;
    if !is_permitted(ctx) {
        return Err(ConsoleError::Forbidden);
    }
    let tenant = target.name.filter(|_| target.kind.name() == "tenant").unwrap_or(&ctx.tenant).to_owned();
    let period =
        pb::TrailPeriod { tenant, from_ms: ctx.now_ms.saturating_sub(PERIOD_MS), ..Default::default() };
    let request = pb::RehearsePolicyRequest {
        period: Some(period),
        change: Some(target.request(record, None)),
        duration_ms_max: DURATION_MS_MAX,
    };
    let replay = Box::pin(Replay::run(&ctx.admin, request)).await?;
    let mut groups: Vec<(&Group, &Calls)> = replay.groups.iter().collect();
    groups.sort_by_key(|(group, calls)| (group.after.is_none(), std::cmp::Reverse(calls.count)));
    groups.truncate(ROWS);
    let names = Names::load(ctx, groups.iter().map(|(group, _)| group.principal.clone()).collect()).await;

    let mut table = Table::new("Affected calls").column("Caller").column("Tool").column("Today");
    table = table.column("With this change").number("Calls").column("Latest");
    for (group, calls) in &groups {
        table.push(row(ctx, &names, group, calls));
    }
    Ok(Reply::Fragment(html! {
        div.card-body { (overview(ctx, &replay)) }
        @if !groups.is_empty() { (table) }
        @if replay.groups.len() > ROWS {
            div.pagination { "Only the " (ROWS) " most frequent combinations of caller and tool are listed." }
        }
    }))
}

fn overview(ctx: &Context, replay: &Replay) -> Markup {
    let summary = &replay.summary;
    let of = |outcome: PolicyOutcome| replay.outcomes.get(&outcome).copied().unwrap_or(0);
    let figures = [
        ("Would be refused", of(PolicyOutcome::Deny)),
        ("Would need approval", of(PolicyOutcome::Approval)),
        ("Would be allowed", of(PolicyOutcome::Allow)),
        ("Other reason or mask", summary.altered.saturating_sub(replay.outcomes.values().sum())),
        ("Cannot be determined", summary.undecidable),
    ];
    let changed = figures.into_iter().filter(|(_, count)| *count > 0).map(|(label, count)| {
        Stat::new(label, format::count(count)).note(Tone::Neutral, format::percent(count, summary.decisions))
    });
    let calls = format::quantity(summary.decisions, "call", "calls");
    let lacking: Vec<String> = summary.lacking.keys().map(|what| what.replace('_', " ")).collect();
    html! {
        @if summary.decisions == 0 && summary.stopped_at_ms.is_none() { p { "There were no calls in the last 7 days. This change may still refuse future calls." } }
        @else if summary.unchanged == summary.decisions {
            (callout(Tone::Success, format!("No decision would have changed in {calls} replayed.")))
        } @else { (stats([Stat::new("Calls replayed", format::count(summary.decisions))].into_iter().chain(changed))) }
        @if summary.lacking.contains_key("content") {
            (callout(Tone::Warning, "This changes how calls are inspected. Depending on their content, they may be refused, masked or held for approval."))
        }
        @if summary.lacking.contains_key("exposure") {
            (callout(Tone::Warning, "Calls may be refused or held for approval, depending on what their caller has read before."))
        }
        @if !lacking.is_empty() {
            p.muted { "Some calls depend on what the audit trail does not record: " (lacking.join(", ")) "." }
        }
        @if let Some(stopped_at_ms) = summary.stopped_at_ms {
            (callout(Tone::Warning, html! {
                "The week has too many calls to replay here, so only those since " (format::time(stopped_at_ms))
                " were checked. " code { "only1mcp ctl policy rehearse" } " replays all of them."
            }))
        }
        @if summary.unreadable_events > 0 {
            (callout(Tone::Warning, format!(
                "{} of the week could not be read, and may have been calls.",
                format::quantity(summary.unreadable_events, "event", "events")
            )))
        }
        @if ctx.tenant == "system" {
            p.muted { "Only the calls of the tenant system were replayed. A shared record can affect other tenants too." }
        }
    }
}

fn row(ctx: &Context, names: &Names, group: &Group, calls: &Calls) -> [Markup; 6] {
    let is_own = group.principal_tenant == ctx.tenant;
    [
        html! { @if is_own { (names.text(&group.principal)) } @else { (group.principal_tenant) "/" (group.principal) } },
        html! { @if group.item.is_empty() { span.muted { "Not recorded" } } @else { code { (visible(&group.item)) } } },
        outcome(Some(group.before)),
        html! {
            (outcome(group.after))
            @if group.after == Some(PolicyOutcome::Deny) { span.subtext { (reasons::sentence(&group.reason)) } }
            @else if group.after == Some(group.before) { span.subtext { "With another mask or rule." } }
        },
        html! { (format::count(calls.count)) },
        // In the side panel, because leaving the page would lose the draft.
        html! {
            @let time = format::relative(calls.newest_at_ms, ctx.now_ms);
            @if let Some(url) = ctx.link(&format!("audit/events/{}", calls.newest_index), &[]) {
                a href=(url) data-panel { (time) }
            } @else { (time) }
        },
    ]
}

fn outcome(outcome: Option<PolicyOutcome>) -> Markup {
    match outcome {
        Some(PolicyOutcome::Allow) => badge(Tone::Success, "Allowed"),
        Some(PolicyOutcome::Approval) => badge(Tone::Warning, "Needs approval"),
        Some(PolicyOutcome::Deny) => badge(Tone::Danger, "Refused"),
        Some(PolicyOutcome::Unspecified) | None => badge(Tone::Neutral, "Unknown"),
    }
}
