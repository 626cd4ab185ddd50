//! The list of budgets. Of a budget with several accounts, it shows the one that runs out first.

use futures_util::future::try_join;
use maud::{Markup, html};
use only1mcp_design::{Empty, Table, format, icon, icons};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::Dimension;

use super::cells::{self, amount_text};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::names::Names;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::widgets::{PAGE_PARAM, panel};

async fn list(ctx: &Context) -> Result<pb::ListBudgetsResponse, ConsoleError> {
    let (tenant, page_token) = (ctx.tenant.clone(), ctx.query.get(PAGE_PARAM).to_owned());
    let request = pb::ListBudgetsRequest { consistency: None, tenant, page_size: WINDOW_ROWS, page_token };
    Ok(ctx.admin.call_once(request).await?)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let first = pb::ForecastBudgetsRequest { first_per_budget: true, ..Default::default() };
    let (listed, forecasts) = Box::pin(try_join(list(ctx), cells::forecasts(ctx, first))).await?;
    let budgets = listed.records.iter().filter_map(|record| record.budget.as_ref());
    let rows: Vec<_> =
        budgets.map(|budget| (budget, forecasts.iter().find(|one| one.budget == budget.id))).collect();
    let people = rows.iter().flat_map(|(budget, forecast)| {
        let subject =
            forecast.filter(|_| budget.per() == Dimension::Principal).map(|one| one.subject.clone());
        subject.into_iter().chain(budget.scope.as_ref().and_then(|scope| scope.principal.clone()))
    });
    let people = people.collect();
    let names = Names::load(ctx, people).await;
    let text = "A budget limits the cost, tokens or calls of a period. It can refuse calls, or only report.";
    let mut table = Table::new("Budgets")
        .column("Budget")
        .number("Limit")
        .number("Used")
        .column("Share used")
        .number("Forecast")
        .column("Runs out")
        .column("At the limit")
        .empty(Empty::new(icons::LuWallet, "No budgets yet", text).action(new_button(ctx, "")));
    for (budget, forecast) in &rows {
        table.push(row(ctx, budget, *forecast, &names));
    }
    Page::new("Budgets")
        .description(
            "How much of each budget is used in its current period, and when it is expected to run out.",
        )
        .action(html! { @if !rows.is_empty() { (new_button(ctx, "primary")) } })
        .add(panel(ctx.list(table).nouns("budget", "budgets").next(&listed.next_page_token)))
        .reply()
}

fn new_button(ctx: &Context, class: &str) -> Markup {
    let url = ctx.link(super::add::PATH, &[]).filter(|_| ctx.may(&pb::budgets_methods::PUT_BUDGET));
    html! { @if let Some(url) = url { a class={ "button " (class) } href=(url) { (icon(icons::LuPlus)) "Add budget" } } }
}

fn row(
    ctx: &Context,
    budget: &pb::Budget,
    forecast: Option<&pb::BudgetForecast>,
    names: &Names,
) -> [Markup; 7] {
    let url = ctx.url(&format!("budgets/{}", segment(&budget.id)));
    let name = html! {
        a href=(url) { bdi { (cells::name(budget)) } }
        span.subtext {
            (cells::scope_text(budget, names)) " · " (cells::start_text(budget))
            @if !budget.description.is_empty() { " · ID: " (budget.id) }
        }
    };
    let limit = html! { (amount_text(budget, &budget.amount)) span.subtext { (cells::period_text(budget)) } };
    let Some(forecast) = forecast else {
        let reason = if cells::has_forecast(budget) { "Not used yet" } else { "Too short to forecast" };
        let (none, reason) = (Markup::default, html! { span.muted { (reason) } });
        return [name, limit, none(), none(), none(), reason, cells::enforcement(budget)];
    };
    let used = html! {
        a.figure href=(url) { (amount_text(budget, &forecast.posted)) }
        @if budget.per.is_some() {
            span.subtext {
                bdi { (cells::subject_text(budget, &forecast.subject, names)) }
                @if forecast.other_accounts > 0 { ", first of " (format::count(forecast.other_accounts + 1)) }
            }
        }
    };
    [
        name,
        limit,
        used,
        cells::use_meter(&forecast.posted, &forecast.amount),
        cells::projection_cell(budget, forecast),
        cells::runs_out_cell(forecast, ctx.now_ms),
        cells::enforcement(budget),
    ]
}
