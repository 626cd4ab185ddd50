//! `ctl runs`: lists runs as trees, and stops them.

use clap::Subcommand;
use only1::own::{RUN_COLUMNS, RunRow, run_tree};
use only1mcp_connect::to_json;
use only1mcp_proto::admin as pb;
use serde_json::json;

use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::identity::key::{key_id, sees_only_own_keys};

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
            let rows = all(session, &tenant, principal).await?;
            let records = rows.iter().map(|row| row.to_json(is_table)).collect();
            session.list_with_names(&tenant, &RUN_COLUMNS, records).await
        }
        Command::Stop { id, tenant, write } => {
            // The same request would revoke any key.
            let is_run = all(session, &tenant, String::new()).await?.iter().any(|row| row.id == id);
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

async fn all(session: &Session, tenant: &str, principal: String) -> anyhow::Result<Vec<RunRow>> {
    let records = if principal.is_empty() && sees_only_own_keys(session, tenant).await {
        session.call(pb::ListOwnKeysRequest { consistency: session.consistency(), runs: true }).await?.records
    } else {
        let tenant = tenant.to_owned();
        session.list_all(pb::ListKeysRequest { tenant, principal, runs: true, ..Default::default() }).await?
    };
    Ok(run_tree(&to_json("ListKeysResponse", &pb::ListKeysResponse { records, ..Default::default() })?))
}
