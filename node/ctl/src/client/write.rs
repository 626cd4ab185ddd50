//! Arguments of every write (command id, condition, `--wait`), and how writes are sent and reported. A write whose
//! outcome is unknown is sent again under the same command id, which is safe, until `--timeout` has passed.

use anyhow::Context as _;
use clap::Args;
use futures_util::TryFutureExt as _;
use only1mcp_client::{IntoRequest, PendingResponse};
use only1mcp_domain::hex;
use only1mcp_proto::admin::{self as pb, Rpc};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

use super::session::Session;
use crate::output::{line, warn};
use crate::parse;

/// The id of the latest write. A command sends its writes one after the other.
static LATEST_COMMAND_ID: Mutex<[u8; 16]> = Mutex::new([0; 16]);

#[derive(Args, Debug, Clone, Copy, Default)]
#[command(next_help_heading = "Write")]
pub(crate) struct WriteArgs {
    /// Id of this write, under which it can be repeated safely: 32 hexadecimal characters; random by default.
    #[arg(long, value_parser = parse::command_id)]
    command_id: Option<[u8; 16]>,
    /// Wait until every node has applied the change or is fenced.
    #[arg(long)]
    wait: bool,
}

#[derive(Args, Debug, Clone, Copy)]
#[command(next_help_heading = "Write")]
pub(crate) struct ConditionalArgs {
    #[command(flatten)]
    write: WriteArgs,
    /// Change the record only if it is at this revision.
    #[arg(long)]
    if_revision: Option<u64>,
}

#[derive(Args, Debug, Clone, Default)]
#[command(next_help_heading = "Write")]
pub(crate) struct ClearArgs {
    /// Remove a stop, condition or limit of the existing record, which keeps those that you do not mention. Name it as in
    /// files, such as constraints.ip_allowlist. May be repeated.
    #[arg(long, value_name = "FIELD", value_delimiter = ',')]
    pub(crate) clear: Vec<String>,
}

impl ClearArgs {
    pub(crate) fn added_to(&self, options: Option<pb::WriteOptions>) -> Option<pb::WriteOptions> {
        options.map(|options| pb::WriteOptions { clear: self.clear.clone(), ..options })
    }
}

impl WriteArgs {
    pub(crate) fn options(self) -> Option<pb::WriteOptions> {
        self.conditional(None)
    }

    /// Returns the options of a further write, which must not have the command id of the first.
    pub(crate) fn with_new_command_id(self) -> Self {
        Self { command_id: None, ..self }
    }

    fn conditional(self, if_revision: Option<u64>) -> Option<pb::WriteOptions> {
        let id = self.command_id.unwrap_or_else(|| only1mcp_tls::host::HostEntropy.bytes());
        *LATEST_COMMAND_ID.lock() = id;
        Some(pb::WriteOptions {
            command_id: id.to_vec().into(),
            if_revision,
            wait: self.wait,
            ..Default::default()
        })
    }
}

impl ConditionalArgs {
    pub(crate) fn options(self) -> Option<pb::WriteOptions> {
        self.write.conditional(self.if_revision)
    }

    pub(crate) fn has_condition(self) -> bool {
        self.if_revision.is_some()
    }

    /// Returns the options, with `if_revision` as the condition if the user gave none.
    pub(crate) fn options_or(self, if_revision: u64) -> Option<pb::WriteOptions> {
        self.write.conditional(self.if_revision.or(Some(if_revision)))
    }
}

/// Explains a write that got no answer from the product, because of a timeout or a broken connection. INVARIANT: P8
fn unanswered(status: Status) -> Status {
    let is_unanswered =
        matches!(status.code(), Code::Cancelled | Code::DeadlineExceeded | Code::Unknown | Code::Unavailable);
    if !is_unanswered || status.get_error_details().error_info().is_some() {
        return status;
    }
    let id = hex::encode(&*LATEST_COMMAND_ID.lock());
    let details =
        ErrorDetails::with_error_info("OUTCOME_UNKNOWN", "only1mcp", [("command_id".to_owned(), id)]);
    let message =
        format!("no response was received ({}), and the change may have been applied", status.message());
    Status::with_error_details(status.code(), message, details)
}

impl Session {
    /// Sends a write, again and again until its outcome is known or the timeout has passed.
    pub(crate) fn send<Q: Rpc>(&self, request: impl IntoRequest<Q>) -> PendingResponse<Q> {
        Box::pin(self.call(request).map_err(unanswered))
    }

    /// Prints the result of a write. Errors: not every node applied it in time, though `--wait` asked for that; the
    /// write itself stands.
    pub(crate) fn report_write(
        &self,
        what: &str,
        result: Option<pb::WriteResult>,
        more: Value,
    ) -> anyhow::Result<()> {
        let result = result.context("the node's answer is incomplete")?;
        warn(&result.warnings);
        let mut record = json!({
            "log_index": result.log_index,
            "command_id": hex::encode(&result.command_id),
            "everywhere": result.wait() == pb::write_result::Wait::Everywhere,
        });
        if let (Some(record), Value::Object(more)) = (record.as_object_mut(), more) {
            record.extend(more);
        }
        let waited = match result.wait() {
            pb::write_result::Wait::Everywhere => " (applied on every node)",
            pb::write_result::Wait::NotAsked | pb::write_result::Wait::Incomplete => "",
        };
        // A secret, or an id that the next command needs, goes to standard output alone, for a file or a pipe.
        let (what, shown) = what.split_once('\n').map_or((what, None), |(what, shown)| (what, Some(shown)));
        let sentence = format!("{what}{waited}");
        match shown.filter(|_| self.printer.is_table()) {
            Some(shown) => {
                eprintln!("{sentence}");
                line(shown)?;
            }
            None => self.printer.done(&sentence, &record)?,
        }
        if result.wait() == pb::write_result::Wait::Incomplete {
            anyhow::bail!(
                "the change was made, but not every node confirmed it in time; repeat the command with \
                 --wait, --command-id {} and a longer --timeout",
                hex::encode(&result.command_id)
            );
        }
        Ok(())
    }
}
