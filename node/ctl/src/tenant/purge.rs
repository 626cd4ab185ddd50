//! `ctl tenant purge`.

use std::time::Duration;

use clap::Args;
use only1mcp_proto::admin as pb;
use serde_json::json;

use super::command::get;
use crate::client::session::Session;
use crate::client::write::WriteArgs;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Args, Debug)]
#[command(
    after_help = "The cluster purges in the background. With --wait, the command returns when that is done."
)]
pub(crate) struct PurgeArgs {
    /// The id of the tenant.
    id: String,
    /// Confirms that the data is deleted permanently, whatever its retention.
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    write: WriteArgs,
}

pub(super) async fn run(session: &Session, PurgeArgs { id, yes, write }: PurgeArgs) -> anyhow::Result<()> {
    anyhow::ensure!(
        yes,
        "this permanently deletes the data of {id}: export what you must keep, then add --yes"
    );
    let request = pb::PurgeTenantRequest { options: write.options(), tenant: id.clone() };
    let waits = request.options.as_ref().is_some_and(|options| options.wait);
    let result = session.send(request).await?.result;
    if waits && session.printer.is_table() {
        eprintln!("waiting for the purge; `ctl audit retention show` reports errors that delay it");
    }
    let mut purge = get(session, id.clone()).await?.purge;
    while waits && purge != "done" {
        tokio::time::sleep(POLL_INTERVAL).await;
        purge = get(session, id.clone()).await?.purge;
    }
    session.report_write(
        &format!("the purge of tenant {id} is {purge}"),
        result,
        json!({"tenant": id, "purge": purge}),
    )
}
