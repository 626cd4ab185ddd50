//! `ctl compliance export`: receives the files of an evidence pack into a directory.

use std::fs::{File, Permissions};
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use only1mcp_packs::{MANIFEST_FILE, Manifest, PROOF_FILE, is_file_name};
use only1mcp_proto::admin as pb;
use only1mcp_storage::atomic_file;
use pb::export_evidence_pack_response::{Chunk, Part};
use serde_json::json;
use tonic::Streaming;

use crate::audit::progress::Progress;
use crate::audit::without_deadline;
use crate::client::session::Session;
use crate::conventions::time::{ZonedTimeArgs, calendar};
use crate::output::printable;

const EXAMPLE: &str = "Examples:
  A year's pack for SOC 2, and its offline check:
    only1mcp ctl compliance export --framework soc2 --period 2026 --dir soc2-2026
    only1mcp audit verify --pack soc2-2026 --keys keys.json
  An audit period across two years, without the table of all calls:
    only1mcp ctl compliance export --framework iso27001 --period 2026-04..2027-03 --without-calls

A pack has a report as HTML and PDF, tables as CSV, OSCAL documents, and a signed manifest.";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLE)]
pub(crate) struct ExportArgs {
    /// soc2, iso27001, hipaa, gdpr, iso42001, eu-ai-act, or one of the tenant's own frameworks.
    #[arg(long)]
    framework: String,
    /// The period in the tenant's reporting zone, such as 2026, 2026-Q4, FY2027, last-quarter or 2026-04..2027-03.
    #[arg(long, required_unless_present = "from")]
    period: Option<String>,
    #[command(flatten)]
    time: ZonedTimeArgs,
    /// The directory to create. Default: TENANT-FRAMEWORK-PERIOD.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Leave out the table with one row for each call. The manifest lists that as a gap.
    #[arg(long)]
    without_calls: bool,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(super) async fn run(session: &Session, args: ExportArgs) -> anyhow::Result<()> {
    let ExportArgs { framework, period, time, dir, without_calls, tenant } = args;
    let (calendar, now_ms) =
        (calendar(session, &tenant, None).await?, only1mcp_tls::host::HostClock.now_ms());
    // The node reads --period by its own clock.
    let period =
        period.map_or_else(|| time.range_or("", &calendar, now_ms).map(|range| calendar.name(range)), Ok)?;
    if let Some(notice) = calendar.exclusion_notice(&period, now_ms) {
        eprintln!("note: {notice}");
    }
    let request =
        without_deadline(pb::ExportEvidencePackRequest { tenant, framework, period, without_calls });
    let mut stream = session.call_once(request).await?;
    let name = match stream.message().await?.and_then(|message| message.part) {
        Some(Part::Name(name)) if is_file_name(&name) => name,
        _ => bail!("the pack begins without a valid name"),
    };
    let target = dir.unwrap_or_else(|| name.into());
    let shown = target.display().to_string();
    ensure!(!target.exists(), "{shown} exists: remove it, or name a new directory with --dir");
    // The directory gets its name only when the pack is complete.
    let cannot_write = || format!("cannot write {shown}");
    let parent = std::path::absolute(&target)?.parent().with_context(cannot_write)?.to_owned();
    std::fs::create_dir_all(&parent).with_context(cannot_write)?;
    // A pack holds personal data.
    let partial = tempfile::Builder::new()
        .prefix("pack.partial-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir_in(parent)
        .with_context(cannot_write)?;
    Box::pin(receive(&mut stream, partial.path())).await?;
    let manifest: Manifest = serde_json::from_slice(&std::fs::read(partial.path().join(MANIFEST_FILE))?)?;
    atomic_file::publish(partial.path(), &target).with_context(cannot_write)?;

    let rows: u64 = manifest.tables.iter().map(|table| table.rows).sum();
    let Manifest { tenant, framework, tables, gaps, .. } = &manifest;
    let mut text =
        format!("wrote the {framework} pack of {tenant} to {shown}: {} tables, {rows} rows", tables.len());
    text.push_str(&format!("\nperiod: {}\nknown gaps:", manifest.days_text()));
    for gap in gaps {
        text.push_str(&format!("\n  - {}", gap.description));
    }
    text.push_str(&format!(
        "\nread {shown}/report.pdf; verify with `only1mcp audit verify --pack {shown} --keys keys.json`"
    ));
    session.printer.done(&printable(&text), &json!({"directory": shown, "rows": rows, "manifest": manifest}))
}

async fn receive(
    stream: &mut Streaming<pb::ExportEvidencePackResponse>,
    directory: &Path,
) -> anyhow::Result<()> {
    let (mut progress, mut current): (Option<Progress>, Option<(String, File)>) = (None, None);
    while let Some(message) = stream.message().await? {
        match message.part {
            Some(Part::Progress(read)) => progress
                .get_or_insert_with(|| {
                    Progress::new("exporting", read.first_index.saturating_sub(1), read.last_index)
                })
                .show(read.index),
            Some(Part::Chunk(Chunk { file: name, content })) => {
                ensure!(is_file_name(&name), "the pack has a file with the invalid name {name:?}");
                let cannot_write = || format!("cannot write {name} in {}", directory.display());
                let mut file = match current.take() {
                    Some((open, file)) if open == name => file,
                    _ => File::create_new(directory.join(&name)).with_context(cannot_write)?,
                };
                file.write_all(&content).with_context(cannot_write)?;
                current = Some((name, file));
            }
            Some(Part::Name(_)) | None => {}
        }
    }
    ensure!(
        current.is_some_and(|(name, _)| name == PROOF_FILE),
        "the pack ended before its proof: repeat the command"
    );
    Ok(())
}
