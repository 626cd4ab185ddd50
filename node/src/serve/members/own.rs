//! Proposals that a node makes on its own behalf.

use only1mcp_consensus::{Committed, Handle};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::time::TimestampMs;
use tokio::time::{Duration, Instant};

use crate::host::HostClock;

/// Returns an entry that a node proposes for itself.
pub fn node_entry(node: NodeId, command: Command) -> Entry {
    Entry::of_node(node, TimestampMs(HostClock.now_ms()), command)
}

/// Proposes a command on behalf of this node itself.
pub async fn propose_own(handle: &Handle, command: Command, within: Duration) -> anyhow::Result<Committed> {
    let entry = Entry::of_node(handle.node(), TimestampMs(handle.now_ms()), command);
    Ok(handle.propose(entry, Instant::now() + within).await?)
}
