//! Runs consensus on a single node without peers: it becomes the leader, begins an epoch, and stops.

use std::sync::Arc;

use anyhow::ensure;
use only1mcp_consensus::offline::NoPeers;
use only1mcp_consensus::{Consensus, Options, Stores, Timing};
use only1mcp_domain::State;
use only1mcp_domain::command::{BeginEpoch, Command, EpochCause};
use only1mcp_domain::ids::{NodeId, PrincipalId};
use only1mcp_proofs::SigningKey;
use tokio::time::{Duration, Instant};

use crate::config::NodeConfig;
use crate::serve::ports::wall_clock::WallClock;
use crate::serve::socket_entry;

/// How long the node may take to become the leader. It applies the whole log first, and waits out its election
/// timeouts.
const LEAD: Duration = Duration::from_secs(120);

/// Begins an epoch on stores whose only voter is `node`, then has `further` commands applied. Returns the resulting
/// state, which is durable. `signer` is the node's key, if the cluster knows it, and signs the proposals. INVARIANT: P3
pub async fn begin_epoch(
    config: &NodeConfig,
    stores: Stores,
    node: NodeId,
    before: &State,
    cause: EpochCause,
    further: Vec<Command>,
    signer: Option<Arc<SigningKey>>,
) -> anyhow::Result<Arc<State>> {
    let Some(cluster) = &before.cluster else { anyhow::bail!("the cluster is not formed") };
    let settings = &cluster.settings.value;
    let mut options = Options::new(node, config.name.clone(), config.peer_address(), Arc::new(WallClock));
    options.cluster_name = settings.cluster_name.clone();
    options.timing = Timing::of_settings(settings);
    options.signer = signer;
    let consensus = Consensus::start(options, stores, Arc::new(NoPeers)).await?;
    let handle = consensus.handle();
    let by = PrincipalId::new("host")?;
    let epoch = cluster.epoch.saturating_add(1);
    let begin = Command::BeginEpoch(Box::new(BeginEpoch { epoch, cause }));
    let until = Instant::now() + LEAD;
    let committed = handle.propose(socket_entry(&by, begin), until).await?;
    committed.outcome.map_err(|rejection| anyhow::anyhow!("{rejection} ({})", rejection.code()))?;
    let mut state = handle.wait_applied(committed.log_index, until).await?;
    for command in further {
        let committed = handle.propose(socket_entry(&by, command), until).await?;
        committed.outcome.map_err(|rejection| anyhow::anyhow!("{rejection} ({})", rejection.code()))?;
        state = handle.wait_applied(committed.log_index, until).await?;
    }
    handle.shutdown().await?;
    let begun = state.cluster.as_ref().map_or(0, |cluster| cluster.epoch);
    ensure!(begun == epoch, "epoch {begun} was started instead of {epoch}");
    Ok(state)
}
