//! Proposals that a node makes on its own behalf.

use std::ops::ControlFlow;

use only1mcp_consensus::{Committed, Handle};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::time::TimestampMs;
use only1mcp_tls::host::HostClock;
use tokio::time::{Duration, Instant};

const UPDATE_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns an entry that a node proposes for itself.
pub fn node_entry(node: NodeId, command: Command) -> Entry {
    Entry::of_node(node, TimestampMs(HostClock.now_ms()), command)
}

/// Proposes a command on behalf of this node itself.
pub async fn propose_own(handle: &Handle, command: Command, within: Duration) -> anyhow::Result<Committed> {
    let entry = Entry::of_node(handle.node(), TimestampMs(handle.now_ms()), command);
    Ok(handle.propose(entry, Instant::now() + within).await?)
}

/// Makes one attempt to update `what` in this node's record, and logs a failure. Breaks if the cluster rejects the
/// update: a retry would be rejected too, and each rejection is an audit event.
pub async fn update_own_record(handle: &Handle, command: Command, what: &str) -> ControlFlow<()> {
    match propose_own(handle, command, UPDATE_TIMEOUT).await.map(|committed| committed.outcome) {
        Ok(Ok(_)) => {}
        Ok(Err(reason)) => {
            tracing::error!(
                code = "NODE_UPDATE_REJECTED",
                %reason,
                "the cluster rejected this node's {what}: correct the cause and restart the node"
            );
            return ControlFlow::Break(());
        }
        Err(error) => tracing::info!(%error, "the cluster does not have this node's {what} yet"),
    }
    ControlFlow::Continue(())
}
