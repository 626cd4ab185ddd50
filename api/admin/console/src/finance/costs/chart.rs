//! The costs of a period over time. Each column leads to the report of its day or month.

use std::collections::BTreeMap;

use maud::{Markup, Render as _};
use only1mcp_client::period::{CalendarUnit, TimeRange};
use only1mcp_dashboards::{CostColumn, cost_columns};
use only1mcp_design::Card;
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;
use pb::CostDimension as By;

use super::breakdown::GROUPS_MAX;
use super::dimension::Dimension;
use super::scope::Scope;
use crate::context::Context;
use crate::finance::money::total_text;

/// A longer period is shown by month.
const DAYS_MAX: u64 = 100;
/// The chart of a longer period spans only the time that has costs.
const EMPTY_DAYS_MAX: u64 = 366;

pub(super) fn unit(scope: &Scope) -> Dimension {
    let TimeRange { from_ms, to_ms } = scope.period.range;
    Dimension::from(if to_ms - from_ms > DAYS_MAX * DAY_MS { By::Month } else { By::Day })
}

/// Returns the day or month that contains a time.
pub(super) fn slot(ctx: &Context, unit: &Dimension, ms: u64) -> Option<TimeRange> {
    ctx.calendar.containing(if unit.by == By::Day { CalendarUnit::Day } else { CalendarUnit::Month }, ms)
}

/// Returns nothing for a period of one day or month.
pub(super) fn card(
    ctx: &Context,
    scope: &Scope,
    unit: &Dimension,
    report: &pb::ReportCostsResponse,
) -> Markup {
    let groups: BTreeMap<u64, &pb::CostGroup> =
        report.groups.iter().filter_map(|group| Some((group.key.parse().ok()?, group))).collect();
    let TimeRange { mut from_ms, mut to_ms } = scope.period.range;
    if to_ms - from_ms > EMPTY_DAYS_MAX * DAY_MS {
        from_ms = groups.keys().next().copied().unwrap_or(from_ms);
        to_ms = groups.keys().next_back().map_or(to_ms, |last| last + 1);
    }
    let slots = std::iter::successors(slot(ctx, unit, from_ms), |before| slot(ctx, unit, before.to_ms));
    let by = Dimension::parse(ctx.query.get("by")).filter(|by| !by.is_calendar());
    let column = |slot: TimeRange| {
        let group = groups.get(&slot.from_ms);
        CostColumn {
            label: ctx.calendar.format(slot.from_ms, if unit.by == By::Day { "%b %-d" } else { "%b %Y" }),
            usd: group.map(|group| group.cost.clone()).unwrap_or_default(),
            text: group.map(|group| total_text(&group.cost, group.unpriced_calls)).unwrap_or_default(),
            url: group.map(|_| scope.during(scope.period.within(slot)).report_url(ctx, by.clone())),
        }
    };
    let columns: Vec<CostColumn> =
        slots.take_while(|slot| slot.from_ms < to_ms).take(GROUPS_MAX as usize).map(column).collect();
    if columns.len() < 2 {
        return Markup::default();
    }
    let title = if unit.by == By::Day { "Daily cost" } else { "Monthly cost" };
    Card::new(title).body(cost_columns(title, &columns)).render()
}
