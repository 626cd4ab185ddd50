//! `ctl audit export`: receives the stream of an export, and converts its records to lines on several threads.

use std::collections::VecDeque;
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use only1mcp_client::audit::digest;
use only1mcp_domain::audit::{self, AuditEvent, ChainHead};
use only1mcp_domain::hex;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_proofs::exported::{Expired, ExportSigned, FORMAT, Head, Header, Line, Trailer};
use only1mcp_proto::admin as pb;
use pb::export_audit_response::{self as parts, Part};
use serde_json::{Value, json};
use tokio::task::{JoinHandle, spawn_blocking};
use tonic::Streaming;

use super::command::{personal, sealed, without_deadline};
use super::export_file::{ExportFile, Lines, ResumePoint};
use super::progress::Progress;
use crate::client::session::Session;
use crate::partial_file::refuse_resume;

/// A batch ends with a resume token, or at this size.
const BATCH_RECORDS_MAX: usize = 1_024;
const BATCHES_IN_FLIGHT_MAX: usize = 4;

pub(super) async fn run(
    session: &Session,
    asked: pb::ExportAuditRequest,
    path: &Path,
    resume: bool,
) -> anyhow::Result<()> {
    let (sentence, record) = Box::pin(export_to_file(session, asked, path, resume)).await?;
    session.printer.done(&sentence, &record)
}

/// Returns what was written, as a sentence and as a record.
pub(crate) async fn export_to_file(
    session: &Session,
    asked: pb::ExportAuditRequest,
    path: &Path,
    resume: bool,
) -> anyhow::Result<(String, serde_json::Value)> {
    let (point, token) = if resume { ResumePoint::read(path, &asked)? } else { None }.unzip();
    let resume_token = token.unwrap_or_default().into();
    let request = without_deadline(pb::ExportAuditRequest { resume_token, ..asked.clone() });
    let mut stream = session.call_once(request).await?;
    let Some(Part::Header(header)) = stream.message().await?.and_then(|part| part.part) else {
        bail!("the export begins without a header");
    };
    let mut file = match point {
        None => ExportFile::create(path, &asked, &header_line(&header)?, header.start_index)?,
        Some(point) if header.resumed_after == point.written.last_index => ExportFile::reopen(path, point)?,
        Some(_) => return Err(refuse_resume(path, "the node continues at another event")),
    };
    let progress = Progress::new("exporting", file.written.last_index, header.end_index);
    let trailer = match receive(&mut stream, &mut file, progress).await {
        Ok(trailer) => trailer,
        Err(error) => {
            if file.save().unwrap_or(false) {
                eprintln!("the export was interrupted: repeat the command with --resume to continue it");
            }
            return Err(error);
        }
    };
    let last = file.written.last_index;
    ensure!(last == header.end_index, "the export ended at event {last} instead of {}", header.end_index);
    let written = file.finish(trailer)?;
    let (events, whole, shown) = (written.events, written.whole, path.display().to_string());
    let record = json!({"file": shown, "events": events, "whole": whole, "end_index": last});
    let part = if whole < events { format!(" ({} as hashes only)", events - whole) } else { String::new() };
    Ok((format!("{events} events{part}, up to index {last}, in {shown}"), record))
}

/// Writes all records of the stream. Returns the file's last line.
async fn receive(
    stream: &mut Streaming<pb::ExportAuditResponse>,
    file: &mut ExportFile,
    mut progress: Progress,
) -> anyhow::Result<Option<String>> {
    let mut converting: VecDeque<JoinHandle<anyhow::Result<Lines>>> = VecDeque::new();
    let (mut records, mut trailer) = (Vec::new(), None);
    loop {
        let message = stream.message().await;
        let (is_end, mut token) = (!matches!(message, Ok(Some(_))), Vec::new());
        let failure = match message {
            Ok(Some(message)) => {
                match message.part {
                    Some(Part::Record(record)) => records.push(record),
                    Some(Part::Signature(signature)) => trailer = Some(trailer_line(signature)?),
                    Some(Part::Header(_)) | None => bail!("the export has a second header"),
                }
                token = message.resume_token.to_vec();
                None
            }
            ended => ended.err(),
        };
        if is_end || !token.is_empty() || records.len() >= BATCH_RECORDS_MAX {
            let batch = std::mem::take(&mut records);
            converting.push_back(spawn_blocking(move || to_lines(&batch, token)));
        }
        // What arrived before a failure is written too, so that it need not be sent again.
        while (is_end || converting.len() >= BATCHES_IN_FLIGHT_MAX)
            && let Some(oldest) = converting.pop_front()
        {
            file.append(&oldest.await??)?;
            progress.show(file.written.last_index);
            if progress.is_save_due() {
                file.save()?;
            }
        }
        if is_end {
            return failure.map_or(Ok(trailer), |status| Err(status.into()));
        }
    }
}

fn to_lines(records: &[pb::AuditRecord], token: Vec<u8>) -> anyhow::Result<Lines> {
    let mut lines = Lines { token, ..Lines::default() };
    for record in records {
        let expired =
            record.expired.as_ref().map(|of| Expired { record: of.record, class: of.class.clone() });
        let line = Line::of(&sealed(record)?, expired, decrypted_parts(record));
        line.write(&mut lines.text).with_context(|| format!("event {}", line.index))?;
        lines.events += 1;
        lines.whole += u64::from(line.event.is_some());
        lines.last_index = line.index;
    }
    Ok(lines)
}

/// Returns what the node decrypted of an event. Erasable texts are one more part, because a line's `event` must equal its bytes.
fn decrypted_parts(record: &pb::AuditRecord) -> Option<Value> {
    let Some(texts) = decrypted_texts(record) else { return personal(record) };
    let others = personal(record).and_then(|parts| parts.as_array().cloned()).unwrap_or_default();
    Some(others.into_iter().chain([texts]).collect())
}

fn decrypted_texts(record: &pb::AuditRecord) -> Option<Value> {
    let stored = audit::decode(&record.sealed.as_ref()?.canonical).ok().filter(AuditEvent::has_erasable)?;
    let shown = only1mcp_client::audit::Event::decode(record.clone()).ok()?.content;
    Some([("of".to_owned(), "text")].into_iter().chain(stored.decrypted_fields(&shown)).collect())
}

fn header_line(header: &parts::Header) -> anyhow::Result<String> {
    let start = ChainHead { index: AuditIndex(header.start_index), hash: digest(&header.start_hash)? };
    Ok(serde_json::to_string(&Header {
        format: FORMAT.to_owned(),
        cluster_id: hex::encode(&header.cluster_id),
        tenant: header.tenant.clone(),
        start: Head::of(start),
        end_index: header.end_index,
        log_time_ms: header.log_time_ms,
        epoch: header.epoch,
        frontier: header.frontier.iter().map(|hash| hex::encode(hash)).collect(),
    })?)
}

fn trailer_line(signature: parts::Signature) -> anyhow::Result<String> {
    let signed = ExportSigned {
        node: signature.node,
        key: hex::encode(&signature.key),
        signature: hex::encode(&signature.signature),
    };
    let checkpoint = (!signature.checkpoint.is_empty()).then_some(signature.checkpoint);
    Ok(serde_json::to_string(&Trailer { signed, checkpoint })?)
}
