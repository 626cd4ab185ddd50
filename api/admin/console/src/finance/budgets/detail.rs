//! One budget with its accounts: one for each period, and for each person, tool or so on that it counts separately.

use futures_util::future::try_join;
use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Field, Stat, Table, Tone, format, icons, sort_value, stats};
use only1mcp_domain::ledger::principal_of;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::{Dimension, Measure};
use only1mcp_text::period::ReportingCalendar;
use pb::CostDimension as By;

use super::cells::{self, amount_text};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::costs::{Period, Scope};
use crate::finance::money::share;
use crate::list::WINDOW_ROWS;
use crate::names::Names;
use crate::page::Page;
use crate::reply::Outcome;
use crate::task::{self, Task};
use crate::widgets::PAGE_PARAM;

/// Returns the budget with its revision.
async fn budget(ctx: &Context) -> Result<(pb::Budget, u64), ConsoleError> {
    let (tenant, budget) = (ctx.tenant.clone(), ctx.params.raw("id").to_owned());
    let found = ctx.admin.call_once(pb::GetBudgetRequest { consistency: None, tenant, budget }).await?;
    found.record.and_then(|record| Some((record.budget?, record.revision))).ok_or(ConsoleError::NotFound)
}

/// Changes the amount, and whether the budget refuses calls.
pub(super) async fn change(ctx: &Context) -> Outcome {
    let amount = task::amount(ctx.form.get("amount")).map_err(ConsoleError::Invalid)?.normalize().to_string();
    let ((budget, revision), soft) = (budget(ctx).await?, ctx.form.get("hard").is_empty());
    let mut task = Task::new(ctx, "Change the budget?");
    task.put(pb::record::Kind::Budget(pb::Budget { amount, soft, ..budget }), revision);
    task.save(&[]).await?.or_page(ctx, &ctx.path, "The budget was changed.")
}

async fn accounts(ctx: &Context) -> Result<pb::ListAccountsResponse, ConsoleError> {
    let request = pb::ListAccountsRequest {
        tenant: ctx.tenant.clone(),
        limit: format!("budget/{}", ctx.params.raw("id")),
        subject: ctx.query.get("subject").to_owned(),
        include_closed: !ctx.query.get("past").is_empty(),
        page_size: WINDOW_ROWS,
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        ..Default::default()
    };
    Ok(ctx.admin.call_once(request).await?)
}

fn subject(account: &pb::Account) -> &str {
    account.name.as_ref().map_or("", |name| name.subject.as_str())
}

fn start_ms(account: &pb::Account) -> u64 {
    account.name.as_ref().map_or(0, |name| name.period_start_ms)
}

fn is_current(account: &pb::Account, forecast: &pb::BudgetForecast) -> bool {
    forecast.subject == subject(account) && forecast.period_end_ms == account.period_end_ms
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let ((budget, _), listed) = Box::pin(try_join(budget(ctx), accounts(ctx))).await?;
    let subjects: Vec<String> = listed.accounts.iter().map(|account| subject(account).to_owned()).collect();
    let mut people: Vec<String> = budget.scope.iter().filter_map(|scope| scope.principal.clone()).collect();
    if budget.per() == Dimension::Principal {
        people.extend(subjects.iter().cloned());
    }
    let names = Names::load(ctx, people.into_iter().collect()).await;
    let request = pb::ForecastBudgetsRequest { budget: budget.id.clone(), subjects, ..Default::default() };
    let forecasts =
        if cells::has_forecast(&budget) { cells::forecasts(ctx, request).await? } else { Vec::new() };
    let fields = html! {
        (Field::text("amount", "Amount").value(&budget.amount).required())
        (Field::checkbox("hard", "Refuse calls when it is used up", !budget.soft))
    };
    let edit = html! {
        @if budget.per.is_some() { (ctx.advanced("budget_override", "")) }
        (ctx.advanced("budget", &budget.id))
        (ctx.confirm(&ctx.path, "primary", "Change budget", "Change the budget", fields))
    };
    let zone = Some(budget.zone.as_str()).filter(|zone| !["", "UTC"].contains(zone));
    let description = html! {
        (cells::scope_text(&budget, &names)) " · " (amount_text(&budget, &budget.amount)) " " (cells::period_text(&budget))
        @if let Some(zone) = zone { ", by the calendar of " (zone) }
        " · " (cells::start_text(&budget))
        @if !budget.description.is_empty() { " · ID: " (budget.id) }
    };
    let name = cells::name(&budget);
    let mut page = Page::new(&name)
        .parent("Budgets", ctx.url("budgets"))
        .badge(cells::enforcement(&budget))
        .description(description)
        .action(html! { @if ctx.may(&pb::budgets_methods::PUT_BUDGET) { (edit) } });
    if let Some(forecast) = forecasts.first().filter(|_| budget.per.is_none()) {
        let current = listed.accounts.iter().find(|account| is_current(account, forecast));
        page = page.add(figures(ctx, &budget, forecast, current));
    }
    let filters = ctx.filters(html! {
        @if let Some(label) = cells::subject_label(&budget) {
            (Field::input("search", "subject", label).value(ctx.query.get("subject")).placeholder("Exact id"))
        }
        (Field::checkbox("past", "Include past periods", !ctx.query.get("past").is_empty()))
    });
    let table = table(ctx, &budget, &listed.accounts, &forecasts, &names);
    page.add(filters)
        .add(
            Card::new("Accounts")
                .flush(ctx.list(table).nouns("account", "accounts").next(&listed.next_page_token)),
        )
        .reply()
}

