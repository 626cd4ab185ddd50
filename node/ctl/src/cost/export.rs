//! `ctl cost export`: writes every cost record of a period.

use std::io::{IsTerminal as _, Write as _};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use only1mcp_domain::money::{PicoUsd, PicoUsdError};
use only1mcp_proto::admin as pb;
use only1mcp_proto::shares::Shares;
use only1mcp_reports::{ExportFormat, ExportWriter, FocusVersion, Period};
use pb::export_costs_response::{Header, Part};
use serde_json::json;

use super::basis;
use super::dimension::ScopeArgs;
use super::export_file::{ExportFile, Position};
use super::period::TimeRange;
use super::report::warn_of_expired;
use crate::audit;
use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::conventions::time::ZonedTimeArgs;
use crate::parse::{duration, time_text};
use crate::price::text::count;

pub(crate) const EXAMPLE: &str = "Examples:
  Last month's records as lines of JSON:
    only1mcp ctl cost export --period last-month --file costs.jsonl
  Today's, for a spreadsheet:
    only1mcp ctl cost export --period today --output csv --file costs.csv
  Daily sums in FOCUS 1.2, for a cost management tool:
    only1mcp ctl cost export --period last-month --focus --file focus.csv

The file gets its name only when it is complete: when the number of records and their sum are what the node announced.";

/// The size of one write to the file or pipe.
const BUFFER_BYTES: usize = 256 << 10;

#[derive(Args, Debug)]
pub(crate) struct ExportArgs {
    /// The period, such as yesterday, last-month, 2026-11, 2026-Q3, FY2027, last-fiscal-quarter, 2026-04..2027-03 or
    /// 2026-11-01..=2026-11-15.
    #[arg(long, default_value = "this-month")]
    period: String,
    #[command(flatten)]
    time: ZonedTimeArgs,
    /// Time zone of the period, such as Europe/Berlin; the tenant's reporting zone by default.
    #[arg(long)]
    zone: Option<String>,
    #[command(flatten)]
    scope: ScopeArgs,
    /// File to write; standard output by default.
    #[arg(long)]
    file: Option<PathBuf>,
    /// Continue an interrupted export to the same file, if there is one.
    #[arg(long, requires = "file", conflicts_with = "focus")]
    resume: bool,
    /// Write CSV in the FinOps Open Cost and Usage Specification, summed by day: version 1.0, 1.1 or 1.2.
    #[arg(long, value_name = "VERSION", num_args = 0..=1, default_missing_value = "1.2")]
    focus: Option<FocusVersion>,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(crate) async fn run(session: &Session, args: ExportArgs) -> anyhow::Result<()> {
    let mut period = args.time.resolve(session, &args.tenant, &args.period, args.zone.as_deref()).await?;
    let zone = period.calendar.zone().clone();
    let TimeRange { from_ms, to_ms } = period.range;
    let start = Position { from_ms, to_ms, records: 0, cost: 0 };
    let plain = if session.printer.is_csv() { ExportFormat::Csv } else { ExportFormat::JsonLines };
    let format = args.focus.map_or(plain, ExportFormat::Focus);
    let export = Export { session, args: &args, format, zone, progress: AtomicU64::new(0) };
    let Some(path) = &args.file else {
        period.note();
        return export.to_stdout(start).await;
    };

    // What the options leave open, such as the tenant or the days of `this-month`, must be the same too.
    let caller = session.call_once(pb::WhoAmIRequest::default()).await?;
    // A period such as `7d` moves with the clock, and continues as it began.
    let flags = args.time.text();
    let begins_ms = if flags.is_some() || duration(&args.period).is_ok() { 0 } else { from_ms };
    let name = path.file_name().unwrap_or_default().display().to_string();
    let arguments = vec![
        name,
        format!("{}/{}", caller.tenant, caller.principal),
        args.tenant.clone(),
        format!("{} {} {begins_ms}", flags.as_ref().unwrap_or(&args.period), period.calendar.zone_name()),
        format!("{:?} {format:?} with basis", args.scope),
    ];
    let resumed = if args.resume { ExportFile::resume(path, &arguments)? } else { None };
    let mut file = resumed.map_or_else(|| ExportFile::create(path, arguments, start), Ok)?;
    // A resumed export keeps the bounds that the clock gave it.
    let moved_ms = to_ms.saturating_sub(file.position().to_ms);
    let first = flags.as_ref().unwrap_or(&args.period).split("..").next().unwrap_or_default();
    let from_ms = if duration(first).is_ok() { from_ms.saturating_sub(moved_ms) } else { from_ms };
    period.range = TimeRange { from_ms, to_ms: file.position().to_ms };
    period.note();
    let exported = match export.to_file(&mut file).await {
        Ok(exported) => exported,
        Err(error) => {
            if args.focus.is_none() && file.save().unwrap_or(false) {
                eprintln!("the export is incomplete; to continue it, run the same command with --resume");
            }
            return Err(error);
        }
    };
    let (records, cost) = (exported.end.records, PicoUsd(exported.end.cost).to_string());
    let summary = json!({
        "file": path.display().to_string(),
        "records": records,
        "cost_usd": cost,
        "expired_before": (exported.expired_before_ms > 0).then(|| time_text(exported.expired_before_ms)),
    });
    let summary = period.added_to(summary);
    let shares = match exported.shares {
        Some(shares) => Some(shares),
        None => Box::pin(export.shares_of_report(period.range, records, &cost)).await,
    };
    let shares = shares.as_deref();
    let note = match shares.map(Shares) {
        Some(shares) if shares.is_all_reported() => String::new(),
        Some(shares) => format!("; basis: {}", shares.sentence()),
        None => "; basis: see `ctl cost report --by basis`".to_owned(),
    };
    let total = Shares(shares.unwrap_or_default()).mark(&format!("{cost} USD"));
    session.printer.done(
        &format!("{records} records, {total}, in {}{note}", path.display()),
        &basis::added_to(summary, shares),
    )
}

struct Export<'a> {
    session: &'a Session,
    args: &'a ExportArgs,
    format: ExportFormat,
    zone: jiff::tz::TimeZone,
    /// The number of records so far.
    progress: AtomicU64,
}

