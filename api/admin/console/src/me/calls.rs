//! The caller's recent calls, with the reason for each refusal.

use futures_util::future::try_join;
use maud::{Markup, Render as _, html};
use only1mcp_design::{Empty, Field, Table, Tone, badge, format, icons};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::keys::{name, own_keys};
use super::tools::request_access;
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::page::Page;
use crate::reasons;
use crate::reply::{Outcome, Reply};
use crate::widgets::{PAGE_PARAM, deferred, panel};

pub(super) const DESCRIPTION: &str = "What your clients called, and what it cost.";
const PERIOD_MS: u64 = 30 * DAY_MS;
/// Fewer than in other lists: each call may lie in another part of the audit trail.
const ROWS: u32 = 25;
/// The refusals that another role or grant can lift.
const LIFTED_BY_ACCESS: [Reason; 8] = [
    Reason::NoPermission,
    Reason::ToolRestricted,
    Reason::GrantExpired,
    Reason::ArgumentNotAllowed,
    Reason::AnnotationNotAllowed,
    Reason::UpstreamNotAllowed,
    Reason::AgentNotAllowed,
    Reason::EnvironmentNotAllowed,
];

async fn list(ctx: &Context, refused_only: bool) -> Result<pb::ListOwnCallsResponse, ConsoleError> {
    let request = pb::ListOwnCallsRequest {
        consistency: None,
        from_ms: ctx.now_ms.saturating_sub(PERIOD_MS),
        refused_only,
        page_size: ROWS,
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
    };
    Ok(ctx.admin.call(request).await?)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    if ctx.is_fragment() {
        return Ok(Reply::Fragment(card(ctx).await?));
    }
    let outcomes = Field::select("outcome", "Show", [("", "All calls"), ("refused", "Refused calls")]);
    Page::new("My calls")
        .description(DESCRIPTION)
        .add(ctx.filters(outcomes.value(ctx.query.get("outcome"))))
        .add(deferred("your calls", &ctx.here_with(&[(FRAGMENT_PARAM, "list")])))
        .reply()
}

async fn card(ctx: &Context) -> Result<Markup, ConsoleError> {
    let refused_only = ctx.query.get("outcome") == "refused";
    let (listed, own) = Box::pin(try_join(list(ctx, refused_only), own_keys(ctx))).await?;
    let table =
        Table::new("Recent calls").column("Time").column("Tool").column("Result").column("Key or client");
    let mut table = table.number("Duration").actions().empty(empty(ctx, refused_only, &listed));
    for call in &listed.calls {
        let key =
            own.records.iter().filter_map(|record| record.key.as_ref()).find(|key| key.id == call.key_id);
        table.push([
            format::time(call.at_ms),
            html! { code { (visible(&call.item)) } @if call.kind != "tool" { span.subtext { (call.kind) } } },
            result(ctx, call),
            html! {
                @if let Some(key) = key { (name(key)) } @else { code.muted { (call.key_id) } }
                @if call.run_as { span.subtext { "Somebody else, acting as you" } }
            },
            html! { (call.duration_ms.map(format::duration).unwrap_or_default()) },
            next_step(ctx, call),
        ]);
    }
    let summary = if listed.calls.is_empty() { "" } else { "The last 30 days, newest first" };
    Ok(panel(table).flush(ctx.pagination(summary, &listed.next_page_token)).render())
}

fn empty(ctx: &Context, refused_only: bool, listed: &pb::ListOwnCallsResponse) -> Empty {
    if !listed.next_page_token.is_empty() {
        Empty::new(
            icons::LuHistory,
            "Nothing in this part of the audit trail",
            "Choose Next to search further back.",
        )
    } else if !ctx.query.get(PAGE_PARAM).is_empty() {
        Empty::new(icons::LuHistory, "No earlier calls", "This list covers the last 30 days.")
    } else if refused_only {
        Empty::new(
            icons::LuCircleCheck,
            "No refused calls",
            "None of your calls was refused in the last 30 days.",
        )
    } else {
        Empty::new(
            icons::LuActivity,
            "No calls in the last 30 days",
            "Calls appear here as your clients make them.",
        )
        .action(ctx.link_button("me/connect", "", "Connect a client"))
    }
}

fn result(ctx: &Context, call: &pb::OwnCall) -> Markup {
    let status = match call.outcome.as_str() {
        "success" => badge(Tone::Success, "Succeeded"),
        "failure" => badge(Tone::Warning, "Failed"),
        "refused" if call.reason == Reason::ApprovalRequired.code() => badge(Tone::Info, "Held"),
        "refused" => badge(Tone::Danger, "Refused"),
        _ => badge(Tone::Neutral, "No result yet"),
    };
    html! {
        (status) " " (reasons::sentence(&call.reason))
        @if call.count > 1 { " " span.muted.nowrap { "(" (format::count(call.count)) " times)" } }
        @if let Some(at) = call.resets_at_ms.filter(|at| *at > ctx.now_ms) {
            span.subtext { "The limit resets " (format::relative(at, ctx.now_ms)) "." }
        }
    }
}

fn next_step(ctx: &Context, call: &pb::OwnCall) -> Markup {
    let is = |reason: &Reason| call.reason == reason.code();
    if call.kind == "tool" && LIFTED_BY_ACCESS.iter().any(is) {
        request_access(ctx, &call.item, "small")
    } else if call.kind == "model" && (LIFTED_BY_ACCESS.iter().any(is) || is(&Reason::ProviderToolNotAllowed))
    {
        ctx.link_button("me/access", "small", "Request access")
    } else if is(&Reason::ApprovalRequired) || is(&Reason::ApprovalRefused) {
        ctx.link_button("approvals", "small", "View approvals")
    } else if is(&Reason::BudgetExceeded) {
        ctx.link_button("me/spend", "small", "View limits")
    } else {
        Markup::default()
    }
}
