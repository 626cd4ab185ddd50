//! The subcommands of `ctl flow`.

use clap::{Args, Subcommand};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use super::{exposure, label};
use crate::client::session::Session;
use crate::client::write::WriteArgs;

pub(crate) const LABELS: [&str; 3] = ["untrusted", "private", "outward"];
/// The labels to which a key can be exposed.
pub(crate) const SOURCES: [&str; 2] = ["untrusted", "private"];

pub(crate) const EXAMPLE: &str =
    "Example: hold outward calls for approval once a key has read both a web page and customer data.
  only1mcp ctl flow label set web --tools 'web__*' --labels untrusted,outward
  only1mcp ctl flow label set crm --tools 'crm__*' --labels private
  only1mcp ctl flow label set mail --tools mail__send --labels outward
  only1mcp ctl restriction set exfiltration --tools '*' --everyone --require-approval \\
      --if-label outward --if-exposed-to untrusted,private

With `deny set` and the same conditions, such calls are refused. With --observe, they are only recorded.";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Tool labels: which tools read untrusted content, read private data, or send outward.
    #[command(subcommand)]
    Label(label::Command),
    /// Lists the keys and logins that have read untrusted or private content.
    List {
        /// Only those of this principal.
        #[arg(long, default_value = "")]
        principal: String,
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Shows the calls by which a key or login read such content.
    Show(KeyArgs),
    /// Forgets what a key or login has read. Do this only after its agent has started a new conversation.
    Clear {
        #[command(flatten)]
        key: KeyArgs,
        #[command(flatten)]
        write: WriteArgs,
    },
}

#[derive(Args, Debug)]
pub(crate) struct KeyArgs {
    /// The id of the key or login, as `ctl flow list` shows it.
    #[arg(value_name = "KEY")]
    pub(super) id: String,
    #[arg(long, default_value = "")]
    pub(super) tenant: String,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Label(command) => Box::pin(label::run(session, command)).await,
        Command::List { principal, tenant } => Box::pin(exposure::list(session, &tenant, &principal)).await,
        Command::Show(key) => Box::pin(exposure::show(session, &key)).await,
        Command::Clear { key, write } => Box::pin(exposure::clear(session, &key, write)).await,
    }
}

pub(super) fn record_name(kind: &str, tenant: &str, name: &str) -> Option<pb::RecordName> {
    Some(pb::RecordName { kind: kind.to_owned(), tenant: tenant.to_owned(), name: name.to_owned() })
}

pub(super) fn plain_record(known: pb::KnownRecord) -> Option<m::plain_record::Kind> {
    let pb::record::Kind::Plain(plain) = known.record?.kind? else { return None };
    plain.kind
}
