//! `ctl budget forecast`: when budgets are expected to run out.

use clap::Args;
use jiff::tz::TimeZone;
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use only1mcp_text::time;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::parse::time_text;
use crate::price::text::{count, grouped};

pub(super) const EXAMPLE: &str = "Examples:
  only1mcp ctl budget forecast
  only1mcp ctl budget forecast monthly --output json

Dates are in each budget's time zone. EARLIEST and LATEST assume the highest and the lowest use of the same weekdays in
the last four weeks. Budgets of calls, and those with less than 3 days of history, continue at the average rate of their
current period, without a range. Budgets by the minute or hour are left out.";

#[derive(Args, Debug)]
pub(crate) struct ForecastArgs {
    /// One budget; all by default.
    id: Option<String>,
    /// The maximum number of rows to list, up to 1,000. A budget set with --each has a row for each principal, tool and
    /// so on.
    #[arg(long, default_value_t = 100)]
    rows: u32,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(super) async fn run(session: &Session, args: ForecastArgs) -> anyhow::Result<()> {
    let mut request = tonic::Request::new(pb::ForecastBudgetsRequest {
        consistency: session.consistency(),
        tenant: args.tenant.clone(),
        budget: args.id.unwrap_or_default(),
        accounts_max: args.rows,
        ..Default::default()
    });
    // The node may have to compute daily totals first.
    request.set_timeout(session.long_timeout());
    let forecast = session.call_once(request).await?;
    let columns = [
        ("BUDGET", "budget"),
        ("OF", "subject"),
        ("AMOUNT", "amount"),
        ("POSTED", "posted"),
        ("FORECAST", "forecast"),
        ("RUNS OUT", "runs_out"),
        ("EARLIEST", "earliest"),
        ("LATEST", "latest"),
        ("METHOD", "method"),
    ];
    let row = if session.printer.is_table() { table_row } else { exact_row };
    session.list_with_names(&args.tenant, &columns, forecast.accounts.iter().map(row).collect()).await?;
    if forecast.more_accounts > 0 {
        eprintln!("{} more run out later or not at all; --rows lists more", count(forecast.more_accounts));
    }
    Ok(())
}

fn exact_row(one: &pb::BudgetForecast) -> Value {
    let projected = |field: fn(&pb::Projection) -> &str| {
        one.projection.as_ref().map(field).filter(|amount| !amount.is_empty())
    };
    json!({
        "budget": one.budget,
        "subject": one.subject,
        "measure": one.measure,
        "amount": one.amount,
        "posted": one.posted,
        "period_end": one.period_end_ms.map(time_text),
        "forecast": projected(|of| &of.expected),
        "low": projected(|of| &of.low),
        "high": projected(|of| &of.high),
        "exhausted": one.exhausted,
        "runs_out": one.runs_out_at_ms.map(time_text),
        "earliest": one.earliest_at_ms.map(time_text),
        "latest": one.latest_at_ms.map(time_text),
        "method": one.method,
        "history_days": one.history_days,
    })
}

fn table_row(one: &pb::BudgetForecast) -> Value {
    let amount = |exact: &str| match PicoUsd::parse(exact) {
        Ok(usd) if one.measure == "cost" => format!("{} USD", grouped(&usd.rounded(2))),
        _ => format!("{} {}", grouped(exact), one.measure),
    };
    let zone = TimeZone::get(&one.zone).unwrap_or(TimeZone::UTC);
    let date = |ms: Option<u64>| time::in_zone(ms?, &zone, "%F");
    let runs_out = match date(one.runs_out_at_ms) {
        Some(date) => date,
        None if one.exhausted => "used up".to_owned(),
        None if one.method == "none" => "unknown".to_owned(),
        None if one.period_end_ms.is_some() => "not this period".to_owned(),
        None => "not within 5 years".to_owned(),
    };
    let method = match one.method.as_str() {
        "none" => "too little history".to_owned(),
        "period_rate" => "rate of this period".to_owned(),
        method => format!("{}, {} days", method.replace('_', " "), one.history_days),
    };
    json!({
        "budget": one.budget,
        "subject": one.subject,
        "amount": amount(&one.amount),
        "posted": amount(&one.posted),
        "forecast": one.projection.as_ref().map(|of| amount(&of.expected)),
        "runs_out": runs_out,
        "earliest": date(one.earliest_at_ms),
        "latest": date(one.latest_at_ms),
        "method": method,
    })
}
