//! `ctl cost reconcile`: compares a provider's bill with the cost records, model by model.

use std::io::Read as _;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use anyhow::{Context as _, anyhow, bail};
use clap::{Args, ValueEnum};
use only1mcp_bills::{Bill, Comparison, DateOrder, Layout, ReadOptions, Recorded, Status, compare};
use only1mcp_domain::money::{Exact, PicoUsd};
use only1mcp_proto::admin as pb;
use pb::sum_provider_usage_response::Part;
use serde_json::{Value, json};

use super::period::TimeRange;
use crate::audit;
use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::conventions::time::{ReportPeriod, ZonedTimeArgs};
use crate::output::line;
use crate::price::text::{count, grouped};

pub(crate) const EXAMPLE: &str = "Examples:
  A provider's cost export:
    only1mcp ctl cost reconcile november.csv --provider openai --period 2026-11
  A table with other headings, and another name for a model:
    only1mcp ctl cost reconcile bill.csv --provider acme --period 2026-11 --model-column Artikel \\
        --cost-column Betrag --currency USD --map 'Large model=large-2'

The exit status is 1 unless every model matches.";

const BILL_BYTES_MAX: u64 = 1 << 30;

#[derive(ValueEnum, Clone, Copy, Debug)]
enum Decimal {
    Point,
    Comma,
}

#[derive(ValueEnum, Clone, Copy, Debug)]
enum Order {
    DayFirst,
    MonthFirst,
}

#[derive(Args, Debug)]
pub(crate) struct ReconcileArgs {
    /// The bill as CSV, plain or gzipped: FOCUS, AWS CUR, Azure, OpenAI, Anthropic, or a table of models and amounts.
    file: PathBuf,
    /// The model provider as meterings name it, or the upstream of tools without a metering.
    #[arg(long)]
    provider: String,
    /// The period of the bill: last-month, 2026-Q4, or FIRST..=LAST. Rows with another date are left out.
    #[arg(long, default_value = "last-month")]
    period: String,
    #[command(flatten)]
    time: ZonedTimeArgs,
    /// Time zone of the period. Providers bill UTC days, so the tenant's reporting zone does not apply.
    #[arg(long, default_value = "UTC")]
    zone: String,
    /// The difference that still counts as a match, in percent of the billed amount. Less than a cent always does.
    #[arg(long, value_name = "PERCENT", default_value = "1", value_parser = exact)]
    tolerance: Exact,
    /// The model that a name on the bill stands for. May be repeated.
    #[arg(long, value_name = "NAME=MODEL", value_parser = mapping)]
    map: Vec<(String, String)>,
    /// The tenant; your own by default. Repeat it if tenants share the provider's account.
    #[arg(long, default_value = "")]
    tenant: Vec<String>,
    /// The heading of the column with the model, if it is not recognized.
    #[arg(long, value_name = "HEADING")]
    model_column: Option<String>,
    /// The heading of the column with the amount, if it is not recognized.
    #[arg(long, value_name = "HEADING")]
    cost_column: Option<String>,
    /// The heading of the column with the date, if it is not recognized; '' to count all rows.
    #[arg(long, value_name = "HEADING")]
    date_column: Option<String>,
    /// The heading of the column with the currency, if there are several.
    #[arg(long, value_name = "HEADING")]
    currency_column: Option<String>,
    /// The currency of a bill that does not name it, such as USD.
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// The decimal separator, if the amounts are ambiguous.
    #[arg(long, value_enum)]
    decimal: Option<Decimal>,
    /// How to read 01/02/2026, if the dates are ambiguous.
    #[arg(long, value_enum)]
    date_order: Option<Order>,
    /// The exchange rate of a bill that is not in USD, such as 1.08.
    #[arg(long, value_name = "RATE", value_parser = exact)]
    usd_per_unit: Option<Exact>,
}

fn exact(text: &str) -> Result<Exact, String> {
    Exact::parse(text.trim_end_matches('%')).map_err(|error| error.to_string())
}

fn mapping(text: &str) -> Result<(String, String), String> {
    let (name, model) = text.rsplit_once('=').ok_or("write NAME=MODEL")?;
    Ok((name.to_owned(), model.to_owned()))
}

