//! `ctl run`: the client's command, which here can also ask the admin API for the gateway's address.

use anyhow::Context as _;
use clap::Args;
use only1::Address;

use crate::client::session::Connection;
use crate::output::{Output, Printer};
use crate::variable;

#[derive(Args, Debug)]
pub(crate) struct RunArgs {
    /// Your tenant's address, as https://HOST/t/TENANT. By default that of your login, or what the admin API reports.
    #[arg(long, env = variable("ONLY1MCP_URL"))]
    url: Option<Address>,
    #[command(flatten)]
    task: only1::run::TaskArgs,
}

/// Returns the command's exit status.
pub(crate) async fn run(connection: &Connection, output: Output, args: RunArgs) -> anyhow::Result<u8> {
    let mut options = connection.client_options(args.url)?;
    if options.key.is_some() && options.url.is_none() && !args.task.watch {
        let address = Box::pin(crate::connect::tenant_address(connection, output)).await;
        let address =
            address.context("the gateway's address is unknown: give --url https://HOST/t/TENANT")?;
        options.url = Some(address.parse().map_err(anyhow::Error::msg)?);
    }
    let run = move || only1::run::run(&options, &Printer::new(output), &args.task, &["ctl", "run"]);
    tokio::task::spawn_blocking(run).await?
}
