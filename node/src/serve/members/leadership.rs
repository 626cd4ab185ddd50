//! Transfers leadership away from this node before it stops, or when it should not lead.
//!
//! Leadership is also transferred after a node's log was truncated at startup, because the node may have lost entries
//! that it had acknowledged. Before the node contacts its peers, another node is asked to take over, if there is one:
//! a new leader starts by probing every node's log. Nothing is lost, because the next leader must hold all committed
//! entries. With two voters, the leader resends the missing entries.

use only1mcp_consensus::Handle;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::NodeRole;
use only1mcp_proto::peer::{
    self, change_membership_request::Change, change_membership_response::Result as Answer,
};
use tokio::time::{Duration, Instant, sleep, timeout};

/// If there is no leader for this long, no leader's entries are at risk.
const LEADER_WAIT_MAX: Duration = Duration::from_secs(5);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// A successor that does not take over within this time is unreachable or shutting down.
const HAND_OVER_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Returns once leadership has moved to another node, or if there is no other voter to move it to.
pub async fn transfer_leadership(handle: &Handle) {
    let until = Instant::now() + LEADER_WAIT_MAX;
    while Instant::now() < until {
        let voters = other_voters(handle);
        for leader in &voters {
            let Some(successor) = voters.iter().find(|voter| *voter != leader) else { return };
            if leads(handle, *leader).await && transfer(handle, *leader, *successor).await {
                tracing::warn!(from = %leader, to = %successor, "leadership was moved: this node's log was truncated");
                return;
            }
        }
        sleep(RETRY_PAUSE).await;
    }
}

fn other_voters(handle: &Handle) -> Vec<NodeId> {
    let state = handle.state();
    let records = state.nodes.values().map(|record| &record.value);
    records.filter(|r| r.role == NodeRole::Voter && r.id != handle.node()).map(|record| record.id).collect()
}

async fn leads(handle: &Handle, node: NodeId) -> bool {
    let Some(mut client) = handle.peer(node) else { return false };
    let request = peer::StatusRequest { from: handle.node().0, ..Default::default() };
    let answer = timeout(REQUEST_TIMEOUT, client.status(request)).await;
    matches!(answer, Ok(Ok(status)) if status.get_ref().leader == node.0)
}

async fn transfer(handle: &Handle, leader: NodeId, to: NodeId) -> bool {
    let Some(mut client) = handle.peer(leader) else { return false };
    let request = peer::ChangeMembershipRequest {
        from: handle.node().0,
        wait_ms: u64::try_from(REQUEST_TIMEOUT.as_millis()).unwrap_or(u64::MAX),
        change: Some(Change::TransferTo(to.0)),
    };
    let answer = timeout(REQUEST_TIMEOUT, client.change_membership(request)).await;
    matches!(answer, Ok(Ok(answer)) if matches!(answer.get_ref().result, Some(Answer::Accepted(_))))
}

/// If this node leads, transfers leadership to a voter that is ready for it and lags least.
pub async fn hand_over(handle: &Handle, deadline: Instant) {
    let status = handle.status();
    if status.leader != Some(status.node) {
        return;
    }
    let mut others: Vec<_> =
        status.members.iter().filter(|member| member.voter && member.node != status.node).collect();
    others.sort_by_key(|member| member.lag_entries.unwrap_or(u64::MAX));
    let deadline = deadline.min(Instant::now() + HAND_OVER_TIMEOUT);
    let mut successor = others.first().map(|member| member.node);
    for other in &others {
        if handle.would_accept_leadership(other.node, deadline).await {
            successor = Some(other.node);
            break;
        }
    }
    let Some(successor) = successor else { return };
    if let Err(error) = handle.transfer_leader(successor, deadline).await {
        tracing::info!(%error, "leadership was not handed over; the others will elect");
    }
}
