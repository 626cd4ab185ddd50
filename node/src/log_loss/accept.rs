//! `only1mcp cluster accept-log-loss`: lets a node vote although it may have lost entries.

use std::path::PathBuf;

use anyhow::{bail, ensure};
use clap::Args;
use serde_json::json;

use crate::config::NodeConfig;
use crate::offline::output::Output;
use crate::serve::control::{self, ControlAnswer, ControlRequest};

const RISK: &str = "writes that only this node and the absent voters had acknowledged are then lost: revoked keys may \
                    work again, and calls may be missing from the audit trail";

/// Let this host's node vote although it may have lost log entries.
///
/// A node whose Raft log was truncated or rolled back reports LOG_INCOMPLETE, and withholds its vote until the other
/// voters confirm what it lost. Start them if you can: that loses nothing. Use this command only if a voter is
/// permanently lost, and the cluster has no quorum without this node.
///
/// Writes that only this node and the absent voters had acknowledged are lost. Revoked keys may work again, and calls
/// may be missing from the audit trail. The node must be running, and records the decision as an alarm.
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  only1mcp cluster accept-log-loss --unsafe --config node.yaml")]
pub struct AcceptArgs {
    /// The configuration of the node.
    #[arg(long, value_name = "FILE", env = crate::ctl::variable("ONLY1MCP_CONFIG"))]
    config: PathBuf,
    /// Accept that acknowledged writes may be lost.
    #[arg(long = "unsafe")]
    is_unsafe: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
}

pub async fn accept(args: &AcceptArgs) -> anyhow::Result<()> {
    ensure!(args.is_unsafe, "nothing was done. Confirm with --unsafe; {RISK} (LOG_LOSS_UNCONFIRMED)");
    let config = NodeConfig::activate(&args.config)?;
    let node = match control::request(&config.control_socket(), &ControlRequest::AcceptLogLoss).await? {
        ControlAnswer::LogLossAccepted { node } => node,
        ControlAnswer::Failed { code, message } => bail!("{message} ({code})"),
        _ => bail!("the node's answer does not match the request"),
    };
    match args.output {
        Output::Json => println!("{:#}", json!({ "node": node, "accepted": true })),
        Output::Table => println!(
            "Node {node} votes again. Acknowledged writes may be lost: repeat recent revocations, and replace the lost voter."
        ),
    }
    Ok(())
}