/// An export whose records match its footer.
struct Exported {
    /// The lines that are not written yet.
    last_lines: Vec<u8>,
    end: Position,
    /// `None` if it was resumed, because the footer then covers only the rest.
    shares: Option<Vec<pb::CostShare>>,
    expired_before_ms: u64,
}

impl Export<'_> {
    fn activity(&self) -> String {
        format!("exported {} records", count(self.progress.load(Ordering::Relaxed)))
    }

    /// Returns the shares of the period's report, if that has the same records as the export.
    async fn shares_of_report(
        &self,
        range: TimeRange,
        records: u64,
        cost: &str,
    ) -> Option<Vec<pb::CostShare>> {
        let request = pb::ReportCostsRequest {
            consistency: self.session.consistency(),
            tenant: self.args.tenant.clone(),
            from_ms: range.from_ms,
            to_ms: range.to_ms,
            by: pb::CostDimension::Month.into(),
            filter: self.args.scope.filter.clone(),
            own: self.args.scope.mine,
            ..Default::default()
        };
        let total = self.session.call_once(request).await.ok()?.total?;
        (total.records == records && total.cost == cost).then_some(total.shares)
    }

    async fn to_stdout(&self, start: Position) -> anyhow::Result<()> {
        let reading = self.read(start, |lines, _| Ok(std::io::stdout().write_all(lines)?));
        // On a terminal the records themselves show the progress.
        let exported = if std::io::stdout().is_terminal() {
            reading.await
        } else {
            showing_progress(|| self.activity(), reading).await
        };
        let written = exported.and_then(|exported| Ok(std::io::stdout().write_all(&exported.last_lines)?));
        // A reader that closed the pipe early is not an error.
        match written {
            Err(error) if is_broken_pipe(&error) => Ok(()),
            other => other,
        }
    }

    async fn to_file(&self, file: &mut ExportFile) -> anyhow::Result<Exported> {
        let start = file.position();
        let reading = self.read(start, |lines, position| {
            // FOCUS holds sums back, so its file has no position at which to continue.
            file.append(lines, if self.args.focus.is_some() { start } else { position })
        });
        let exported = showing_progress(|| self.activity(), reading).await?;
        file.finish(&exported.last_lines)?;
        Ok(exported)
    }

    /// Reads the records from `start` on, and passes their lines to `write`, with the position after them.
    /// Errors: the stream broke off, or its records do not match its footer.
    async fn read(
        &self,
        start: Position,
        mut write: impl FnMut(&[u8], Position) -> anyhow::Result<()> + Send,
    ) -> anyhow::Result<Exported> {
        let Position { from_ms, to_ms, .. } = start;
        let (tenant, scope) = (self.args.tenant.clone(), &self.args.scope);
        let asked =
            pb::ExportCostsRequest { tenant, from_ms, to_ms, filter: scope.filter.clone(), own: scope.mine };
        let request = audit::without_deadline(asked);
        let parts = self.session.call_once(request).await;
        let mut parts = parts.map_err(|status| scope.explain(status))?;
        let Some(Part::Header(Header { expired_before_ms, .. })) =
            parts.message().await?.and_then(|part| part.part)
        else {
            bail!("the export begins without a header");
        };
        ensure!(
            start.records == 0 || expired_before_ms == 0,
            "records that the file lacks have expired meanwhile; export again without --resume (CANNOT_RESUME)"
        );
        warn_of_expired(expired_before_ms);
        let mut writer = ExportWriter::new(self.format, &self.zone, Period { from_ms, to_ms });
        let mut lines = Vec::with_capacity(2 * BUFFER_BYTES);
        if start.records == 0 {
            writer.header(&mut lines)?;
        }
        let (mut end, mut sum) = (start, PicoUsd::ZERO);
        while let Some(part) = parts.message().await? {
            match part.part.context("the node's answer is incomplete")? {
                Part::Header(_) => bail!("the export has a second header"),
                Part::Record(record) => {
                    // An export can continue only between two times.
                    if std::mem::replace(&mut end.from_ms, record.at_ms) < record.at_ms
                        && lines.len() >= BUFFER_BYTES
                    {
                        write(&lines, end)?;
                        lines.clear();
                    }
                    sum =
                        sum.checked_add(PicoUsd::parse(&record.cost)?).map_err(|_| PicoUsdError::TooLarge)?;
                    end.cost = start.cost.checked_add(sum.0).ok_or(PicoUsdError::TooLarge)?;
                    end.records += 1;
                    self.progress.store(end.records, Ordering::Relaxed);
                    writer.record(&mut lines, &record)?;
                }
                Part::Footer(footer) => {
                    let announced = (footer.records, footer.cost);
                    let found = (end.records - start.records, sum.to_string());
                    ensure!(announced == found, "the export holds {found:?} and should hold {announced:?}");
                    writer.finish(&mut lines)?;
                    let shares = (start.records == 0).then_some(footer.shares);
                    return Ok(Exported { last_lines: lines, end, shares, expired_before_ms });
                }
            }
        }
        bail!("the export was interrupted after {} records", end.records)
    }
}

fn is_broken_pipe(error: &anyhow::Error) -> bool {
    let io = error.downcast_ref::<std::io::Error>();
    io.is_some_and(|error| error.kind() == std::io::ErrorKind::BrokenPipe)
}
