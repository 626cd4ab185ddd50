//! `only1mcp cluster recover --unsafe`: lets one node continue after the majority of its cluster was lost.

use std::io::{BufRead as _, IsTerminal as _};
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use only1mcp_consensus::offline::{StoreSurvey, make_sole_voter};
use only1mcp_domain::command::EpochCause;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::NodeRole;
use only1mcp_node_protocols::proofs::stored_seed;
use only1mcp_proofs::SigningKey;
use only1mcp_storage::DataDirectory;
use serde_json::json;

use super::output::Output;
use super::{single_node, stores};
use crate::config::NodeConfig;
use crate::print;
use crate::serve::{Identity, check_certificate};

const COMMAND: &str = "only1mcp cluster recover --unsafe";

/// Make this node the only voter, after a majority of voters is permanently lost.
///
/// Run it on the host of a stopped node. If several survive, choose the one with the longest log; the command prints
/// the log's extent before changing anything. Acknowledged writes that this node lacks are lost. All other members
/// are removed and their certificates barred, even those that may return, and their budget allowances count as spent.
/// The cluster's epoch is incremented, and the audit trail records all of this. Other nodes then join under new
/// names.
///
/// If the lost nodes return and form a majority, they continue as a separate cluster. Make sure that they never
/// return.
#[derive(Args, Debug)]
#[command(
    after_help = "Example:\n  only1mcp cluster recover --unsafe --config node.yaml && only1mcp serve --config node.yaml"
)]
pub struct RecoverArgs {
    /// The configuration of the node.
    #[arg(long, value_name = "FILE", env = crate::ctl::variable("ONLY1MCP_CONFIG"))]
    config: PathBuf,
    /// Accept that acknowledged writes may be lost.
    #[arg(long = "unsafe", required = true)]
    is_unsafe: bool,
    /// Skip the prompt for the cluster's name.
    #[arg(long)]
    yes_i_lost_the_majority: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
}

pub async fn recover(args: &RecoverArgs) -> anyhow::Result<()> {
    ensure!(args.is_unsafe, "this is unsafe, and requires --unsafe");
    let config = NodeConfig::activate(&args.config)?;
    // The certificate may not exist yet.
    if config.peer.tls.cert.exists() {
        check_certificate(&config)?;
    }
    let directory = DataDirectory::existing(&config.data_dir).with_context(|| {
        format!("{}: a node is running on it, or it is not a data directory", config.data_dir.display())
    })?;
    let begun = stores::unfinished(&directory)?;
    ensure!(
        begun.as_deref().is_none_or(|begun| begun == COMMAND),
        "another command was interrupted in this directory: {}; run it again first",
        begun.unwrap_or_default()
    );
    let mut identity = Identity::read(&directory)?.context("this node never joined a cluster")?;
    identity.belong_to(&config.name, &directory)?;
    let node = NodeId(identity.node);
    let keys = stores::keys(&config, &directory).await?;
    let seed = stored_seed(&directory, keys.as_ref())?;
    let signer = seed.map(|seed| Arc::new(SigningKey::from_seed(seed)));
    let stores = stores::open(&directory, keys.as_ref())?;
    let survey = StoreSurvey::of(&stores).context("try `only1mcp doctor` on the directory")?;
    let others = survey.others(node);
    refuse(&survey, node, &others)?;
    if let Some(known) = survey.state.nodes.get(&node) {
        identity.name.clone_from(&known.value.name);
        identity.belong_to(&config.name, &directory)?;
    }
    print_plan(&survey, node, &others);
    confirm(args, &identity.cluster_name)?;

    stores::begin(&directory, COMMAND)?;
    make_sole_voter(&stores, node, &config.name, &config.peer_address())?;
    let cause = EpochCause::MajorityLost { node };
    let state =
        single_node::begin_epoch(&config, stores, node, &survey.state, cause, Vec::new(), signer).await?;
    let identity = Identity { seeds: Vec::new(), ..identity };
    identity.write(&directory)?;
    stores::end(&directory)?;
    let epoch = state.cluster.as_ref().map_or(0, |cluster| cluster.epoch);
    match args.output {
        Output::Json => println!(
            "{:#}",
            json!({
                "node": node.0, "epoch": epoch, "removed": others.iter().map(|node| node.0).collect::<Vec<_>>(),
                "log_index": state.last_applied, "audit_index": state.chain.index.0,
                "audit_hash": state.chain.hash.to_string(),
            })
        ),
        Output::Table => println!(
            "node {node} is the only member now, in epoch {epoch}; {} events.\nStart it with `only1mcp serve`; other nodes \
             join by `only1mcp ctl cluster join-token`, \
             or with a list of peers once their former ids are in `cluster.readmit`.",
            state.chain.index
        ),
    }
    Ok(())
}

