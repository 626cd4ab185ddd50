//! `ctl subject export`: writes the forms of a person's export as the server sends them.

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context as _, anyhow, bail, ensure};
use clap::Args;
use only1mcp_proto::admin as pb;
use serde_json::json;
use tonic::{Code, Request, Streaming};

use crate::audit::without_deadline;
use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::output::printable;

const EXAMPLE: &str = "It needs the permission GlobalRead. The SCIM profile and the phone number also need AuditExport, and recorded
content RecordingView. The export names what it leaves out, and is itself an audit event.

Examples:
  only1mcp ctl subject export ann@example.com --tenant acme --file ann.json --html ann.html
  only1mcp ctl subject export --me --html me.html";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLE)]
pub(crate) struct ExportArgs {
    /// The person's id or email address.
    #[arg(required_unless_present = "me")]
    id: Option<String>,
    /// The tenant; your own by default.
    #[arg(long, default_value = "")]
    tenant: String,
    /// Export your own data, which needs no permission. It leaves out other people's data and security monitoring.
    #[arg(long, conflicts_with_all = ["id", "tenant"])]
    me: bool,
    /// The JSON file to write.
    #[arg(long, value_name = "FILE", required_unless_present = "html")]
    file: Option<PathBuf>,
    /// The page to write for people to read. Of long tables it has the latest rows.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

type Parts = Streaming<pb::ExportSubjectResponse>;

pub(super) async fn run(session: &Session, args: ExportArgs) -> anyhow::Result<()> {
    ensure!(args.file != args.html, "--file and --html name the same file");
    let parts = request(session, &args).await?;
    let mut files = [Target::create(args.file.as_deref())?, Target::create(args.html.as_deref())?];
    let records = AtomicU64::new(0);
    let activity = || format!("exported {} records", records.load(Ordering::Relaxed));
    let received = showing_progress(activity, receive(parts, &mut files, &records)).await;
    let summary = match received {
        Ok(summary) => summary,
        Err(error) => {
            // A part of an export must not pass for the whole.
            for target in files.iter().flatten() {
                drop(target.file.set_len(0));
            }
            return Err(error);
        }
    };
    for omitted in &summary.omitted {
        eprintln!("warning: omitted: {}", printable(omitted));
    }
    let [file, html] =
        [&args.file, &args.html].map(|path| path.as_ref().map(|path| path.display().to_string()));
    let pb::SubjectExportSummary { events, cost_records, recordings, omitted } = summary;
    let paths = file.iter().chain(&html).cloned().collect::<Vec<_>>().join(" and ");
    let sentence = format!(
        "{events} events, {cost_records} cost records, {recordings} recordings and the records are in {paths}"
    );
    let record = json!({
        "file": file,
        "html": html,
        "events": events,
        "cost_records": cost_records,
        "recordings": recordings,
        "omitted": omitted,
    });
    session.printer.done(&sentence, &record)
}

async fn request(session: &Session, args: &ExportArgs) -> anyhow::Result<Parts> {
    let (consistency, json, html) = (session.consistency(), args.file.is_some(), args.html.is_some());
    let answer = match args.id.as_ref().filter(|_| !args.me) {
        Some(id) => {
            let (tenant, principal) = (args.tenant.clone(), id.clone());
            let mut request =
                Request::new(pb::ExportSubjectRequest { consistency, tenant, principal, json, html });
            without_deadline(&mut request);
            session.privacy().export_subject(request).await
        }
        None => {
            let mut request = Request::new(pb::ExportOwnDataRequest { consistency, json, html });
            without_deadline(&mut request);
            session.self_service().export_own_data(request).await
        }
    };
    match answer {
        Err(status) if status.code() == Code::Unimplemented => Err(anyhow!(
            "this node is too old for this export: ask an upgraded one, or use the node's own ctl"
        )),
        answer => Ok(answer?.into_inner()),
    }
}

/// `files` are those of the JSON and the HTML form.
async fn receive(
    mut parts: Parts,
    files: &mut [Option<Target<'_>>; 2],
    records: &AtomicU64,
) -> anyhow::Result<pb::SubjectExportSummary> {
    while let Some(part) = parts.message().await? {
        records.store(part.records, Ordering::Relaxed);
        for (target, bytes) in files.iter_mut().zip([&part.json, &part.html]) {
            if let Some(target) = target {
                target.write(bytes, part.summary.is_some())?;
            }
        }
        if let Some(summary) = part.summary {
            return Ok(summary);
        }
    }
    bail!("the export ended early: run the command again")
}

struct Target<'a> {
    path: &'a Path,
    file: File,
}

impl<'a> Target<'a> {
    fn create(path: Option<&'a Path>) -> anyhow::Result<Option<Self>> {
        let Some(path) = path else { return Ok(None) };
        let file = File::create(path).with_context(|| format!("cannot write {}", path.display()))?;
        Ok(Some(Self { path, file }))
    }

    fn write(&mut self, bytes: &[u8], is_last: bool) -> anyhow::Result<()> {
        let written =
            self.file.write_all(bytes).and_then(|()| if is_last { self.file.sync_all() } else { Ok(()) });
        written.with_context(|| format!("cannot write {}", self.path.display()))
    }
}
