//! Detects that a leader lacks entries that are committed here, before Raft acts on its messages. Raft assumes that this
//! cannot happen, and would mix the two histories or replace the only copy of this one.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::ids::{AuditIndex, NodeId};
use only1mcp_proto::peer;
use only1mcp_storage::LogDamage;
use tokio::time::{Instant, timeout};
use tonic::Status;

use crate::handle::Handle;
use crate::types::{LogId, RaftVote};

/// The longest wait for one member.
const ASK_TIMEOUT: Duration = Duration::from_secs(3);

/// How entries of a leader relate to this node's log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Comparison {
    /// The leader is deposed, and Raft will reject it.
    Deposed,
    /// One of them rules out an entry that is committed here.
    Contradicts,
    /// The leader has every entry that is committed here.
    Agrees,
    /// Neither is known yet. `differs`: this log has another entry in place of the first.
    Undecided { differs: bool },
}

/// Compares `ids` from the log of the leader with `vote` to this node's log, and records a contradiction.
// INVARIANT: P6
pub async fn compare(handle: &Handle, vote: RaftVote, ids: Vec<LogId>) -> Result<Comparison, Status> {
    #[cfg(feature = "mutants")]
    if crate::mutants::ignores_overwrite() {
        return Ok(Comparison::Agrees);
    }
    let compared = handle.read_raft(move |state| {
        if vote.leader_id < state.vote_ref().leader_id {
            return Comparison::Deposed;
        }
        let Some(committed) = state.local_committed() else { return Comparison::Agrees };
        compare_ids(&ids, *committed, |index| state.log_ids.get(index))
    });
    let comparison = compared.await.ok_or_else(|| unavailable("this node has stopped"))?;
    if comparison == Comparison::Contradicts {
        record(handle).await;
    }
    Ok(comparison)
}

fn compare_ids(ids: &[LogId], committed: LogId, own: impl Fn(u64) -> Option<LogId>) -> Comparison {
    let differs = |id: &LogId| own(id.index).is_some_and(|own| own != *id);
    // Within one log, ids grow with the index.
    let contradicts = |id: &LogId| {
        if id.index <= committed.index { differs(id) || *id > committed } else { *id < committed }
    };
    if ids.iter().any(contradicts) {
        Comparison::Contradicts
    } else if ids.iter().any(|id| id.index >= committed.index && own(id.index) == Some(*id)) {
        Comparison::Agrees
    } else {
        Comparison::Undecided { differs: ids.first().is_some_and(differs) }
    }
}

/// Checks a snapshot that ends with the entry `last` and the event `head`. Its leader has purged the entries that could be
/// compared, so the audit chains are. Without an answer the snapshot is accepted, so that the node can catch up.
pub async fn check_snapshot(
    handle: &Handle,
    vote: RaftVote,
    last: LogId,
    head: ChainHead,
) -> Result<(), Status> {
    let comparison = compare(handle, vote, vec![last]).await?;
    let state = handle.state();
    if !matches!(comparison, Comparison::Undecided { .. }) || last.index <= state.last_applied {
        return Ok(());
    }
    let own = state.chain;
    let differs = if head.index <= own.index {
        head != own
    } else {
        let theirs = ask_hash(handle, NodeId(vote.leader_id.node_id), own.index.0, false).await;
        theirs.is_some_and(|hash| !hash.is_empty() && *hash != own.hash.0)
    };
    if differs {
        record(handle).await;
    }
    Ok(())
}

async fn record(handle: &Handle) {
    let damage = LogDamage::Overwritten { committed: handle.status().committed, first_event: None };
    handle.raft().runtime_config().elect(false);
    handle.gate().recovery.send_modify(|recovery| recovery.damage = Some(damage));
    let _ = handle.store_damage().await;
}

/// If this node's entries were overwritten: notifies the other members, finds the first lost event, and returns why the
/// node must stop. Every later start repeats it.
pub async fn report(handle: &Handle) -> Option<String> {
    let Some(LogDamage::Overwritten { committed, mut first_event }) = handle.log_damage() else {
        return None;
    };
    let members = handle.directory().members(handle.node());
    let notified = join_all(members.into_iter().map(|member| notify(handle, member.node))).await;
    for member in notified {
        if let (Some(member), None) = (member, first_event) {
            first_event = first_difference(handle, member).await;
        }
    }
    let damage = LogDamage::Overwritten { committed, first_event };
    handle.gate().recovery.send_modify(|recovery| recovery.damage = Some(damage));
    let _ = handle.store_damage().await;
    handle.log_problem().map(|problem| format!("this node {problem}"))
}

