//! The table of a report's groups. A name leads to the next breakdown, and a figure to its records.

use maud::{Markup, html};
use only1mcp_client::comparison;
use only1mcp_dashboards::MoneyColumn;
use only1mcp_design::{Card, Table, format, icon, icons, sort_value};
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use only1mcp_proto::shares::Shares;
use pb::CostDimension as By;

use super::chart::slot;
use super::dimension::Dimension;
use super::scope::Scope;
use crate::context::Context;
use crate::finance::money::{above_caveat, amount, is_unknown, pico, share};
use crate::names::Names;

/// The most groups that a report returns.
pub(super) const GROUPS_MAX: u32 = 1_000;
const SHARE_SCALE: u32 = 1_000_000;

/// Returns the change since the previous period, as `+12.5%`.
pub(super) fn change_text(group: &pb::CostGroup) -> Option<String> {
    if group.previous_cost.is_empty()
        || Shares(&group.previous_shares).is_unknown()
        || is_unknown(&group.cost, group.unpriced_calls)
    {
        return None;
    }
    let (previous, cost) = (pico(&group.previous_cost), pico(&group.cost));
    match comparison::percent(previous, cost).map(format::count) {
        Some(percent) if percent.starts_with('-') => Some(format!("{percent}%")),
        Some(percent) => Some(format!("+{percent}%")),
        None => (previous == PicoUsd::ZERO && cost > previous).then(|| "New".to_owned()),
    }
}

pub(super) async fn names(ctx: &Context, by: &Dimension, report: &pb::ReportCostsResponse) -> Names {
    let people = report.groups.iter().filter_map(|group| by.person(&group.key));
    Names::load(ctx, people.map(str::to_owned).collect()).await
}

/// Returns the scope of one group, and the URL of its breakdown. After the last dimension come the records.
fn open(ctx: &Context, scope: &Scope, by: &Dimension, key: &str) -> (Scope, String) {
    if let Some(slot) = key.parse().ok().filter(|_| by.is_calendar()).and_then(|ms| slot(ctx, by, ms)) {
        let part = scope.during(scope.period.within(slot));
        let url = part.report_url(ctx, None);
        return (part, url);
    }
    let part = scope.with(by.clone(), key);
    let url = match part.first_open(by.finer()) {
        Some(next) => part.report_url(ctx, Some(next)),
        None => part.records_url(ctx),
    };
    (part, url)
}

pub(super) async fn card(
    ctx: &Context,
    scope: &Scope,
    by: &Dimension,
    report: &pb::ReportCostsResponse,
) -> Card {
    let names = names(ctx, by, report).await;
    let total = report.total.clone().unwrap_or_default();
    let is_compared = !total.previous_cost.is_empty() && report.expired_before_ms == 0;
    let money = MoneyColumn::of(report.groups.iter().chain([&total]).map(|group| group.cost.as_str()));
    let table = Table::new("Breakdown").column(&by.label()).column("Share").number("Records");
    let mut table = if is_compared { table.number("Change") } else { table }.number("Cost");
    // The rest has no scope, because no filter selects it.
    let mut push = |name: Markup, group: &pb::CostGroup, part: Option<&Scope>| {
        let link = |url: Option<String>, content: Markup| {
            html! { @if let Some(url) = url { a.figure href=(url) { (content) } } @else { (content) } }
        };
        let records = part.map(|part| part.records_url(ctx));
        let count = html! {
            (link(records.clone(), html! { (format::count(group.records)) }))
            @if group.unpriced_calls > 0 {
                @let text = html! { (format::count(group.unpriced_calls)) " unpriced" };
                span.subtext.toned.warning { (link(part.map(|part| part.unpriced_url(ctx)), text)) }
            }
        };
        let change =
            is_compared.then(|| html! { span.muted { (change_text(group).as_deref().unwrap_or("–")) } });
        let cost = link(records, amount(&group.cost, group.unpriced_calls, &money.text(&group.cost)));
        let cost = above_caveat(&cost, &group.shares);
        let name = if by.is_calendar() { sort_value(&group.key, name) } else { name };
        table.push([name, share_bar(group, &total), count].into_iter().chain(change).chain([cost]));
    };
    // A comparison also returns the groups that only the previous period has.
    for group in report.groups.iter().filter(|group| group.records > 0) {
        // No filter selects an id such as `[erased]`.
        if by.by == By::Session && group.key.ends_with(']') {
            push(html! { bdi { (by.value_text(ctx, &group.key, &names)) } }, group, None);
            continue;
        }
        let (part, url) = open(ctx, scope, by, &group.key);
        let id = matches!(by.by, By::Principal | By::Group).then_some(&group.key);
        let name = report.group_names.get(&group.key).unwrap_or(&group.key);
        push(
            html! { a href=(url) title=[id] { bdi { (by.value_text(ctx, name, &names)) } } },
            group,
            Some(&part),
        );
    }
    if let Some(rest) = report.rest.as_ref().filter(|rest| rest.records > 0) {
        let name = html! {
            @if report.groups.len() < GROUPS_MAX as usize {
                a href=(ctx.here_with(&[("all", "true")])) { "All others" }
            } @else {
                "All others" span.subtext { "Narrow the report with a filter to list them." }
            }
        };
        push(name, rest, None);
    }
    let note = if report.rest_groups > 0 { "All others are sorted as one row" } else { "" };
    let url = scope.url(ctx, "costs/breakdown.csv", &[("by", &by.name())]);
    let card = Card::new(&format!("By {}", by.noun()));
    let overlap = "A call counts for each group that its caller had, and once in the total.";
    let card = if by.by == By::Group { card.note(overlap) } else { card };
    card.action(html! { a.button.small href=(url) { (icon(icons::LuDownload)) "Download CSV" } })
        .flush(html! { div.cost-breakdown { (ctx.list(table).unpaged().note(note)) } })
}

fn share_bar(group: &pb::CostGroup, total: &pb::CostGroup) -> Markup {
    let share = share(&group.cost, &total.cost, SHARE_SCALE);
    html! {
        @if let Some(share) = share.filter(|_| !is_unknown(&group.cost, group.unpriced_calls)) {
            span.meter.info {
                progress max=(SHARE_SCALE) value=(share) aria-label="Share of the total" {}
                span { (format::percent(share, SHARE_SCALE.into())) }
            }
        }
    }
}