pub(crate) async fn run(session: &Session, args: ReconcileArgs) -> anyhow::Result<()> {
    let tenant = args.tenant.first().map_or("", String::as_str);
    let covered = args.time.resolve(session, tenant, &args.period, Some(&args.zone)).await?;
    let (period, calendar) = (covered.range, &covered.calendar);
    let bill = read_bill(&args, calendar.date(period.from_ms)..=calendar.date(period.to_ms - 1))?;
    eprintln!("{}", describe(&bill.layout, args.usd_per_unit));
    let recorded = read_recorded(session, &args, period).await?;
    let comparison = compare(&bill, &recorded, &args.provider, &args.map, args.tolerance)?;
    print(session, &covered, &bill, &comparison)?;
    covered.print(session)?;
    match comparison.rows.iter().filter(|row| row.status != Status::Matches).count() {
        0 => Ok(()),
        different => bail!(
            "the bill and the records differ for {different} of {} models (BILL_DIFFERS)",
            comparison.rows.len()
        ),
    }
}

fn read_bill(
    args: &ReconcileArgs,
    days: std::ops::RangeInclusive<jiff::civil::Date>,
) -> anyhow::Result<Bill> {
    let (name, mut bytes) = (args.file.display(), Vec::new());
    std::fs::File::open(&args.file)
        .and_then(|file| file.take(BILL_BYTES_MAX + 1).read_to_end(&mut bytes))
        .with_context(|| format!("cannot read {name}"))?;
    let options = ReadOptions {
        days,
        model_column: args.model_column.clone(),
        cost_column: args.cost_column.clone(),
        date_column: args.date_column.clone(),
        currency_column: args.currency_column.clone(),
        currency: args.currency.clone(),
        bytes_max: BILL_BYTES_MAX,
        decimal: args.decimal.map(|decimal| match decimal {
            Decimal::Point => '.',
            Decimal::Comma => ',',
        }),
        date_order: args.date_order.map(|order| match order {
            Order::DayFirst => DateOrder::DayFirst,
            Order::MonthFirst => DateOrder::MonthFirst,
        }),
        usd_per_unit: args.usd_per_unit,
    };
    Bill::read(&bytes, &options).map_err(|error| anyhow!("{name}: {error} (BILL_UNREADABLE)"))
}

fn describe(layout: &Layout, usd_per_unit: Option<Exact>) -> String {
    let Layout { format, model_columns, cost_column, .. } = layout;
    let date = layout
        .date_column
        .as_ref()
        .map_or("no date, so all rows count".to_owned(), |name| format!("date {name:?}"));
    let currency = match (layout.currency.as_deref(), usd_per_unit) {
        (None, None) => "USD (assumed, because the bill has only $)".to_owned(),
        (Some(code), None) => code.to_owned(),
        (code, Some(rate)) => format!("{} at {rate} USD", code.unwrap_or("unnamed").escape_debug()),
    };
    let source = layout.currency_column.as_ref().map(|name| format!(", from {name:?}")).unwrap_or_default();
    format!(
        "format: {format}\ncolumns: model {model_columns:?}, amount {cost_column:?}, {date}\ncurrency: {currency}{source}"
    )
}

