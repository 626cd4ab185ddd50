//! `ctl cluster replace`: removes a dead node, and creates the join token for its replacement.

use anyhow::Context as _;
use only1mcp_proto::admin as pb;
use serde_json::json;

use super::member::Member;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse::{lifetime_ms, time_text};

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// The dead node's name or id.
    node: String,
    /// How long the replacement's join token is valid, or the time at which it expires.
    #[arg(long, value_parser = lifetime_ms, default_value = "1h")]
    ttl: u64,
    /// Replace the node even if it answers. A working node should leave by `only1mcp leave` instead: then nothing is
    /// lost.
    #[arg(long)]
    although_it_answers: bool,
}

/// Removes the dead node before its replacement joins. To add the replacement first would gain nothing: four voters
/// with one dead survive no more losses than three with one dead. Three live voters survive one.
pub(crate) async fn run(session: &Session, args: Args) -> anyhow::Result<()> {
    let node = Member::find(session, &args.node).await?;
    let member = node.status.as_ref().filter(|member| member.role != "removed");
    anyhow::ensure!(
        member.with_context(|| format!("{node} is not a member"))?.reachable != Some(true)
            || args.although_it_answers,
        "{node} answers: let it leave (`only1mcp leave` on its host), or pass --although-it-answers"
    );
    let write = WriteArgs::default();
    let request = pb::CreateJoinTokenRequest { options: write.options(), ttl_ms: args.ttl };
    let token = session.send(request).await?;
    let write = WriteArgs::default();
    let request = pb::RemoveNodeRequest { options: write.options(), node: node.id, lose_journal: true };
    let removed = session.send(request).await?;
    let until = time_text(token.expires_at_ms);
    let text = format!(
        "{node} is removed, and its name is barred; its successor joins under a new name with this token, valid \
         until {until} and shown only once\n{}",
        token.token
    );
    let record = json!({
        "node": node.id, "token_id": token.token_id, "token": token.token, "expires_at": until,
    });
    eprintln!(
        "note: if the nodes have cluster.peers, add the successor to that list instead of using the token"
    );
    session.report_write(&text, removed.result, record)
}
