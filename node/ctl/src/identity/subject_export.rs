//! `ctl subject export`: writes the forms of a person's export as the server sends them.

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use only1mcp_proto::admin as pb;
use serde_json::json;
use tonic::{Status, Streaming};

use crate::audit::without_deadline;
use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::output::printable;
use crate::partial_file::{self, PartialFile};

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
    #[arg(long, default_value = "")]
    tenant: String,
    /// Export your own data, which needs no permission. It leaves out other people's data and security monitoring.
    #[arg(long, conflicts_with_all = ["id", "tenant"])]
    me: bool,
    /// The JSON file to write.
    #[arg(long, value_name = "FILE", required_unless_present = "html")]
    file: Option<PathBuf>,
    /// The human-readable HTML page to write. Long tables show only the latest rows.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

type Parts = Streaming<pb::ExportSubjectResponse>;

pub(super) async fn run(session: &Session, args: ExportArgs) -> anyhow::Result<()> {
    let targets = Target::pair(args.file.as_deref(), args.html.as_deref())?;
    let parts = Box::pin(request(session, &args)).await?;
    let records = AtomicU64::new(0);
    let mut files = Files { targets, records: &records };
    let activity = || format!("exported {} records", records.load(Ordering::Relaxed));
    let written = showing_progress(activity, Box::pin(receive(Box::new(parts), &mut files))).await?;
    files.finish()?;
    let pb::SubjectExportSummary { events, cost_records, recordings, omitted } = written;
    for sentence in &omitted {
        eprintln!("warning: omitted: {}", printable(sentence));
    }
    let [file, html] =
        [&args.file, &args.html].map(|path| path.as_ref().map(|path| path.display().to_string()));
    let paths = file.iter().chain(&html).cloned().collect::<Vec<_>>().join(" and ");
    let record = json!({
        "file": file,
        "html": html,
        "events": events,
        "cost_records": cost_records,
        "recordings": recordings,
        "omitted": omitted,
    });
    session.printer.done(&format!("{events} events and the record are in {paths}"), &record)
}

async fn request(session: &Session, args: &ExportArgs) -> Result<Parts, Status> {
    let (consistency, json, html) = (session.consistency(), args.file.is_some(), args.html.is_some());
    match &args.id {
        Some(id) => {
            let (tenant, principal) = (args.tenant.clone(), id.clone());
            session
                .call(without_deadline(pb::ExportSubjectRequest {
                    consistency,
                    tenant,
                    principal,
                    json,
                    html,
                }))
                .await
        }
        None => session.call(without_deadline(pb::ExportOwnDataRequest { consistency, json, html })).await,
    }
}

async fn receive(mut parts: Box<Parts>, files: &mut Files<'_>) -> anyhow::Result<pb::SubjectExportSummary> {
    while let Some(part) = parts.message().await? {
        files.records.store(part.records, Ordering::Relaxed);
        files.append(&part.json, &part.html)?;
        if let Some(summary) = part.summary {
            return Ok(summary);
        }
    }
    bail!("the export ended early: run the command again")
}

struct Files<'a> {
    /// Those of the JSON and the HTML form.
    targets: [Option<Target<'a>>; 2],
    records: &'a AtomicU64,
}

impl Files<'_> {
    fn append(&mut self, json: &[u8], html: &[u8]) -> anyhow::Result<()> {
        for (target, bytes) in self.targets.iter_mut().zip([json, html]) {
            if let Some(Target { path, file, .. }) = target {
                file.write_all(bytes).with_context(|| cannot_write(path))?;
            }
        }
        Ok(())
    }

    /// Stores the complete files under their names. Without it, earlier files of those names stay.
    fn finish(self) -> anyhow::Result<()> {
        for Target { destination, mut file, .. } in self.targets.into_iter().flatten() {
            let mut named = PartialFile::create(&destination)?;
            named.append_file(&mut file)?;
            named.finish()?;
        }
        Ok(())
    }
}

struct Target<'a> {
    path: &'a Path,
    /// `path` without symbolic links.
    destination: PathBuf,
    /// It has no name, so an export that is killed leaves no personal data behind.
    file: File,
}

impl<'a> Target<'a> {
    fn pair(json: Option<&'a Path>, html: Option<&'a Path>) -> anyhow::Result<[Option<Self>; 2]> {
        let (json, html) = (json.map(Self::create).transpose()?, html.map(Self::create).transpose()?);
        if let Some((json, html)) = json.as_ref().zip(html.as_ref()) {
            ensure!(json.destination != html.destination, "--file and --html name the same file");
        }
        Ok([json, html])
    }

    fn create(path: &'a Path) -> anyhow::Result<Self> {
        let destination = partial_file::destination(path)?;
        let file = tempfile::tempfile_in(destination.parent().unwrap_or(&destination))
            .with_context(|| cannot_write(path))?;
        Ok(Self { path, destination, file })
    }
}

fn cannot_write(path: &Path) -> String {
    format!("cannot write {}", path.display())
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn only_a_complete_export_replaces_the_earlier_one() {
        let (directory, records) = (tempfile::tempdir().unwrap(), AtomicU64::new(0));
        let [json, html] = ["ann.json", "ann.html"].map(|name| directory.path().join(name));
        std::fs::write(&json, "earlier").unwrap();
        std::fs::set_permissions(&json, Permissions::from_mode(0o600)).unwrap();
        let written = || {
            let targets = Target::pair(Some(&json), Some(&html)).unwrap();
            let mut files = Files { targets, records: &records };
            files.append(b"json", b"html").unwrap();
            files
        };
        let read = |path: &Path| std::fs::read_to_string(path).unwrap();
        let count = || std::fs::read_dir(directory.path()).unwrap().count();
        let files = written();
        // This is what a killed command leaves.
        assert_eq!((read(&json).as_str(), count()), ("earlier", 1));
        files.finish().unwrap();
        assert_eq!((read(&json).as_str(), read(&html).as_str(), count()), ("json", "html", 2));
        assert_eq!(std::fs::metadata(&json).unwrap().permissions().mode() & 0o777, 0o600);
        assert!(Target::create(directory.path()).is_err());
    }

    #[test]
    fn two_spellings_of_one_file_are_refused() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::create_dir(directory.path().join("inner")).unwrap();
        let [json, html] = ["ann", "inner/../ann"].map(|name| directory.path().join(name));
        let refusal = Target::pair(Some(&json), Some(&html)).err().unwrap();
        assert_eq!(refusal.to_string(), "--file and --html name the same file");
    }
}
