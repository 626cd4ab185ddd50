//! `ctl schedule create`.

use anyhow::ensure;
use clap::Args;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::json;

use super::schedule::status;
use super::schedule_status::next_run_text;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::conventions::time::calendar_settings;
use crate::cost::period::zone;
use crate::parse::time_in_zone;
use crate::record::RecordArgs;

pub(super) const EXAMPLE: &str = "Examples:
  Last month's costs by cost center, on the 2nd at 08:00 in Berlin:
    only1mcp ctl schedule create monthly-costs --report cost-report --by cost-center --frequency monthly \\
      --day 2 --at 08:00 --zone Europe/Berlin --sink finance --run-as reporting
  A FOCUS file of the month so far, every day:
    only1mcp ctl schedule create focus --report cost-export --format focus --frequency daily \\
      --period month-to-date --sink cost-bucket

Each run covers the period that has just ended. Runs that are missed during downtime are caught up.";

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    #[command(flatten)]
    record: RecordArgs,
    /// What to deliver: cost-report, cost-export, sql, dashboard, statements or tables.
    #[arg(long, value_parser = choice)]
    report: String,
    /// daily, weekly, monthly, quarterly, yearly or on-demand.
    #[arg(long, value_parser = choice)]
    frequency: String,
    /// A sink that receives the report. May be repeated.
    #[arg(long = "sink", value_name = "SINK")]
    sinks: Vec<String>,
    /// The day of the run: mon to sun for a weekly schedule, 1 to 28 for longer periods; the first by default.
    #[arg(long, value_parser = choice)]
    day: Option<String>,
    /// The time of the run; 06:00 by default.
    #[arg(long, value_name = "HH:MM")]
    at: Option<String>,
    /// Time zone of the runs and their periods, such as Europe/Berlin; the tenant's reporting zone by default.
    #[arg(long)]
    zone: Option<String>,
    /// With the frequency quarterly or yearly: follow the tenant's fiscal year, as it is now.
    #[arg(long)]
    fiscal: bool,
    /// What a run covers: previous (the default), or month-to-date for a daily schedule.
    #[arg(long, value_parser = choice)]
    period: Option<String>,
    /// Begin with the first run after this time, such as 2026-10-01. Runs in the past are delivered at once.
    #[arg(long, value_name = "TIME")]
    start_at: Option<String>,
    /// The principal whose permissions each run needs; you by default. Prefer a service account.
    #[arg(long, value_name = "PRINCIPAL")]
    run_as: Option<String>,
    /// The subject of messages; the id by default.
    #[arg(long)]
    title: Option<String>,
    #[command(flatten)]
    options: ReportOptions,
    #[command(flatten)]
    write: WriteArgs,
}

#[derive(Args, Debug)]
#[command(next_help_heading = "Report")]
struct ReportOptions {
    /// The file format: csv, jsonl or focus for cost-export; csv or jsonl for sql; pdf, html or csv for statements.
    #[arg(long)]
    format: Option<String>,
    /// For cost-report: how to group the costs, as in `cost report`; by principal by default. Separate several with commas.
    #[arg(long, value_name = "DIM", value_delimiter = ',')]
    by: Vec<String>,
    /// For the format focus: 1.0, 1.1 or 1.2 (the default).
    #[arg(long, value_name = "VERSION")]
    focus_version: Option<String>,
    /// For the format focus: cloudability writes the paths and the manifest that Apptio Cloudability reads.
    #[arg(long)]
    layout: Option<String>,
    /// For sql: one SELECT statement.
    #[arg(long)]
    query: Option<String>,
    /// For dashboard: its id.
    #[arg(long)]
    dashboard: Option<String>,
    /// For sql and dashboard: the value of $NAME in queries. May be repeated.
    #[arg(long = "param", value_name = "NAME=VALUE", value_parser = super::dashboard::parameter)]
    params: Vec<(String, String)>,
    /// For tables: an SQL table to write as Parquet, such as cost_records; all by default. May be repeated.
    #[arg(long = "table", value_name = "TABLE", value_delimiter = ',')]
    tables: Vec<String>,
}

/// Records write `cost_report`, and command lines `cost-report`. The server checks the value.
fn choice(text: &str) -> Result<String, std::convert::Infallible> {
    Ok(text.to_lowercase().replace('-', "_"))
}

pub(super) async fn run(session: &Session, args: CreateArgs) -> anyhow::Result<()> {
    let RecordArgs { id, tenant } = args.record;
    let (reporting_zone, fiscal_year_start) = calendar_settings(session, &tenant).await?;
    anyhow::ensure!(
        !args.fiscal || fiscal_year_start > 0,
        "the tenant has no fiscal year: set one with `ctl tenant update --fiscal-year-start`"
    );
    let zone_name = args.zone.clone().unwrap_or(reporting_zone);
    let start_at_ms = args.start_at.map(|time| time_in_zone(&time, &zone(&zone_name)?)).transpose();
    let schedule = m::Schedule {
        tenant: tenant.clone(),
        id: id.clone(),
        enabled: true,
        frequency: args.frequency,
        day: args.day.unwrap_or_default(),
        at: args.at.unwrap_or_default(),
        zone: args.zone.unwrap_or_default(),
        fiscal_year_start: if args.fiscal { fiscal_year_start } else { 0 },
        start_at_ms: start_at_ms.map_err(anyhow::Error::msg)?.unwrap_or_default(),
        period: args.period.unwrap_or_default(),
        sinks: args.sinks,
        run_as: args.run_as.unwrap_or_default(),
        run_as_tenant: String::new(),
        report: args.report,
        title: args.title.unwrap_or_default(),
        format: args.options.format.unwrap_or_default(),
        by: args.options.by,
        focus_version: args.options.focus_version.unwrap_or_default(),
        layout: args.options.layout.unwrap_or_default(),
        query: args.options.query.unwrap_or_default(),
        params: args.options.params.into_iter().collect(),
        dashboard: args.options.dashboard.unwrap_or_default(),
        tables: args.options.tables,
    };
    let plain = m::PlainRecord { kind: Some(m::plain_record::Kind::Schedule(schedule)) };
    let record = Some(pb::Record { kind: Some(pb::record::Kind::Plain(plain)) });
    let records = vec![pb::WantedRecord { record, only_if_missing: true, ..Default::default() }];
    let request = pb::ApplyRequest { options: args.write.options(), records, ..Default::default() };
    let answer = session.send(request).await?;
    ensure!(answer.unchanged == 0, "schedule {id} already exists: change it with `ctl edit schedule {id}`");
    let status = status(session, &tenant, &id).await?;
    if !status.problem.is_empty() {
        eprintln!("warning: a run would fail now: {}", crate::output::printable(&status.problem));
    }
    let sentence = format!("schedule {id} is created; next run: {}", next_run_text(&status));
    session.report_write(&sentence, answer.result, json!({"schedule": id}))
}