async fn read_recorded(
    session: &Session,
    args: &ReconcileArgs,
    period: TimeRange,
) -> anyhow::Result<Vec<Recorded>> {
    let records = AtomicU64::new(0);
    let work = async {
        let mut all = Vec::new();
        for tenant in args.tenant.iter().collect::<std::collections::BTreeSet<_>>() {
            let message = pb::SumProviderUsageRequest {
                tenant: tenant.clone(),
                from_ms: period.from_ms,
                to_ms: period.to_ms,
            };
            let request = audit::without_deadline(message);
            let mut stream = session.call_once(request).await?;
            while let Some(message) = stream.message().await? {
                match message.part {
                    Some(Part::RecordsRead(read)) => records.store(read, Relaxed),
                    Some(Part::Usage(usage)) => all.push(usage),
                    None => {}
                }
            }
        }
        anyhow::Ok(all)
    };
    let all =
        showing_progress(|| format!("read {} cost records", count(records.load(Relaxed))), work).await?;
    let providers = all.iter().map(|usage| usage.provider.as_str()).filter(|name| !name.is_empty());
    let providers = Vec::from_iter(providers.collect::<std::collections::BTreeSet<_>>());
    if !providers.iter().any(|name| name.eq_ignore_ascii_case(&args.provider)) {
        let others = if providers.is_empty() { "none".to_owned() } else { providers.join(", ") };
        eprintln!(
            "warning: the period has no calls to the provider {:?}; it has calls to: {others}",
            args.provider
        );
    }
    let mut recorded = Vec::new();
    for usage in all {
        let pb::ProviderUsage {
            provider,
            model,
            answered_models,
            calls,
            unpriced_calls,
            estimated_calls,
            ..
        } = usage;
        if provider.eq_ignore_ascii_case(&args.provider) {
            let cost = usage.is_priced.then(|| PicoUsd::parse(&usage.cost_usd)).transpose()?;
            let search_cost = PicoUsd::parse(&usage.search_cost_usd)?;
            recorded.push(Recorded {
                model,
                answered_models,
                calls,
                unpriced_calls,
                estimated_calls,
                cost,
                search_cost,
            });
        } else if provider.is_empty() && usage.cost_usd != "0" {
            eprintln!("note: {} USD in the ledger belong to no call, and so to no provider", usage.cost_usd);
        }
    }
    Ok(recorded)
}

fn print(
    session: &Session,
    period: &ReportPeriod,
    bill: &Bill,
    comparison: &Comparison,
) -> anyhow::Result<()> {
    let printer = &session.printer;
    let text =
        |amount: PicoUsd| if printer.is_table() { grouped(&amount.rounded(2)) } else { amount.to_string() };
    let rows = comparison.rows.iter().map(|row| {
        let is_unpriced = printer.is_table() && row.calls > 0 && row.recorded.is_none();
        json!({
            "model": row.model, "billed_as": row.billed_as, "billed_usd": row.billed.map(text),
            "recorded_usd": if is_unpriced { Some("unpriced".to_owned()) } else { row.recorded.map(text) },
            "difference_usd": row.difference.map(text), "calls": row.calls, "unpriced_calls": row.unpriced_calls,
            "estimated_calls": row.estimated_calls, "status": row.status.name(),
        })
    });
    let rows: Vec<Value> = rows.collect();
    let [billed, recorded, difference] =
        [comparison.billed, comparison.recorded, comparison.difference].map(text);
    if !printer.is_table() && !printer.is_csv() {
        let layout = &bill.layout;
        let left_out = comparison
            .left_out
            .iter()
            .map(|(name, amount)| json!({"name": name, "billed_usd": text(*amount)}));
        return printer.record(&period.added_to(json!({
            "billed_usd": billed, "recorded_usd": recorded, "difference_usd": difference, "rows_counted": bill.rows,
            "rows_outside_period": bill.rows_outside_period, "models": rows,
            "format": layout.format, "currency": layout.currency, "left_out": Vec::from_iter(left_out),
            "totals": comparison.totals,
            "columns": {
                "model": layout.model_columns, "cost": layout.cost_column, "date": layout.date_column,
                "currency": layout.currency_column,
            },
        })));
    }
    let columns = [
        ("MODEL", "model"),
        ("BILLED USD", "billed_usd"),
        ("RECORDED USD", "recorded_usd"),
        ("DIFFERENCE", "difference_usd"),
        ("CALLS", "calls"),
        ("UNPRICED", "unpriced_calls"),
        ("ESTIMATED", "estimated_calls"),
        ("STATUS", "status"),
    ];
    printer.list(&columns, rows)?;
    for (name, amount) in &comparison.left_out {
        eprintln!("note: {} USD for {name:?} were left out, because they are not for a model", text(*amount));
    }
    for name in &comparison.totals {
        eprintln!("note: {name:?} was taken for a total, because it is the sum of other rows");
    }
    if bill.rows_outside_period > 0 {
        eprintln!(
            "note: rows of the bill with a date outside the period were left out: {}",
            bill.rows_outside_period
        );
    }
    if printer.is_csv() {
        return Ok(());
    }
    line(&format!("billed {billed} USD, recorded {recorded} USD, difference {difference} USD"))
}
