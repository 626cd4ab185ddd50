//! What the caller's calls cost, and the limits on them.

use futures_util::future::try_join3;
use maud::{Markup, Render as _, html};
use only1mcp_client::period::{CalendarUnit, TimeRange};
use only1mcp_dashboards::{Column, QueryResult, WidgetView, money_text};
use only1mcp_design::{Card, Empty, Stat, Table, Tone, callout, format, icons, stats};
use only1mcp_domain::model::{Permission, WidgetType};
use only1mcp_proto::admin as pb;
use only1mcp_proto::shares::Shares;
use only1mcp_text::visible;
use rust_decimal::Decimal;

use super::calls::DESCRIPTION;
use super::limits;
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::finance::money::{above_caveat, amount, total_text, with_caveat};
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::widgets::deferred;

const CHART_DAYS: usize = 30;
const TOOLS_MAX: u32 = 10;

pub(super) async fn show(ctx: &Context) -> Outcome {
    let may_see_costs = ctx.has(&Permission::CostViewOwn) || ctx.has(&Permission::CostView);
    if may_see_costs && ctx.is_fragment() {
        return Ok(Reply::Fragment(Box::pin(spend(ctx)).await?));
    }
    let spend = if may_see_costs {
        deferred("your spend", &ctx.here_with(&[(FRAGMENT_PARAM, "spend")]))
    } else {
        let text = html! {
            "You do not have permission to see what your calls cost. An administrator can add "
            code { "CostViewOwn" } " to one of your roles."
        };
        callout(Tone::Neutral, text)
    };
    let limits = limits::list(ctx).await?;
    let (page, card) = (Page::new("My spend").description(DESCRIPTION), limits::card(ctx, &limits));
    let page = if limits.is_empty() { page.add(spend).add(card) } else { page.add(card).add(spend) };
    page.reply()
}

async fn spend(ctx: &Context) -> Result<Markup, ConsoleError> {
    let period = |text: &str| {
        ctx.calendar.parse(text, ctx.now_ms).map_err(|error| ConsoleError::Invalid(error.to_string()))
    };
    let (today, month) = (period("today")?.from_ms, period("this-month")?);
    let (last_month, days) = (period("last-month")?, period(&format!("last-{CHART_DAYS}-days"))?);
    let (by_tool, by_day, previous) = try_join3(
        report(ctx, month, pb::CostDimension::Tool, TOOLS_MAX),
        report(ctx, days, pb::CostDimension::Day, 0),
        report(ctx, last_month, pb::CostDimension::Unspecified, 0),
    )
    .await?;
    let stat = |label: &str, group: Option<&pb::CostGroup>| {
        let (total, calls) = group.map_or((total_text("0", 0), 0), |group| (cost(group), group.records));
        let shares = group.map(|group| group.shares.as_slice()).unwrap_or_default();
        Stat::new(label, total)
            .note(Tone::Neutral, with_caveat(&format::quantity(calls, "call", "calls"), shares))
    };
    let figures = stats([
        stat("Today", day(&by_day, today)),
        stat("This month", by_tool.total.as_ref()),
        stat("Last month", previous.total.as_ref()),
    ]);
    Ok(
        html! { (figures) p.muted { "This month: " (ctx.calendar.describe(month)) } (chart(ctx, &by_day, days.from_ms)) (tools(&by_tool)) },
    )
}

async fn report(
    ctx: &Context,
    TimeRange { from_ms, to_ms }: TimeRange,
    by: pb::CostDimension,
    groups_max: u32,
) -> Result<pb::ReportCostsResponse, ConsoleError> {
    let tenant = ctx.tenant.clone();
    let request = pb::ReportCostsRequest {
        tenant,
        from_ms,
        to_ms,
        by: by.into(),
        groups_max,
        own: true,
        zone: ctx.calendar.zone_name().to_owned(),
        ..Default::default()
    };
    Ok(ctx.admin.call(request).await?)
}

fn cost(group: &pb::CostGroup) -> String {
    total_text(&group.cost, group.unpriced_calls)
}

/// Gives all amounts of a column the same number of decimals.
fn in_cents(usd: &str) -> String {
    let exact: Decimal = usd.parse().unwrap_or_default();
    match exact.round_dp(2) {
        cents if cents.is_zero() && exact > Decimal::ZERO => "<$0.01".to_owned(),
        cents => money_text(&cents.to_string()),
    }
}

fn day(by_day: &pb::ReportCostsResponse, start_ms: u64) -> Option<&pb::CostGroup> {
    by_day.groups.iter().find(|group| group.key.parse() == Ok(start_ms))
}

fn chart(ctx: &Context, by_day: &pb::ReportCostsResponse, first_day: u64) -> Markup {
    if by_day.groups.is_empty() {
        return Markup::default();
    }
    let column = |name: &str, kind: &str| Column { name: name.to_owned(), r#type: kind.to_owned() };
    let mut result = QueryResult::new(vec![column("day", "date"), column("cost", "numeric")]);
    let next = |ms: &u64| ctx.calendar.containing(CalendarUnit::Day, *ms).map(|day| day.to_ms);
    for start in std::iter::successors(Some(first_day), next).take(CHART_DAYS) {
        let known = |group: &pb::CostGroup| (!Shares(&group.shares).is_unknown()).then(|| group.cost.clone());
        let cost = day(by_day, start).map_or(Some("0".to_owned()), known);
        result.push(vec![Some(ctx.calendar.format(start, "%F")), cost]);
    }
    let title = format!("Daily spend in the last {CHART_DAYS} days");
    let widget =
        WidgetView { id: "spend".to_owned(), title, kind: WidgetType::LineChart, result: Ok(result) };
    html! { div.dashboard { div.widgets { (widget.markup()) } } }
}

fn tools(by_tool: &pb::ReportCostsResponse) -> Markup {
    let none =
        Empty::new(icons::LuWallet, "No spend this month", "The costs of your calls appear here, by tool.");
    let mut table = Table::new("Spend by tool").column("Tool").number("Calls").number("Cost").empty(none);
    let named = by_tool.groups.iter().map(|group| (html! { code { (visible(&group.key)) } }, group));
    let rest = by_tool
        .rest
        .iter()
        .map(|group| (html! { (format::quantity(by_tool.rest_groups, "other tool", "other tools")) }, group));
    for (name, group) in named.chain(rest) {
        table.push([
            name,
            html! { (format::count(group.records)) },
            above_caveat(&amount(&group.cost, group.unpriced_calls, &in_cents(&group.cost)), &group.shares),
        ]);
    }
    Card::new("This month by tool").flush(table).render()
}
