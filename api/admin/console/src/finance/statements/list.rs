//! The list of months, the newest first.

use maud::html;
use only1mcp_chargeback::Month;
use only1mcp_dashboards::money_text;
use only1mcp_design::{Table, Tone, badge, format, sort_value};
use only1mcp_proto::admin::{CostDimension, CostGroup};

use super::ledger::{Ledger, currency_text, is_complete};
use crate::context::Context;
use crate::finance::costs::{Period, Scope};
use crate::finance::money::{above_caveat, amount};
use crate::page::Page;
use crate::reply::Outcome;
use crate::widgets::panel;

pub(super) async fn show(ctx: &Context) -> Outcome {
    let ledger = Box::pin(Ledger::load(ctx)).await?;
    let open = ledger.open_months(ctx).await?;
    let recent = Box::pin(ledger.closed_costs(ctx)).await;
    let name = |month: Month| ctx.anchor(&format!("statements/{month}"), month.name());
    let cost = |from_ms: u64, to_ms: u64, usd: &str, unpriced_calls: u64| {
        let url = Scope::new(Period::between(&ctx.calendar, from_ms, to_ms))
            .report_url(ctx, Some(CostDimension::CostCenter.into()));
        html! { a.figure href=(url) { (amount(usd, unpriced_calls, &money_text(usd))) } }
    };
    let mut table = Table::new("Months")
        .column("Month")
        .column("Status")
        .number("Statements")
        .number("Cost")
        .number("Charged")
        .actions();
    for open in open.iter().rev() {
        let has_ended = open.range.to_ms <= ctx.now_ms;
        table.push([
            sort_value(open.range.from_ms, name(open.month)),
            if has_ended {
                badge(Tone::Warning, "Ended, not closed")
            } else {
                badge(Tone::Info, "Current month")
            },
            html! { span.muted { "–" } },
            above_caveat(
                &cost(open.range.from_ms, open.range.to_ms, &open.costs.cost, open.costs.unpriced_calls),
                &open.costs.shares,
            ),
            html! { span.muted { "–" } },
            ctx.link_button(&format!("statements/{}", open.month), "small", "Preview"),
        ]);
    }
    for closed in ledger.closed.iter().rev() {
        let Ok(month) = Month::parse(&closed.id) else { continue };
        // The record of a closed month has no shares. Those of the report apply if it has the same total.
        let is_same = |group: &&CostGroup| {
            group.key == closed.starts_at_ms.to_string() && group.cost == closed.cost_usd
        };
        let costs = recent.iter().find(is_same).cloned().unwrap_or_default();
        table.push([
sort_value(closed.starts_at_ms, name(month)),
            match is_complete(closed) {
                true => html! { (badge(Tone::Success, "Closed")) " " span.muted { (format::date(closed.closed_at_ms)) } },
                false => badge(Tone::Danger, "Closing is unfinished"),
            },
            html! { (format::count(closed.statements)) },
            above_caveat(&cost(closed.starts_at_ms, closed.ends_at_ms, &closed.cost_usd, costs.unpriced_calls), &costs.shares),
            html! { (currency_text(&closed.currency, &closed.total)) },
            ctx.link_button(&format!("statements/{month}"), "small", "View"),
        ]);
    }
    let description = format!(
        "Closing a month issues a chargeback statement for each cost center. Months are in {}.",
        ledger.zone()
    );
    Page::new("Statements")
        .description(description)
        .action(ctx.advanced("statement_policy", ""))
        .add(panel(ctx.list(table).nouns("month", "months")))
        .reply()
}
