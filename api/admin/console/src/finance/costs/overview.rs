//! The report of a period: its totals, a chart, and a breakdown by one dimension.

use futures_util::future::try_join3;
use maud::{Markup, html};
use only1mcp_dashboards::money_text;
use only1mcp_design::{Empty, Field, Stat, Tone, format, icons, stats};
use only1mcp_domain::cost::CostBasis;
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use only1mcp_proto::shares::Shares;
use pb::CostDimension as By;

use super::breakdown::{self, GROUPS_MAX, change_text};
use super::chart;
use super::controls::{controls, invalid_period, omissions, page};
use super::dimension::{Dimension, NAMED};
use super::period::{Period, month_of};
use super::scope::{Scope, report};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::finance::money::{pico, total_text};
use crate::reply::{Outcome, Reply};
use crate::widgets::{deferred, panel};

/// The groups of a breakdown, until the viewer asks for all.
const GROUPS_SHOWN: u32 = 25;

/// Returns the dimension that the request names. The form sends a tag's key in a parameter of its own.
fn chosen_dimension(ctx: &Context) -> Option<Dimension> {
    match ctx.query.get("by") {
        "tag" => Dimension::parse(&format!("tag:{}", ctx.query.get("tag"))),
        name => Dimension::parse(name),
    }
}

pub(super) fn dimension(ctx: &Context, scope: &Scope) -> Dimension {
    let has_tool = scope.first_open(&[By::Tool]).is_none();
    let usual: &[By] = if has_tool { &[By::Principal] } else { &[By::Upstream, By::Tool] };
    chosen_dimension(ctx).or_else(|| scope.first_open(usual)).unwrap_or(By::Day.into())
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let scope = match Period::of_request(ctx) {
        Ok(period) => Scope::filtered_as(ctx, period),
        Err(error) => return invalid_period(ctx, &error),
    };
    let by = dimension(ctx, &scope);
    if ctx.is_fragment() {
        return Ok(Reply::Fragment(Box::pin(content(ctx, &scope, &by)).await?));
    }
    // A filter needs the totals of every combination of values, which take longer to read.
    let content = match scope.filter.is_empty() {
        true => Box::pin(content(ctx, &scope, &by)).await?,
        false => deferred("costs", &ctx.here_with(&[(FRAGMENT_PARAM, "report")])),
    };
    let controls = controls(ctx, &scope, dimension_fields(ctx, &by)).await;
    page(ctx, Some(&scope)).add(controls).add(content).reply()
}

fn dimension_fields(ctx: &Context, by: &Dimension) -> Markup {
    let is_tag = by.by == By::Tag || ctx.query.get("by") == "tag";
    let options = NAMED.iter().map(|(_, name, label)| (*name, *label)).chain([("tag", "Tag…")]);
    let key = if by.by == By::Tag { by.tag.as_str() } else { ctx.query.get("tag") };
    let error = if key.is_empty() || by.by == By::Tag { "" } else { "This is not the key of a tag." };
    let chosen = if is_tag { "tag".to_owned() } else { by.name() };
    html! {
        (Field::select("by", "Group by", options).value(&chosen))
        @if is_tag { (Field::text("tag", "Tag key").value(key).placeholder("ticket").error(error)) }
    }
}

async fn content(ctx: &Context, scope: &Scope, by: &Dimension) -> Result<Markup, ConsoleError> {
    let previous = scope.period.previous(ctx.now_ms);
    let groups_max = if ctx.query.get("all").is_empty() { GROUPS_SHOWN } else { GROUPS_MAX };
    // A report by time cannot be compared, so the chart's report is then the breakdown too.
    let (grouping, unit) = match by.is_calendar() {
        true => (Dimension::from(By::Unspecified), by.clone()),
        false => (by.clone(), chart::unit(scope)),
    };
    let compare_with = previous
        .as_ref()
        .map(|other| pb::CostPeriod { from_ms: other.range.from_ms, to_ms: other.range.to_ms });
    let (grouped, over_time, forecast) = try_join3(
        report(ctx, pb::ReportCostsRequest { compare_with, ..scope.request(ctx, &grouping, groups_max) }),
        report(ctx, scope.request(ctx, &unit, GROUPS_MAX)),
        forecast(ctx, scope),
    )
    .await?;
    let total = grouped.total.clone().unwrap_or_default();
    let details = match total.records {
        0 => html! { (panel(no_costs(ctx, scope))) },
        _ => html! {
            (chart::card(ctx, scope, &unit, &over_time))
            (breakdown::card(ctx, scope, by, if by.is_calendar() { &over_time } else { &grouped }).await)
        },
    };
    let is_comparable = grouped.expired_before_ms == 0;
    let figures = figures(ctx, scope, &total, previous.filter(|_| is_comparable), forecast);
    Ok(html! { (stats(figures)) (details) (omissions(&over_time)) })
}

