//! The check that every removal of a voter passes.

use futures_util::future::join_all;
use only1mcp_consensus::Handle;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::NodeRole;
use only1mcp_proto::peer::StatusRequest;
use tokio::time::{Duration, timeout};

const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// Errors: too few of the other voters answer this node to form a majority without `node`.
pub async fn check_removal(handle: &Handle, node: NodeId) -> Result<(), String> {
    let state = handle.state();
    let voters = state.nodes.values().map(|record| &record.value).filter(|one| one.role == NodeRole::Voter);
    let (leaving, staying): (Vec<_>, Vec<_>) = voters.partition(|one| one.id == node);
    let answers =
        join_all(staying.iter().take_while(|_| !leaving.is_empty()).map(|one| answers(handle, one.id))).await;
    let silent: Vec<&str> = staying
        .iter()
        .zip(answers)
        .filter(|(_, answers)| !answers)
        .map(|(one, _)| one.name.as_str())
        .collect();
    match leaving.first() {
        Some(leaving) if !silent.is_empty() && silent.len() * 2 >= staying.len() => Err(format!(
            "removing node {node} ({}) would stop the cluster, because the other voters have no majority without {}. \
             Bring back or remove the nodes that do not answer first",
            leaving.name,
            silent.join(", ")
        )),
        _ => Ok(()),
    }
}

async fn answers(handle: &Handle, node: NodeId) -> bool {
    if node == handle.node() {
        return true;
    }
    let Some(mut peer) = handle.peer(node) else { return false };
    let request = StatusRequest { from: handle.node().0, with_digest: false };
    matches!(timeout(STATUS_TIMEOUT, peer.status(request)).await, Ok(Ok(_)))
}