/// Returns the URL of the costs that were posted on an account. Cost reports do not cover limits on tokens or calls.
fn costs_url(ctx: &Context, budget: &pb::Budget, account: &pb::Account) -> Option<String> {
    let scope =
        Scope::new(Period::since(ctx, start_ms(account), account.period_end_ms)).on_budget(&budget.id);
    let of = |by: By| scope.with(by, subject(account)).report_url(ctx, None);
    Some(match budget.per() {
        _ if budget.measure() != Measure::Cost => return None,
        // Cost reports have no groups or keys.
        Dimension::Group | Dimension::Key => return None,
        Dimension::Unspecified => scope.report_url(ctx, None),
        Dimension::Principal => {
            scope.with(By::Principal, principal_of(subject(account))).report_url(ctx, None)
        }
        Dimension::Project => of(By::Project),
        // Cost records do not have the pseudonym of a URI.
        Dimension::Tool if subject(account).contains("__#") => scope.report_url(ctx, Some(By::Tool.into())),
        Dimension::Tool => of(By::Tool),
        Dimension::Upstream => of(By::Upstream),
        Dimension::CostCenter => of(By::CostCenter),
        Dimension::Team => of(By::Team),
        // An account names a model without its provider, and a report with it.
        Dimension::Model => scope.report_url(ctx, Some(By::Model.into())),
    })
}

fn figures(
    ctx: &Context,
    budget: &pb::Budget,
    forecast: &pb::BudgetForecast,
    account: Option<&pb::Account>,
) -> Markup {
    let percent = share(&forecast.posted, &forecast.amount, 100).unwrap_or_default();
    let used = Stat::new("Used", amount_text(budget, &forecast.posted))
        .note(Tone::Neutral, format!("{percent}% of {}", amount_text(budget, &forecast.amount)))
        .link(account.and_then(|account| costs_url(ctx, budget, account)));
    let (expected, range) = cells::projection(budget, forecast);
    let (tone, date, note) = cells::runs_out(forecast, ctx.now_ms);
    let renewal = forecast.period_end_ms.map(|end_ms| {
        let left = format!(
            "In {}, at {}",
            format::duration(end_ms.saturating_sub(ctx.now_ms)),
            format::text(end_ms, "%H:%M %Z")
        );
        Stat::new("Starts again", format::text(end_ms, "%b %-d, %Y")).note(Tone::Neutral, left)
    });
    let figures = [
        used,
        Stat::new("Forecast for the period", expected).note(Tone::Neutral, range),
        Stat::new("Runs out", date).note(tone, note),
    ];
    stats(figures.into_iter().chain(renewal))
}

fn table(
    ctx: &Context,
    budget: &pb::Budget,
    accounts: &[pb::Account],
    forecasts: &[pb::BudgetForecast],
    names: &Names,
) -> Table {
    let calendar = ReportingCalendar::new(&budget.zone, 0).unwrap_or(ReportingCalendar::UTC);
    let label = cells::subject_label(budget);
    let text = "The first call that the budget counts in a period opens an account.";
    let mut table = label
        .into_iter()
        .fold(Table::new("Accounts"), Table::column)
        .column(&format!("Period ({})", calendar.zone_name()))
        .number("Used")
        .column("Share used")
        .number("Forecast")
        .column("Runs out")
        .empty(Empty::new(icons::LuWallet, "No accounts", text));
    for account in accounts {
        let name = label.map(|_| html! { bdi title=(subject(account)) { (cells::subject_text(budget, subject(account), names)) } });
        let period =
            account.period_end_ms.map(|end_ms| Period::between(&calendar, start_ms(account), end_ms).label());
        let used = amount_text(budget, &account.posted);
        let forecast = forecasts.iter().find(|forecast| is_current(account, forecast));
        let amount = forecast.map_or(&budget.amount, |forecast| &forecast.amount);
        table.push(name.into_iter().chain([
            sort_value(start_ms(account), period.as_deref().unwrap_or("All time")),
            html! { @if let Some(url) = costs_url(ctx, budget, account) { a href=(url) { (used) } } @else { (used) } },
            html! {
                (cells::use_meter(&account.posted, amount))
                @if *amount != budget.amount { span.subtext { "of " (amount_text(budget, amount)) } }
            },
            forecast.map(|forecast| cells::projection_cell(budget, forecast)).unwrap_or_default(),
            forecast.map(|forecast| cells::runs_out_cell(forecast, ctx.now_ms)).unwrap_or_default(),
        ]));
    }
    table
}
