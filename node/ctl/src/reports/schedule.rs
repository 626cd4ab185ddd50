//! The subcommands of `ctl schedule`, and manual runs.

use anyhow::{Context as _, anyhow, ensure};
use clap::{Args, Subcommand};
use only1mcp_proto::admin as pb;
use serde_json::json;
use tokio::time::{Duration, sleep};

use super::schedule_create::{self, CreateArgs};
use super::schedule_status::{self, period_text};
use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::conventions::time::{ReportPeriod, ZonedTimeArgs, calendar_settings};
use crate::cost::period::{ReportingCalendar, TimeRange};
use crate::output::{line, printable};
use crate::record::{RecordArgs, TenantArgs};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

const HELP: &str =
    "A schedule is a record: change it with `ctl schedule edit ID` or `ctl apply`, and delete it with
`ctl schedule delete ID`. Its sinks are of type mail, slack, teams, or s3 with `form: reports`.";

const RUN_EXAMPLE: &str = "Examples:
  Send the latest report again:
    only1mcp ctl schedule run monthly-costs
  Send the report of another month:
    only1mcp ctl schedule run monthly-costs --period 2026-09

A manual run is attempted once, even if the schedule is disabled, and does not replace a scheduled run. It continues if
this command is interrupted.";

#[derive(Subcommand, Debug)]
#[command(after_help = HELP)]
pub(crate) enum Command {
    /// Creates a schedule that delivers a report after each day, week, month, quarter or year.
    #[command(after_help = schedule_create::EXAMPLE)]
    Create(Box<CreateArgs>),
    /// Lists schedules with their last and next run.
    List(TenantArgs),
    /// Shows a schedule with its last and next run, and the last error of each sink.
    Show(RecordArgs),
    /// Runs a schedule now, and waits for the result.
    #[command(after_help = RUN_EXAMPLE)]
    Run(RunArgs),
}

#[derive(Args, Debug)]
pub(crate) struct RunArgs {
    #[command(flatten)]
    record: RecordArgs,
    /// The period, as in `cost report`, in the schedule's time zone; the last one that has ended by default.
    #[arg(long)]
    period: Option<String>,
    #[command(flatten)]
    time: ZonedTimeArgs,
    #[command(flatten)]
    write: WriteArgs,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) => schedule_create::run(session, *args).await,
        Command::List(TenantArgs { tenant }) => {
            schedule_status::list(session, &statuses(session, &tenant, "").await?)
        }
        Command::Show(RecordArgs { id, tenant }) => {
            schedule_status::show(session, &status(session, &tenant, &id).await?)
        }
        Command::Run(args) => run_now(session, args).await,
    }
}

async fn statuses(session: &Session, tenant: &str, id: &str) -> anyhow::Result<Vec<pb::ScheduleStatus>> {
    let request = pb::ListSchedulesRequest {
        consistency: session.consistency(),
        tenant: tenant.to_owned(),
        schedule: id.to_owned(),
    };
    Ok(session.call(request).await?.schedules)
}

pub(super) async fn status(session: &Session, tenant: &str, id: &str) -> anyhow::Result<pb::ScheduleStatus> {
    ensure!(!id.is_empty(), "the id of the schedule is empty");
    statuses(session, tenant, id).await?.pop().context("the node's answer is incomplete")
}

async fn run_now(session: &Session, args: RunArgs) -> anyhow::Result<()> {
    let RecordArgs { id, tenant } = args.record;
    let schedule = status(session, &tenant, &id).await?.schedule.unwrap_or_default();
    let now_ms = only1mcp_tls::host::HostClock.now_ms();
    let is_given = args.period.is_some() || args.time.text().is_some();
    let period = args.period.unwrap_or_default();
    let fiscal_year_start = match schedule.fiscal_year_start {
        0 => calendar_settings(session, &tenant).await?.1,
        month => month,
    };
    let calendar = ReportingCalendar::new(&schedule.zone, fiscal_year_start)?;
    let period = is_given.then(|| args.time.range_or(&period, &calendar, now_ms)).transpose()?;
    let TimeRange { from_ms, to_ms } = period.unwrap_or(TimeRange { from_ms: 0, to_ms: 0 });
    let request = pb::RunScheduleRequest {
        options: args.write.options(),
        tenant: tenant.clone(),
        schedule: id.clone(),
        from_ms,
        to_ms,
    };
    let number = session.send(request).await?.result.context("the node's answer is incomplete")?.log_index;
    let waiting = async {
        loop {
            let state = status(session, &tenant, &id).await?.state.unwrap_or_default();
            ensure!(
                state.request <= number,
                "the run has finished and another has begun: see `ctl schedule show {id}`"
            );
            if state.deliveries.iter().all(|delivery| delivery.request == number) {
                return anyhow::Ok(state);
            }
            sleep(POLL_INTERVAL).await;
        }
    };
    let state = showing_progress(|| "producing and delivering the report".to_owned(), waiting).await?;
    let period = period_text(&schedule, state.request_from_ms, state.request_to_ms);
    let range = TimeRange { from_ms: state.request_from_ms, to_ms: state.request_to_ms };
    let covered = ReportPeriod { range, calendar };
    covered.print(session)?;
    if session.printer.is_table() {
        for delivery in &state.deliveries {
            line(&match (delivery.sink.as_str(), printable(&delivery.request_error).as_str()) {
                ("", "") => format!("the report for {period} is complete; the schedule has no sinks"),
                (sink, "") => format!("the report for {period} was delivered to {sink}"),
                ("", error) => format!("the report for {period} failed: {error}"),
                (sink, error) => format!("the delivery to {sink} failed: {error}"),
            })?;
        }
    } else {
        let sinks = state.deliveries.iter().map(|one| json!({"sink": one.sink, "error": one.request_error}));
        session.printer.record(
            &covered.added_to(json!({"schedule": id, "period": period, "sinks": sinks.collect::<Vec<_>>()})),
        )?;
    }
    let failed = state.deliveries.iter().find(|delivery| !delivery.request_error.is_empty());
    failed.map_or(Ok(()), |_| Err(anyhow!("the run of schedule {id} has failed")))
}
