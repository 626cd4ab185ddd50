//! `ctl budget recall`: has nodes return the allowances that they do not need, so that other nodes can have them.

use clap::Args;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use super::accounts::limit_text;
use super::command::amount_text;
use crate::client::session::Session;

pub(crate) const EXAMPLE: &str = "Examples:
  Unused allowances of one budget:
    only1mcp ctl budget recall monthly
  Unused allowances of every limit:
    only1mcp ctl budget recall

A node that still takes calls under the limit gets a new allowance. A node that does not answer keeps what it has: wait
for the node, or see `budget force-close`.";

#[derive(Args, Debug)]
pub(crate) struct RecallArgs {
    /// A budget's id, or a limit as `budget show` names it; every limit by default.
    limit: Option<String>,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(crate) async fn run(session: &Session, args: RecallArgs) -> anyhow::Result<()> {
    let limit = args.limit.as_deref().map(limit_text).unwrap_or_default();
    let request = pb::RecallRequest { tenant: args.tenant, limit };
    let nodes = session.call_once(request).await?.nodes;
    let columns = [("NODE", "node"), ("CAME BACK", "came_back"), ("ACCOUNTS", "accounts")];
    session.printer.list(&columns, nodes.iter().map(to_json).collect())
}

fn to_json(node: &pb::NodeRecall) -> Value {
    let amounts: serde_json::Map<String, Value> =
        node.amounts.iter().map(|amount| (amount.measure.clone(), json!(amount.amount))).collect();
    let texts: Vec<String> =
        node.amounts.iter().map(|amount| amount_text(&amount.measure, &amount.amount)).collect();
    let came_back = match (node.answered, node.more) {
        (false, _) => "no answer".to_owned(),
        (true, false) if texts.is_empty() => "nothing".to_owned(),
        (true, false) => texts.join(", "),
        (true, true) => format!("{} (there is more: run the command again)", texts.join(", ")),
    };
    json!({
        "node": node.node,
        "answered": node.answered,
        "came_back": came_back,
        "amounts": amounts,
        "accounts": node.accounts,
        "more": node.more,
    })
}
