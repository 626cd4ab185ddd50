//! `ctl subject` and `ctl erasure`: personal data, and the generations of keys that encrypt it.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::{Args, Subcommand};
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};
use tonic::Code;

use crate::audit::to_json as event_to_json;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse::time_text;
use crate::record::{DeleteArgs, RecordArgs};
use only1mcp_client::audit::Event;
use only1mcp_client::{PAGE_SIZE, Pager};
use only1mcp_proofs::hex;
use only1mcp_tls::host::HostClock;

const ERASE_EXAMPLE: &str = "The principal, its grants and its keys are removed, and with them the key that the person's names, addresses
and user agents are encrypted under: from then on every query and export shows them as erased. The audit trail stays as it is and verifies
as before. Ids do not count as personal data: the id stays in the records, and cannot be used again.

A copy of the wrapped key, as in a backup, can still be opened by whoever has the key of the generation that wrapped it. That key is
destroyed on every node within 30 days, or at once with `only1mcp ctl erasure renew`; `ctl subject show` then says since when the
person is unrecoverable: where a KMS wraps the generation, from the day on which it deletes that key, a week ahead. Destroy copies of the key table (`ctl backup keys`) that are older than that, too.

Example:
  only1mcp ctl subject erase ann --tenant acme";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Shows the state of a person's data, also after the person was erased.
    Show(RecordArgs),
    /// Erases a person's data permanently.
    #[command(after_help = ERASE_EXAMPLE)]
    Erase(DeleteArgs),
    /// Places a legal hold on a person: their data cannot be erased.
    Hold {
        #[command(flatten)]
        record: RecordArgs,
        #[arg(long)]
        reason: String,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Lifts the legal hold on a person.
    Release(DeleteArgs),
    /// Writes a person's data to a file: the record, its changes, the person's events, and the recordings of the person's calls.
    Export {
        #[command(flatten)]
        record: RecordArgs,
        #[arg(long, value_name = "FILE")]
        file: PathBuf,
    },
}

#[derive(Subcommand, Debug)]
pub(crate) enum ErasureCommand {
    /// Shows which generation of keys is in force, and which generations each node still holds.
    Status,
    /// Begins the next generation now. Erased data is unrecoverable once every node has destroyed the older
    /// generations.
    Renew(RenewArgs),
}

#[derive(Args, Debug)]
pub(crate) struct RenewArgs {
    #[command(flatten)]
    write: WriteArgs,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Show(RecordArgs { id, tenant }) => {
            session.printer.record(&subject(session, tenant, id).await?)
        }
        Command::Erase(DeleteArgs { record: RecordArgs { id, tenant }, write }) => {
            let request = pb::EraseSubjectRequest { options: write.options(), tenant, principal: id.clone() };
            let send = || async { session.subjects().erase_subject(request.clone()).await };
            session.write_record(("subject", &id), "erased", send).await
        }
        Command::Hold { record, reason, write } => hold(session, record, reason, write, "held").await,
        Command::Release(DeleteArgs { record, write }) => {
            hold(session, record, String::new(), write, "held no more").await
        }
        Command::Export { record: RecordArgs { id, tenant }, file } => {
            export(session, tenant, id, &file).await
        }
    }
}

pub(crate) async fn run_erasure(session: &Session, command: ErasureCommand) -> anyhow::Result<()> {
    match command {
        ErasureCommand::Status => {
            let request = pb::GetErasureRequest { consistency: session.consistency() };
            let answer = session.subjects().get_erasure(request).await?.into_inner();
            let held = answer.held.iter().map(
                |held| json!({
                    "node": held.node,
                    "oldest": held.oldest,
                    "newest": held.newest,
                    "check": hex(&held.check),
                    "older_can_be_called_back_until": (held.destroyed_at_ms > 0).then(|| time_text(held.destroyed_at_ms)),
                }),
            );
            session.printer.record(&json!({
                "generation": answer.generation,
                "since": time_text(answer.since_ms),
                "renewal_under_way": answer.wanted,
                "persons": answer.subjects,
                "persons_behind": answer.behind,
                "erased": answer.erased,
                "erased_but_recoverable": answer.recoverable,
                "held": held.collect::<Vec<_>>(),
            }))
        }
        ErasureCommand::Renew(RenewArgs { write }) => {
            let request = pb::RenewErasureRequest { options: write.options() };
            let send = || async { session.subjects().renew_erasure(request.clone()).await };
            let result = session.send(send).await?.result;
            session.report_write(
                "the next generation begins; `ctl erasure status` follows it",
                result,
                json!({}),
            )
        }
    }
}