/// Returns `member` if it was notified.
async fn notify(handle: &Handle, member: Option<NodeId>) -> Option<NodeId> {
    let request = peer::ReportOverwrittenRequest { from: handle.node().0 };
    let send = handle.ask_in_bulk(member?, ASK_TIMEOUT, |mut client| async move {
        client.report_overwritten(request).await
    });
    send.await.and(member)
}

/// Returns the index after the last event that this node and `member` share. The search starts at the head, because old
/// events may be archived.
async fn first_difference(handle: &Handle, member: NodeId) -> Option<u64> {
    let (mut shared, mut lost) = (0_u64, handle.state().chain.index.0.saturating_add(1));
    let mut step = 1_u64;
    while lost.saturating_sub(shared) > 1 {
        let index = lost.saturating_sub(step).max(shared.midpoint(lost));
        let theirs = ask_hash(handle, member, index, step == 1).await?;
        if theirs == own_hash(handle, index).await.ok()? {
            shared = index;
        } else {
            lost = index;
        }
        step = step.saturating_mul(2);
    }
    Some(lost)
}

async fn ask_hash(handle: &Handle, member: NodeId, index: u64, linearizable: bool) -> Option<Bytes> {
    let request = peer::ReadChainHashRequest { from: handle.node().0, index, linearizable };
    let send = handle
        .ask_in_bulk(member, ASK_TIMEOUT, |mut client| async move { client.read_chain_hash(request).await });
    Some(send.await?.hash)
}

/// Answers another member's request for a hash.
pub async fn answer_hash(handle: &Handle, request: peer::ReadChainHashRequest) -> Result<Bytes, Status> {
    if request.linearizable {
        let deadline = Instant::now() + ASK_TIMEOUT;
        let index = handle.read_index(deadline).await.map_err(unavailable)?;
        handle.wait_applied(index, deadline).await.map_err(unavailable)?;
    }
    if matches!(handle.log_damage(), Some(LogDamage::Overwritten { .. })) {
        return Err(unavailable("this node's chain is not the cluster's"));
    }
    own_hash(handle, request.index).await
}

/// Returns the chain's hash at `index`; empty if there is no such event.
async fn own_hash(handle: &Handle, index: u64) -> Result<Bytes, Status> {
    if index == 0 || index > handle.state().chain.index.0 {
        return Ok(Bytes::new());
    }
    let (trail, index) = (handle.trail(), AuditIndex(index));
    let events = match handle.background().run(move || trail.events(index, 1)).await {
        Ok(events) => events,
        Err(_) => timeout(ASK_TIMEOUT, handle.load_audit_events(index, 1))
            .await
            .map_err(unavailable)?
            .map_err(unavailable)?,
    };
    let event = events.first().ok_or_else(|| unavailable("the event is missing"))?;
    Ok(Bytes::copy_from_slice(&event.hash.0))
}

fn unavailable(error: impl ToString) -> Status {
    Status::unavailable(error.to_string())
}

#[cfg(test)]
mod tests {
    use only1mcp_storage::LogPosition;

    use super::*;

    #[test]
    fn only_committed_entries_can_be_contradicted() {
        let at = |term, index| crate::convert::log_id(LogPosition { term, node: 1, index });
        // Entries 3 to 8 are of term 2, and committed up to 6. Earlier ones are purged.
        let own = |index| (3..=8).contains(&index).then(|| at(2, index));
        for (id, expected) in [
            (at(3, 6), Comparison::Contradicts),
            (at(1, 4), Comparison::Contradicts),
            (at(3, 1), Comparison::Contradicts),
            (at(1, 9), Comparison::Contradicts),
            (at(2, 6), Comparison::Agrees),
            (at(2, 5), Comparison::Undecided { differs: false }),
            (at(1, 1), Comparison::Undecided { differs: false }),
            (at(3, 9), Comparison::Undecided { differs: false }),
            (at(3, 7), Comparison::Undecided { differs: true }),
        ] {
            assert_eq!(compare_ids(&[id], at(2, 6), own), expected, "{id}");
        }
    }
}
