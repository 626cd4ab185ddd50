//! Puts the overview together. Spend and what needs attention are loaded apart, because they can be slow.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, callout, format};
use only1mcp_proto::admin as pb;

use super::period::{Period, summarize, wait_for_summaries};
use super::{attention, charts, figures, first_steps, rankings};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::widgets::{ctl_command, deferred};

pub(super) async fn show(ctx: &Context) -> Outcome {
    match ctx.query.get(FRAGMENT_PARAM) {
        "attention" => return Ok(Reply::Fragment(Box::pin(attention::list(ctx)).await)),
        "spend" => return Ok(Reply::Fragment(figures::spend(ctx).await)),
        "rest" => return Box::pin(rest(ctx)).await,
        _ => {}
    }
    let period = Period::of(ctx);
    let summary = summarize(ctx, period.days).await?;
    let attention = Card::new("Needs attention")
        .flush(deferred("checks", &ctx.here_with(&[(FRAGMENT_PARAM, "attention")])));
    let page = Page::new("Overview");
    if is_unused(ctx, period, &summary).await? {
        return page
            .description("No calls in the last 30 days. Figures and charts appear here with the first one.")
            .add(html! { div.with-aside { (first_steps::card(ctx, "First steps", false).await?) (attention) } })
            .reply();
    }
    let (tools, people) = (rankings::tools(ctx, &summary), rankings::people(ctx, &summary).await);
    page.description(description(period, &summary))
        .action(period_switch(ctx, period))
        .add(caveats(ctx, &summary))
        .add(figures::headline(ctx, &summary))
        .add(html! { div.with-aside.overview-row { (charts::calls(ctx, &summary)) (attention) } })
        .add(html! { div.columns.overview-row { (tools) (people) } })
        .add(html! { div.columns.overview-row { (charts::latency(&summary)) (rankings::reasons(ctx, &summary)) } })
        .add(ctl_command(&["traffic", "--tenant", &ctx.tenant, "--days", &period.days.to_string()]))
        .reply()
}

/// Leads to the complete figures once the node has them. The script follows the link only once, so it cannot loop.
async fn rest(ctx: &Context) -> Outcome {
    if !wait_for_summaries(ctx, Period::of(ctx).days).await? {
        let text =
            "This node has stopped summarizing the audit trail. An operator sees why on the node's page.";
        return Ok(Reply::Fragment(callout(Tone::Danger, text)));
    }
    let (url, is_first) = (ctx.here_with(&[("complete", "1")]), ctx.query.get("complete").is_empty());
    Ok(Reply::Fragment(html! { p { a href=(url) data-follow[is_first] { "Show the complete figures" } } }))
}

/// Whether the tenant certainly had no traffic in the longest period.
async fn is_unused(
    ctx: &Context,
    period: Period,
    summary: &pb::SummarizeCallsResponse,
) -> Result<bool, ConsoleError> {
    let is_empty =
        |summary: &pb::SummarizeCallsResponse| summary.missing_hours == 0 && summary.active_principals == 0;
    Ok(is_empty(summary) && (period == Period::MONTH || is_empty(&summarize(ctx, Period::MONTH.days).await?)))
}

fn description(period: Period, summary: &pb::SummarizeCallsResponse) -> String {
    let from_ms = summary.period.unwrap_or_default().from_ms;
    let since = format::text(from_ms, "%b %-d, %H:%M %Z");
    match summary.previous {
        Some(_) => format!(
            "Traffic on all nodes since {since}, compared with the same span {} earlier.",
            period.label
        ),
        None => format!("Traffic on all nodes since {since}."),
    }
}

fn period_switch(ctx: &Context, current: Period) -> Markup {
    html! {
        nav.period-switch aria-label="Period" {
            @for period in Period::ALL {
                a href=(ctx.here_with(&[("period", period.key)])) aria-current=[(period == current).then_some("page")] { (period.label) }
            }
        }
    }
}

fn caveats(ctx: &Context, summary: &pb::SummarizeCallsResponse) -> Markup {
    html! {
        @if summary.missing_hours > 0 {
            (callout(Tone::Warning, html! {
                strong { "These figures are incomplete. " }
                "This node is still summarizing the audit trail, and has not reached "
                (format::quantity(summary.missing_hours.into(), "hour", "hours")) " of this period yet."
            }))
            (deferred("the rest", &ctx.here_with(&[(FRAGMENT_PARAM, "rest")])))
        }
        @if summary.lists_truncated {
            (callout(Tone::Info, "This period has more than 20,000 tools or callers, so the rankings lack some calls. The totals do not."))
        }
    }
}