fn refuse(survey: &StoreSurvey, node: NodeId, others: &[NodeId]) -> anyhow::Result<()> {
    let Some(record) = survey.state.nodes.get(&node).map(|record| &record.value) else {
        bail!("node {node} is not a member as far as it knows: it has too little data to recover from");
    };
    ensure!(record.role != NodeRole::Removed, "node {node} was removed from its cluster");
    ensure!(!others.is_empty(), "node {node} is the only member: start it with `only1mcp serve`");
    Ok(())
}

/// Prints what will be done, and what may be lost by it.
fn print_plan(survey: &StoreSurvey, node: NodeId, others: &[NodeId]) {
    let state = &survey.state;
    let name = |id: &NodeId| state.nodes.get(id).map_or("", |record| record.value.name.as_str()).to_owned();
    print::progress(format!(
        "node {node} has the log up to entry {}; it knew entry {} to be committed, and has applied {}.",
        survey.last_index, survey.committed_index, state.last_applied
    ));
    print::progress(format!(
        "Entries after {} that others acknowledged will be lost. Entries up to it will count, also those that were never \
         acknowledged.",
        survey.last_index
    ));
    for other in others {
        print::progress(format!(
            "Node {other} ({}) will be removed and its certificate barred; {} count as spent.",
            name(other),
            forfeited(survey, *other)
        ));
    }
    if !survey.lacking.is_empty() {
        let (first, last) = (survey.lacking.first(), survey.lacking.last());
        let events = first.zip(last).map(|(first, last)| format!("{} to {}", first.first, last.last));
        print::progress(format!(
            "{} segments of the audit trail, within events {}, are not on this node: import them from a backup \
             with `only1mcp cluster import-segments` before you start it.",
            survey.lacking.len(),
            events.unwrap_or_default()
        ));
    }
}

/// Describes a node's allowances. They are counted only if the rows are current, because later entries may lend more.
fn forfeited(survey: &StoreSurvey, node: NodeId) -> String {
    if survey.state.last_applied < survey.last_index {
        return format!("all allowances that it holds at entry {}", survey.last_index);
    }
    let accounts = survey.state.ledger.accounts.values();
    let count = accounts.filter(|account| account.lent_to(node).outstanding > 0).count();
    format!("its allowances on {count} accounts")
}

fn confirm(args: &RecoverArgs, cluster: &str) -> anyhow::Result<()> {
    if args.yes_i_lost_the_majority {
        return Ok(());
    }
    ensure!(std::io::stdin().is_terminal(), "nothing was done: confirm with --yes-i-lost-the-majority");
    print::progress(format!("Type the name of the cluster, {cluster}, to continue:"));
    let mut typed = String::new();
    std::io::stdin().lock().read_line(&mut typed)?;
    ensure!(typed.trim() == cluster, "nothing was done: that is not its name");
    Ok(())
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::State;

    use super::*;

    #[test]
    fn allowances_are_not_counted_from_stale_rows() {
        for (last_index, expected) in
            [(0, "its allowances on 0 accounts"), (1, "all allowances that it holds at entry 1")]
        {
            let survey =
                StoreSurvey { state: State::default(), last_index, committed_index: 0, lacking: Vec::new() };
            assert_eq!(forfeited(&survey, NodeId(2)), expected);
        }
    }
}