/// Returns the forecast, if the scope is the current month.
async fn forecast(ctx: &Context, scope: &Scope) -> Result<Option<Stat>, ConsoleError> {
    if month_of(ctx, ctx.now_ms) != Some(scope.period.range) || !scope.budget.is_empty() {
        return Ok(None);
    }
    let request = pb::ForecastCostsRequest {
        tenant: ctx.tenant.clone(),
        filter: scope.conditions(),
        zone: ctx.calendar.zone_name().to_owned(),
        ..Default::default()
    };
    let forecast = ctx.admin.call(request).await?;
    let (value, mut note) = match forecast.projection {
        Some(pb::Projection { expected, low, high }) => {
            (money_text(&expected), format!("Between {} and {}", money_text(&low), money_text(&high)))
        }
        None => ("–".to_owned(), "Needs a few days of costs".to_owned()),
    };
    if Shares(&forecast.shares).calls(CostBasis::Unpriced) > 0 {
        note += " · Without unpriced usage";
    }
    Ok(Some(Stat::new("Month-end forecast", value).note(Tone::Neutral, note)))
}

fn figures(
    ctx: &Context,
    scope: &Scope,
    total: &pb::CostGroup,
    previous: Option<Period>,
    forecast: Option<Stat>,
) -> Vec<Stat> {
    let note = format!("{} · {}", scope.period.label(), format::quantity(total.records, "record", "records"));
    let cost =
        Stat::new("Total cost", total_text(&total.cost, total.unpriced_calls)).note(Tone::Neutral, note);
    let mut figures = vec![cost.link(Some(scope.records_url(ctx)))];
    if let Some(previous) = previous {
        let change = change_text(total).unwrap_or_else(|| "–".to_owned());
        let note = format!(
            "From {} in {}",
            Shares(&total.previous_shares).mark(&money_text(&total.previous_cost)),
            previous.short_label()
        );
        let url = scope.during(previous).report_url(ctx, chosen_dimension(ctx));
        figures.push(Stat::new("Change", change).note(Tone::Neutral, note).link(Some(url)));
    }
    figures.extend(forecast);
    figures.extend(share_figures(ctx, scope, Shares(&total.shares)));
    if total.unpriced_calls > 0 {
        let calls = Stat::new("Unpriced calls", format::count(total.unpriced_calls));
        figures.push(
            calls
                .note(Tone::Warning, "Their true cost is not in the total")
                .link(Some(scope.unpriced_url(ctx))),
        );
    }
    if pico(&total.corrected) != PicoUsd::ZERO {
        let corrections = Stat::new("Corrections", money_text(&total.corrected))
            .note(Tone::Neutral, "Included in the total");
        figures.push(corrections.link(Some(scope.with(By::Kind, "correction").records_url(ctx))));
    }
    figures
}

/// Returns the priced shares of a total, unless all of it is reported.
fn share_figures(ctx: &Context, scope: &Scope, shares: Shares<'_>) -> Vec<Stat> {
    let bases = [
        (CostBasis::Reported, "Reported", Tone::Neutral),
        (CostBasis::Estimated, "Estimated", Tone::Neutral),
        (CostBasis::Hold, "Charged at hold", Tone::Warning),
    ];
    let shown =
        bases.into_iter().filter(|(basis, ..)| !shares.is_all_reported() && shares.cost(*basis) != "0");
    let figures = shown.map(|(basis, label, tone)| {
        Stat::new(label, money_text(shares.cost(basis)))
            .note(tone, format::quantity(shares.calls(basis), "call", "calls"))
            .link(Some(scope.with(By::Basis, basis.code()).records_url(ctx)))
    });
    figures.collect()
}

pub(super) fn no_costs(ctx: &Context, scope: &Scope) -> Empty {
    if !scope.filter_params().is_empty() {
        return Empty::new(icons::LuSearchX, "No costs match", "Remove a filter, or choose another period.");
    }
    let text = "Costs appear when somebody calls a tool or model that has a price.";
    let prices = ctx.link_button("prices", "", "View prices");
    Empty::new(icons::LuCoins, "No costs in this period", text).action(prices)
}
