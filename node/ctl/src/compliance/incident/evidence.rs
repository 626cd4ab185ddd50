//! Writes a report into a directory, with the files that `only1mcp audit verify` checks without a server.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use anyhow::{Context as _, ensure};
use only1mcp_client::audit::{bundle, pinned};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::Incident;

use super::report::to_json;
use crate::audit::export_to_file;
use crate::client::session::Session;

/// Files of an earlier report would pass for proofs of this one.
pub(super) fn ensure_unused(directory: &Path) -> anyhow::Result<()> {
    let is_empty = || directory.read_dir().is_ok_and(|mut files| files.next().is_none());
    ensure!(!directory.exists() || is_empty(), "{} exists: name a new directory", directory.display());
    Ok(())
}

pub(super) async fn write(
    session: &Session,
    incident: Option<&Incident>,
    report: &pb::IncidentReport,
    directory: &Path,
) -> anyhow::Result<()> {
    let shown = directory.display().to_string();
    // The exported events hold personal data.
    let created = DirBuilder::new().recursive(true).mode(0o700).create(directory.join("proofs"));
    created.with_context(|| format!("cannot create {shown}"))?;
    let save = |name: &str, content: &[u8]| {
        std::fs::write(directory.join(name), content).with_context(|| format!("cannot write {shown}/{name}"))
    };
    let document = only1mcp_incidents::document(incident, report);
    save("report.json", format!("{:#}\n", to_json(incident, report)).as_bytes())?;
    save("report.html", document.html().as_bytes())?;
    save("report.pdf", &document.pdf()?)?;
    if report.first_index == 0 {
        eprintln!("the report is in {shown}; there are no events to prove");
        return Ok(());
    }
    ensure!(report.checkpoint_size > 0, "no signed checkpoint covers the events yet");
    save("checkpoint.txt", report.checkpoint.as_bytes())?;
    let request = pb::GetSignersRequest { consistency: session.consistency() };
    let signers = session.call_once(request).await?;
    save("keys.json", pinned(&signers)?.text().as_bytes())?;
    for index in report.timeline.iter().map(|entry| entry.first_index) {
        let proof = serde_json::to_string_pretty(&bundle(
            index,
            session.call(pb::ProveAuditRequest { index }).await?,
        )?)? + "\n";
        save(&format!("proofs/{index}.json"), proof.as_bytes())?;
    }
    // It reaches up to the checkpoint, so that a verifier notices any event that is missing.
    let request = pb::ExportAuditRequest {
        tenant: report.scope.as_ref().map(|scope| scope.tenant.clone()).unwrap_or_default(),
        from_index: report.first_index,
        to_index: report.checkpoint_size,
        ..Default::default()
    };
    Box::pin(export_to_file(session, request, &directory.join("trail.jsonl"), false)).await?;
    eprintln!(
        "the evidence is in {shown}; to verify it there:\n  \
         only1mcp audit verify --file trail.jsonl --keys keys.json --checkpoint checkpoint.txt"
    );
    Ok(())
}