async fn hold(
    session: &Session,
    RecordArgs { id, tenant }: RecordArgs,
    hold: String,
    write: WriteArgs,
    done: &str,
) -> anyhow::Result<()> {
    let request = pb::HoldSubjectRequest { options: write.options(), tenant, principal: id.clone(), hold };
    let send = || async { session.subjects().hold_subject(request.clone()).await };
    session.write_record(("subject", &id), done, send).await
}

async fn subject(session: &Session, tenant: String, principal: String) -> anyhow::Result<Value> {
    let request = pb::GetSubjectRequest { consistency: session.consistency(), tenant, principal };
    let found = session.subjects().get_subject(request).await?.into_inner();
    let time = |ms: u64| (ms > 0).then(|| time_text(ms));
    Ok(json!({
        "tenant": found.tenant,
        "principal": found.principal,
        "status": found.status,
        "generation": found.generation,
        "hold": found.hold,
        "erased_at": time(found.erased_at_ms),
        "unrecoverable_since": time(found.unrecoverable_since_ms),
    }))
}

async fn export(session: &Session, tenant: String, id: String, file: &Path) -> anyhow::Result<()> {
    let id = session.id_of(&tenant, &id).await?;
    let known = subject(session, tenant.clone(), id.clone()).await?;
    let request = pb::GetPrincipalRequest {
        consistency: session.consistency(),
        tenant: tenant.clone(),
        principal: id.clone(),
    };
    let record = match session.principals().get_principal(request).await {
        Ok(answer) => answer.into_inner().record.as_ref().map(crate::identity::principal::to_json),
        Err(status) if status.code() == Code::NotFound => None,
        Err(status) => return Err(status.into()),
    };
    let by = pb::AuditFilter { tenant: tenant.clone(), principal: id.clone(), ..Default::default() };
    let about = pb::AuditFilter { tenant, item: id.clone(), ..Default::default() };
    let (mut events, mut recorded) = (BTreeMap::new(), Vec::new());
    let is_held = known.get("hold").and_then(Value::as_str).is_some_and(|hold| !hold.is_empty());
    let kept_after_ms = if is_held { 0 } else { HostClock.now_ms() };
    for (filter, kind) in [(by, None), (about, Some("principal"))] {
        let mut pager = Pager::new();
        while let Some(page_token) = pager.next_token() {
            let request = pb::QueryAuditRequest {
                consistency: session.consistency(),
                filter: Some(filter.clone()),
                oldest_first: true,
                page_size: PAGE_SIZE,
                page_token,
                ..Default::default()
            };
            let page = pager.advance(session.audit().query_audit(request).await?);
            for record in &page.records {
                let event = event_to_json(record)?;
                let is_of_kind =
                    |kind: &str| event.pointer("/event/resource/kind").and_then(Value::as_str) == Some(kind);
                if kind.is_none_or(is_of_kind) {
                    events.insert(event.get("index").and_then(Value::as_u64).unwrap_or_default(), event);
                }
                if kind.is_none() {
                    let own = Event::decode(record.clone())?;
                    // The filter also matches calls that the person made while acting as somebody else.
                    let is_caller =
                        own.content.actor.id == id && own.content.actor.tenant == own.content.tenant.as_str();
                    let is_kept = own.recorded_until_ms().is_some_and(|until_ms| until_ms > kept_after_ms);
                    recorded.extend((is_caller && is_kept).then_some(own));
                }
            }
        }
    }
    let count = events.len();
    let mut all = json!({
        "format": "only1mcp-subject-1",
        "subject": known,
        "principal": record,
        "events": events.into_values().collect::<Vec<_>>(),
    });
    if let Some(fields) = all.as_object_mut().filter(|_| !recorded.is_empty()) {
        match crate::recording::of_admissions(session, &recorded).await? {
            Some(recordings) => fields.insert("recordings".to_owned(), recordings.into()),
            None => {
                eprintln!(
                    "warning: the recordings of {} calls are omitted: they need RecordingView",
                    recorded.len()
                );
                fields.insert("recordings_omitted".to_owned(), recorded.len().into())
            }
        };
    }
    let mut out = std::fs::File::create(file).with_context(|| format!("cannot write {}", file.display()))?;
    writeln!(out, "{all:#}")?;
    out.sync_all()?;
    let record = json!({"file": file.display().to_string(), "events": count});
    session.printer.done(&format!("{count} events and the record are in {}", file.display()), &record)
}
