//! `ctl subject` and `ctl erasure`: personal data, and the generations of keys that encrypt it.

use clap::{Args, Subcommand};
use only1mcp_domain::hex;
use only1mcp_proto::admin as pb;
use serde_json::json;

use super::subject_export::{self, ExportArgs};
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse::time_text;
use crate::record::{DeleteArgs, RecordArgs};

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
        /// The reason for the hold.
        #[arg(long)]
        reason: String,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Lifts the legal hold on a person.
    Release(DeleteArgs),
    /// Writes a person's data to files: account, roles, keys, SCIM profile, events with their outcomes, costs and recordings.
    Export(ExportArgs),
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
        Command::Show(RecordArgs { id, tenant }) => show(session, tenant, id).await,
        Command::Erase(DeleteArgs { record: RecordArgs { id, tenant }, write }) => {
            let request = pb::EraseSubjectRequest { options: write.options(), tenant, principal: id.clone() };
            session.write_record(("subject", &id), "erased", request).await
        }
        Command::Hold { record, reason, write } => {
            hold(session, record, reason, write, "under legal hold").await
        }
        Command::Release(DeleteArgs { record, write }) => {
            hold(session, record, String::new(), write, "no longer under legal hold").await
        }
        Command::Export(args) => Box::pin(subject_export::run(session, args)).await,
    }
}

pub(crate) async fn run_erasure(session: &Session, command: ErasureCommand) -> anyhow::Result<()> {
    match command {
        ErasureCommand::Status => {
            let request = pb::GetErasureRequest { consistency: session.consistency() };
            let answer = session.call_once(request).await?;
            let held = answer.held.iter().map(
                |held| json!({
                    "node": held.node,
                    "oldest": held.oldest,
                    "newest": held.newest,
                    "check": hex::encode(&held.check),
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
            let result = session.send(request).await?.result;
            session.report_write(
                "the next generation is starting; `ctl erasure status` shows its progress",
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
    session.write_record(("subject", &id), done, request).await
}

async fn show(session: &Session, tenant: String, principal: String) -> anyhow::Result<()> {
    let request = pb::GetSubjectRequest { consistency: session.consistency(), tenant, principal };
    let found = session.call_once(request).await?;
    session.printer.record(&only1mcp_privacy::json::subject(&found))
}
