//! `ctl runs`: lists runs as trees, and stops them.

use clap::Subcommand;
use only1mcp_client::runs::{RunRow, tree};
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::identity::key::{key_id, sees_only_own_keys};
use crate::parse::{time_text, usd_text};

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Lists running and recently ended runs: the tenant's if you may list its keys, or else your own.
    ///
    /// The figures of a run include the runs nested in it. For earlier runs, see `ctl cost report --by run`.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
        /// Only the runs of this principal.
        #[arg(long, default_value = "")]
        principal: String,
    },
    /// Stops a run and the runs nested in it. Your own need no permission.
    ///
    /// Their calls are refused from then on. Their processes keep running.
    Stop {
        /// The id of the run.
        #[arg(value_parser = key_id)]
        id: String,
        #[arg(long, default_value = "")]
        tenant: String,
        #[command(flatten)]
        write: WriteArgs,
    },
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::List { tenant, principal } => {
            let is_table = session.printer.is_table();
            let rows = tree(all(session, &tenant, principal).await?);
            let columns = [
                ("ID", "id"),
                ("NAME", "name"),
                ("PRINCIPAL", "principal"),
                ("STATUS", "status"),
                ("SPEND", "spend"),
                ("MODEL CALLS", "model_calls"),
                ("TOOL CALLS", "tool_calls"),
                ("REFUSED", "refusals"),
                ("EXPIRES", "expires_at"),
            ];
            session
                .list_with_names(&tenant, &columns, rows.iter().map(|row| to_json(row, is_table)).collect())
                .await
        }
        Command::Stop { id, tenant, write } => {
            // The same request would revoke any key.
            let is_run = all(session, &tenant, String::new())
                .await?
                .iter()
                .flat_map(|one| &one.key)
                .any(|key| key.id == id);
            anyhow::ensure!(is_run, "you have no access to a run {id}: see `ctl runs list`");
            let request = pb::RevokeKeyRequest {
                options: write.options(),
                tenant,
                key_id: id.clone(),
                ..Default::default()
            };
            let result = session.send(request).await?.result;
            session.report_write(&format!("run {id} is stopped"), result, json!({"id": id}))
        }
    }
}

async fn all(session: &Session, tenant: &str, principal: String) -> anyhow::Result<Vec<pb::KeyRecord>> {
    if principal.is_empty() && sees_only_own_keys(session, tenant).await {
        let request = pb::ListOwnKeysRequest { consistency: session.consistency(), runs: true };
        return Ok(session.call(request).await?.records);
    }
    let request =
        pb::ListKeysRequest { tenant: tenant.to_owned(), principal, runs: true, ..Default::default() };
    Ok(session.list_all(request).await?)
}

fn to_json(row: &RunRow, is_indented: bool) -> Value {
    let RunRow { depth, key, run, status } = row;
    let indent =
        if is_indented && *depth > 0 { format!("{}└ ", "· ".repeat(depth - 1)) } else { String::new() };
    json!({
        "id": format!("{indent}{}", key.id),
        "parent": row.parent(),
        "name": key.label,
        "principal": key.principal,
        "status": status,
        "spend": row.spend(),
        "cost_usd": usd_text(run.usage.cost_pico_usd),
        "budget_usd": run.budget_pico_usd.map(usd_text),
        "model_calls": run.usage.model_calls,
        "tool_calls": run.usage.tool_calls,
        "refusals": run.usage.refusals,
        "open_calls": run.usage.open_calls(),
        "unpriced_calls": run.usage.unpriced_calls,
        "created_at": time_text(key.created_at_ms),
        "expires_at": key.expires_at_ms.map(time_text),
        "ended_at": key.revoked_at_ms.map(time_text),
    })
}
