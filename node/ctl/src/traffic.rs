//! `ctl traffic`.

use clap::{Args, ValueEnum};
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;
use only1mcp_text::period::{ReportingCalendar, TimeRange};
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::conventions::time::ReportPeriod;
use crate::parse::{duration, time_text};

#[derive(ValueEnum, Clone, Copy, Debug)]
enum By {
    Time,
    Tool,
    Principal,
    Upstream,
    /// The reasons of refusals and errors.
    Reason,
}

#[derive(Args, Debug)]
pub(crate) struct TrafficArgs {
    #[arg(long, default_value = "")]
    tenant: String,
    /// The number of days up to now, such as 7 or 7d. 1 is the last 24 hours; more are UTC days, including today.
    #[arg(long, default_value_t = 1, value_parser = whole_days)]
    days: u32,
    /// The same as --days, such as 7d.
    #[arg(long, visible_alias = "since", value_name = "DAYS", value_parser = whole_days, conflicts_with = "days")]
    from: Option<u32>,
    /// The same as --days, such as 7d.
    #[arg(long, value_name = "DAYS", value_parser = whole_days, conflicts_with_all = ["days", "from"])]
    period: Option<u32>,
    /// Break the period down, instead of comparing it with the one before.
    #[arg(long, value_enum)]
    by: Option<By>,
    /// The maximum number of tools or principals to show.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    top: u32,
}

fn whole_days(text: &str) -> Result<u32, &'static str> {
    let ms = duration(text).or_else(|_| duration(&format!("{text}d")));
    (1..=30)
        .find(|days| ms == Ok(u64::from(*days) * DAY_MS))
        .ok_or("expected 1 to 30 whole days up to now, such as 7d, or 1d for the last 24 hours; for other periods, query the table `calls` with `ctl sql --period`")
}

fn figures(figures: &pb::CallFigures) -> Value {
    let pb::CallCounts { calls, refusals, errors } = figures.counts.unwrap_or_default();
    json!({
        "from": time_text(figures.from_ms), "to": time_text(figures.to_ms), "calls": calls, "refusals": refusals,
        "errors": errors, "latency_p50_ms": figures.latency_p50_ms, "latency_p95_ms": figures.latency_p95_ms,
    })
}

fn named(row: &pb::NamedCallCounts) -> Value {
    let pb::CallCounts { calls, refusals, errors } = row.counts.unwrap_or_default();
    json!({"name": row.name, "calls": calls, "refusals": refusals, "errors": errors})
}

pub(crate) async fn run(session: &Session, args: TrafficArgs) -> anyhow::Result<()> {
    let TrafficArgs { tenant, days, from, period, by, top: top_max } = args;
    let days = from.or(period).unwrap_or(days);
    let request = pb::SummarizeCallsRequest {
        consistency: session.consistency(),
        tenant,
        days,
        top_max,
        zone: String::new(),
    };
    let summary = session.call(request).await?;
    let (name, calls, refusals, errors) =
        (("NAME", "name"), ("CALLS", "calls"), ("REFUSALS", "refusals"), ("ERRORS", "errors"));
    let timed = [
        ("FROM", "from"),
        ("TO", "to"),
        calls,
        refusals,
        errors,
        ("P50 MS", "latency_p50_ms"),
        ("P95 MS", "latency_p95_ms"),
    ];
    let list = |columns: &[(&str, &str)], rows: &[pb::NamedCallCounts]| {
        session.printer.list(columns, rows.iter().map(named).collect())
    };
    match by {
        None => session
            .printer
            .list(&timed, summary.period.iter().chain(&summary.previous).map(figures).collect()),
        Some(By::Time) => session.printer.list(&timed, summary.steps.iter().map(figures).collect()),
        Some(By::Tool) => list(&[name, calls, errors], &summary.tools),
        Some(By::Principal) => list(&[name, calls, refusals, errors], &summary.principals),
        Some(By::Upstream) => list(&[name, calls, errors], &summary.upstreams),
        Some(By::Reason) => list(&[name, refusals, errors], &summary.reasons),
    }?;
    if let Some(figures) = &summary.period {
        let range = TimeRange { from_ms: figures.from_ms, to_ms: figures.to_ms };
        ReportPeriod { range, calendar: ReportingCalendar::UTC }.note();
    }
    if summary.lists_truncated {
        eprintln!("warning: there are more than 20,000 names, so lists by name lack some calls");
    }
    anyhow::ensure!(
        summary.missing_hours == 0,
        "these figures are too low: the node has {} hours of the audit trail left to summarize; ask another node, or see `ctl cluster status`",
        summary.missing_hours
    );
    Ok(())
}
