//! Finishes removals that a former leader began. A removal is an entry that bars the node's name, followed by a Raft
//! membership change. If the leader dies between the two, the barred node still counts in quorums.

use only1mcp_cluster::idle;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::NodeRole;
use only1mcp_domain::outcome::Effect;
use openraft::async_runtime::WatchReceiver as _;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::{Duration, Instant, sleep};

use crate::handle::{Handle, WeakHandle};
use crate::membership::{Change, ChangeOutcome};

/// The longest time for one attempt.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
/// The delay between attempts, because there may be no quorum.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Runs until Raft stops. Checks whenever leadership, membership or a node's record changes.
pub async fn run(weak: WeakHandle) {
    let Some(handle) = weak.upgrade() else { return };
    let (mut metrics, mut changes) = (handle.raft().server_metrics(), handle.changes());
    drop(handle);
    loop {
        let Some(handle) = weak.upgrade() else { return };
        if handle.stopped_because().is_some() {
            return;
        }
        if let Some(node) = unfinished_removal(&handle) {
            finish_removal(&handle, node).await;
            continue;
        }
        // Dropped while waiting, so that this task does not keep a stopped node alive.
        drop(handle);
        tokio::select! {
            biased;
            changed = idle(metrics.changed()) => if changed.is_err() { return },
            () = nodes_changed(&mut changes) => {}
        }
    }
}

/// Waits until the records of nodes may have changed.
async fn nodes_changed(changes: &mut tokio::sync::broadcast::Receiver<std::sync::Arc<crate::AppliedNote>>) {
    loop {
        match changes.recv().await {
            Ok(note) if note.resync || note.effects.contains(&Effect::NodesChanged) => return,
            Ok(_) => {}
            Err(RecvError::Lagged(_)) => return,
            // The state machine has ended. The caller learns it from the metrics.
            Err(RecvError::Closed) => std::future::pending().await,
        }
    }
}

/// If this node leads, returns a removed node that is still a member of Raft.
fn unfinished_removal(handle: &Handle) -> Option<NodeId> {
    let metrics = handle.raft().metrics().borrow_watched().clone();
    if metrics.current_leader != Some(handle.node().0) {
        return None;
    }
    let state = handle.state();
    let membership = metrics.membership_config.membership();
    let mut members = membership.nodes().map(|(id, _)| NodeId(*id));
    members.find(|id| state.nodes.get(id).is_some_and(|record| record.value.role == NodeRole::Removed))
}

/// Removes `node` from Raft's membership. The node that proposed the removal tries the same; one of the two finds it
/// done.
async fn finish_removal(handle: &Handle, node: NodeId) {
    let change = Change::Remove(node);
    let why = match handle.change_here(&change, Instant::now() + CHANGE_TIMEOUT).await {
        ChangeOutcome::Done => return,
        ChangeOutcome::NotLeader { .. } => "this node no longer leads".to_owned(),
        ChangeOutcome::Unknown { detail } | ChangeOutcome::Refused { detail } => detail,
    };
    tracing::info!(%node, why, "a removed node is still a member; retrying its removal");
    sleep(RETRY_PAUSE).await;
}
