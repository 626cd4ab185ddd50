//! `ctl cost export`: writes every cost record of a period.

use std::io::{BufWriter, IsTerminal as _, Write};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context as _, anyhow, bail};
use clap::Args;
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use only1mcp_reports::{ExportFormat, ExportWriter, FocusVersion, Period};
use pb::export_costs_response::{Footer, Header, Part};
use serde_json::json;

use super::period::{TimeRange, range, zone};
use super::report::warn_of_expired;
use crate::audit;
use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::parse::time_text;
use crate::price::text::count;

pub(crate) const EXAMPLE: &str = "Examples:
  Last month's records as lines of JSON:
    only1mcp ctl cost export --period last-month --file costs.jsonl
  Today's, for a spreadsheet:
    only1mcp ctl cost export --period today --output csv --file costs.csv
  Daily sums in FOCUS 1.2, for a cost management tool:
    only1mcp ctl cost export --period last-month --focus --file focus.csv

The file gets its name only when it is complete: when the number of records and their sum are what the server announced.";

/// The size of one write to the file or pipe.
const BUFFER_BYTES: usize = 256 << 10;

#[derive(Args, Debug)]
pub(crate) struct ExportArgs {
    /// this-month, last-month, today, yesterday, this-year, 2026, 2026-11, 2026-11-03, or FROM..TO.
    #[arg(long, default_value = "this-month")]
    period: String,
    /// Time zone of the period, as Europe/Berlin.
    #[arg(long, default_value = "UTC")]
    zone: String,
    /// File to write; standard output by default.
    #[arg(long)]
    file: Option<PathBuf>,
    /// Write CSV in the FinOps Open Cost and Usage Specification, summed by day: version 1.0, 1.1 or 1.2.
    #[arg(long, value_name = "VERSION", num_args = 0..=1, default_missing_value = "1.2")]
    focus: Option<FocusVersion>,
    /// The tenant; your own by default.
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(crate) async fn run(session: &Session, args: ExportArgs) -> anyhow::Result<()> {
    let zone = zone(&args.zone).map_err(|problem| anyhow!(problem))?;
    let now_ms = only1mcp_tls::host::HostClock.now_ms();
    let TimeRange { from_ms, to_ms } =
        range(&args.period, &zone, now_ms).map_err(|problem| anyhow!(problem))?;
    let request = pb::ExportCostsRequest { tenant: args.tenant, from_ms, to_ms };
    let plain = if session.printer.is_csv() { ExportFormat::Csv } else { ExportFormat::JsonLines };
    let writer =
        ExportWriter::new(args.focus.map_or(plain, ExportFormat::Focus), &zone, Period { from_ms, to_ms });
    let progress = AtomicU64::new(0);
    let activity = || format!("exported {} records", count(progress.load(Ordering::Relaxed)));
    let Some(file) = args.file else {
        let mut out = BufWriter::with_capacity(BUFFER_BYTES, std::io::stdout());
        let writing = write(session, request, writer, &mut out, &progress);
        // On a terminal the records themselves show the progress.
        let written = if std::io::stdout().is_terminal() {
            writing.await
        } else {
            showing_progress(activity, writing).await
        };
        let written = written.and_then(|_| Ok(out.flush()?));
        // A reader that closed the pipe early is not an error.
        return match written {
            Err(error) if is_broken_pipe(&error) => Ok(()),
            other => other,
        };
    };
    let partial = file.with_extension("partial");
    let created = std::fs::File::create(&partial);
    let created = created.with_context(|| format!("cannot write {}", partial.display()))?;
    let mut out = BufWriter::with_capacity(BUFFER_BYTES, created);
    let (header, footer) =
        showing_progress(activity, write(session, request, writer, &mut out, &progress)).await?;
    out.into_inner().map_err(std::io::IntoInnerError::into_error)?.sync_all()?;
    std::fs::rename(&partial, &file).with_context(|| format!("cannot write {}", file.display()))?;
    let summary = json!({
        "file": file.display().to_string(),
        "records": footer.records,
        "cost_usd": footer.cost,
        "expired_before": (header.expired_before_ms > 0).then(|| time_text(header.expired_before_ms)),
    });
    let sentence = format!("{} records, {} USD, in {}", footer.records, footer.cost, file.display());
    session.printer.done(&sentence, &summary)
}

fn is_broken_pipe(error: &anyhow::Error) -> bool {
    let io = error.downcast_ref::<std::io::Error>();
    io.is_some_and(|error| error.kind() == std::io::ErrorKind::BrokenPipe)
}

/// Writes the records of the stream, and counts them in `progress`.
/// Errors: the stream broke off, or its records do not match its footer.
async fn write(
    session: &Session,
    request: pb::ExportCostsRequest,
    mut writer: ExportWriter,
    out: &mut (impl Write + Send),
    progress: &AtomicU64,
) -> anyhow::Result<(Header, Footer)> {
    let mut request = tonic::Request::new(request);
    audit::without_deadline(&mut request);
    let mut parts = session.costs().export_costs(request).await?.into_inner();
    let Some(Part::Header(header)) = parts.message().await?.and_then(|part| part.part) else {
        bail!("the export begins without a header");
    };
    warn_of_expired(header.expired_before_ms);
    writer.header(out)?;
    let (mut records, mut sum) = (0_u64, PicoUsd::ZERO);
    while let Some(part) = parts.message().await? {
        match part.part.context("the server's answer is incomplete")? {
            Part::Header(_) => bail!("the export has a second header"),
            Part::Record(record) => {
                records += 1;
                progress.store(records, Ordering::Relaxed);
                sum = PicoUsd::parse(&record.cost).and_then(|cost| {
                    sum.checked_add(cost).map_err(|_| only1mcp_domain::money::PicoUsdError::TooLarge)
                })?;
                writer.record(out, &record)?;
            }
            Part::Footer(footer) => {
                let (announced, found) = ((footer.records, footer.cost.clone()), (records, sum.to_string()));
                if announced != found {
                    bail!("the export holds {found:?} and should hold {announced:?}");
                }
                writer.finish(out)?;
                return Ok((header, footer));
            }
        }
    }
    bail!("the export broke off after {records} records")
}
