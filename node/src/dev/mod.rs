//! `only1mcp dev`: a real cluster on this machine. N processes of this same binary with mutual TLS between them, a demo
//! MCP server behind them, two tenants with a key for each built-in role.

mod child;
mod cluster;
mod demo_model;
mod files;
mod fill;
mod fill_controls;
mod login_links;
pub mod mcp_client;
mod plan;
mod ports;
mod sample;
mod seed;
mod summary;
mod tour;
mod tour_budget;
mod tour_flow;

use std::path::PathBuf;
use std::process::ExitCode;

pub use cluster::Cluster;
pub use fill::{FillArgs, run as fill_sample_data};
pub use sample::tools as sample_tools;

use crate::{print, serve};

#[derive(Debug, clap::Args)]
pub struct DevArgs {
    /// Number of nodes. Default: 3, or the size of the existing cluster in the directory.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=7))]
    nodes: Option<u16>,
    /// The directory for all files. An existing cluster in it is restarted.
    #[arg(long, value_name = "DIR", default_value = ".only1mcp-dev")]
    dir: PathBuf,
    /// The first port: each node uses ten, and the demo server one. Default: 7100, or that of the existing cluster.
    #[arg(long, value_name = "PORT")]
    base_port: Option<u16>,
    /// Disable encryption at rest, to inspect the files. Applies only to a new cluster.
    #[arg(long)]
    plaintext: bool,
    /// An additional MCP server for all tenants: NAME=http://… or NAME=command with arguments, quoted as in a shell.
    /// May be repeated.
    #[arg(long, value_name = "NAME=URL-or-command")]
    upstream: Vec<String>,
    /// Start a new cluster with 90 days of generated calls and costs: a company of 200 people, in the tenant `sample`.
    #[arg(long)]
    sample_data: bool,
    /// Add the demo model to an existing cluster that lacks it. A new cluster always has it.
    #[arg(long)]
    demo_model: bool,
    /// Run the README's tour against the cluster, then exit. Fails if any step has an unexpected result.
    #[arg(long)]
    tour: bool,
}

pub async fn run(args: DevArgs) -> anyhow::Result<ExitCode> {
    let mut cluster = tokio::select! {
        started = Cluster::start(&args) => started?,
        () = serve::signals::ended() => return Ok(ExitCode::FAILURE),
    };
    summary::print(&cluster);
    if cfg!(debug_assertions) {
        print::progress("note: this is a debug build; for production or benchmarks, use `cargo xtask dist`");
    }
    crate::confine::warnings().for_each(|warning| print::progress(format!("warning: {warning}")));
    let result = if args.tour {
        tokio::select! {
            played = tour::play(&mut cluster) => played.map(|()| ExitCode::SUCCESS),
            () = serve::signals::ended() => Ok(ExitCode::FAILURE),
        }
    } else {
        tokio::select! {
            () = serve::signals::ended() => Ok(ExitCode::SUCCESS),
            what = cluster.all_ended() => Err(anyhow::anyhow!("{what}; the logs are in {}", cluster.dir.display())),
        }
    };
    print::progress("stopping …");
    cluster.stop().await;
    result
}
