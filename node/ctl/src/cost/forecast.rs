//! `ctl cost forecast`: the expected cost of this month.

use anyhow::Context as _;
use clap::Args;
use only1mcp_proto::admin as pb;
use only1mcp_proto::shares::Shares;
use serde_json::json;

use super::basis;
use super::dimension::ScopeArgs;
use super::money::amount;
use super::period::TimeRange;
use crate::client::session::Session;
use crate::conventions::time::{ReportPeriod, calendar};
use crate::output::line;
use crate::parse::time_text;
use crate::price::text::grouped;

pub(crate) const EXAMPLE: &str = "Examples:
  The whole tenant, and one cost center by Berlin's calendar:
    only1mcp ctl cost forecast
    only1mcp ctl cost forecast --where cost-center=4711 --zone Europe/Berlin

Each remaining day is expected to cost the mean of the same weekday in the last four weeks. The range takes the lowest
and the highest of those days instead. `ctl budget forecast` shows when budgets run out.";

#[derive(Args, Debug)]
pub(crate) struct ForecastArgs {
    #[command(flatten)]
    scope: ScopeArgs,
    /// Time zone of the month, such as Europe/Berlin; the tenant's reporting zone by default.
    #[arg(long)]
    zone: Option<String>,
    /// Decimal places of amounts in a table.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u8).range(0..=12))]
    places: u8,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(crate) async fn run(session: &Session, args: ForecastArgs) -> anyhow::Result<()> {
    let calendar = calendar(session, &args.tenant, args.zone.as_deref()).await?;
    let mut request = tonic::Request::new(pb::ForecastCostsRequest {
        consistency: session.consistency(),
        tenant: args.tenant.clone(),
        zone: calendar.zone_name().to_owned(),
        filter: args.scope.filter.clone(),
        own: args.scope.mine,
    });
    // The node may have to compute daily totals first.
    request.set_timeout(session.long_timeout());
    let forecast = session.call_once(request).await;
    let forecast = forecast.map_err(|status| args.scope.explain(status))?;
    let period = forecast.month.context("the node's answer is incomplete")?;
    let month = calendar.format(period.from_ms, "%Y-%m");
    let period = ReportPeriod { range: TimeRange { from_ms: period.from_ms, to_ms: period.to_ms }, calendar };
    let shown = |exact: &String| -> anyhow::Result<String> {
        Ok(if session.printer.is_table() {
            let (shares, text) = (Shares(&forecast.shares), grouped(&amount(exact)?.rounded(args.places)));
            // Earlier months can give a forecast although nothing in this one has a price.
            if shares.is_unknown() && exact != "0" {
                format!("{text} + unpriced")
            } else {
                shares.mark(&text)
            }
        } else {
            exact.clone()
        })
    };
    let projection = forecast.projection.as_ref();
    let record = json!({
        "month": month,
        "at": time_text(forecast.at_ms),
        "spent_usd": shown(&forecast.spent)?,
        "forecast_usd": projection.map(|of| shown(&of.expected)).transpose()?,
        "low_usd": projection.map(|of| shown(&of.low)).transpose()?,
        "high_usd": projection.map(|of| shown(&of.high)).transpose()?,
        "method": forecast.method,
        "history_days": forecast.history_days,
    });
    let record = basis::added_to(record, Some(&forecast.shares));
    if !session.printer.is_table() && !session.printer.is_csv() {
        return session.printer.record(&period.added_to(record));
    }
    let mut columns = vec![
        ("MONTH", "month"),
        ("SPENT USD", "spent_usd"),
        ("FORECAST USD", "forecast_usd"),
        ("LOW", "low_usd"),
        ("HIGH", "high_usd"),
    ];
    columns.extend(basis::names().filter(|_| session.printer.is_csv()).map(|name| (name, name)));
    session.printer.list(&columns, vec![record])?;
    period.print(session)?;
    if session.printer.is_table() {
        basis::print("spent", &forecast.shares)?;
    }
    if session.printer.is_csv() { Ok(()) } else { line(&basis(&forecast.method, forecast.history_days)) }
}

/// Says what the forecast rests on, and how far to trust it.
fn basis(method: &str, days: u32) -> String {
    match method {
        "weekday" if days >= 28 => format!("by weekday, from the last {days} days"),
        "weekday" => format!("by weekday, from only {days} days: the month may well end outside this range"),
        "daily_average" => format!("rough: the average of only {days} days, without regard to weekends"),
        _ => format!("no forecast yet: it needs 3 whole days (UTC) after the first cost, and has {days}"),
    }
}
