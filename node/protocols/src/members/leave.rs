//! The steps by which a node leaves its cluster permanently.

use only1mcp_consensus::{Handle, WAS_REMOVED};
use only1mcp_domain::State;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::NodeRole;
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::close_journal_entry;
use tokio::time::{Duration, Instant, sleep, timeout, timeout_at};

use crate::erasure::PersonalKeys;
use crate::members::leadership::hand_over;

const RETRY_PAUSE: Duration = Duration::from_millis(200);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
const STATUS_INTERVAL: Duration = Duration::from_secs(2);

fn others(state: &State, own: NodeId) -> impl Iterator<Item = NodeId> + '_ {
    let others = state.nodes.values().map(|record| &record.value);
    others.filter(move |node| node.role != NodeRole::Removed && node.id != own).map(|node| node.id)
}

/// Waits until another member holds every key that opens personal data, because this node destroys its own when it
/// leaves.
/// Errors: no member does by `deadline`.
// INVARIANT: P6
pub async fn wait_for_key_holder(handle: &Handle, deadline: Instant) -> anyhow::Result<()> {
    while !is_readable_without(&handle.state(), handle.node()) {
        anyhow::ensure!(
            Instant::now() < deadline,
            "no other node holds the keys for personal data yet, which this one would destroy: ensure that the others can reach their \
             key source (`only1mcp doctor`), then let it leave"
        );
        sleep(RETRY_PAUSE).await;
    }
    Ok(())
}

fn is_readable_without(state: &State, own: NodeId) -> bool {
    is_readable_by(state, others(state, own))
}

/// Whether one of `nodes` reported that it holds every generation by which personal keys are wrapped.
fn is_readable_by(state: &State, mut nodes: impl Iterator<Item = NodeId>) -> bool {
    let erasure = &state.erasure;
    let Some(check) = erasure.check.filter(|_| erasure.generation > 0) else { return true };
    let wrapped = state.subjects.values().filter_map(|subject| subject.key.as_ref());
    let oldest = wrapped.map(|key| key.generation).min().unwrap_or(erasure.generation);
    nodes.any(|node| {
        erasure.held.get(&node).is_some_and(|held| {
            let newest = held.newest > erasure.generation
                || (held.newest == erasure.generation && held.check == check);
            newest && held.oldest <= oldest
        })
    })
}

/// Asks the leader to remove this node, after giving up leadership if it leads itself. Once a node's name is barred its
/// peers ignore it, so another node has to do both steps of the removal.
pub async fn request_removal(handle: &Handle, deadline: Instant) -> anyhow::Result<()> {
    let node = handle.node();
    let entry = close_journal_entry(&handle.state(), node, TimestampMs(handle.now_ms()));
    let closed = handle.propose(entry, Instant::now() + PROPOSE_TIMEOUT).await?;
    closed.outcome.map_err(|rejection| anyhow::anyhow!("{rejection}"))?;
    let mut last = "no leader is known".to_owned();
    while Instant::now() < deadline {
        let leader = handle.status().leader;
        if leader == Some(node) {
            hand_over(handle, deadline).await;
        } else if let Some(mut leader) = leader.and_then(|leader| handle.peer(leader)) {
            let request = only1mcp_proto::peer::LeaveRequest { from: node.0, lose_journal: false };
            match timeout_at(deadline, leader.leave(request)).await {
                Ok(Ok(_)) => return Ok(()),
                Ok(Err(status)) if status.code() == tonic::Code::FailedPrecondition => {
                    anyhow::bail!("{}", status.message());
                }
                Ok(Err(status)) => status.message().clone_into(&mut last),
                Err(_) => "the leader does not answer".clone_into(&mut last),
            }
        }
        sleep(RETRY_PAUSE).await;
    }
    anyhow::bail!("it is unknown whether the node was removed: {last}; check with `ctl cluster status`")
}

/// Waits until a majority of the other members reports that this node was removed. The node then destroys keys
/// irreversibly, so a single faulty or malicious member must not be enough.
// INVARIANT: P6
pub async fn wait_until_removed(handle: &Handle) {
    loop {
        sleep(STATUS_INTERVAL).await;
        let members = others(&handle.state(), handle.node()).count();
        if count_removal_reports(handle).await > members / 2 {
            return;
        }
    }
}

/// Destroys this node's keys for personal data, because later erasures no longer reach a removed node.
pub async fn destroy_keys(handle: &Handle, personal: &PersonalKeys) {
    let forgotten = match is_readable_without(&handle.state(), handle.node()) {
        true => personal.forget_all().await,
        false => Err(anyhow::anyhow!("as far as this node knows, no other node has the keys")),
    };
    if let Err(error) = forgotten {
        tracing::error!(code = "GENERATIONS_KEPT", %error, "the keys for personal data are still here: destroy this directory and its keys once no other node needs them");
    }
}

/// Returns how many other members report that this node was removed.
pub async fn count_removal_reports(handle: &Handle) -> usize {
    let (state, node) = (handle.state(), handle.node());
    let mut count: usize = 0;
    for other in others(&state, node) {
        let Some(mut peer) = handle.peer(other) else { continue };
        let request = only1mcp_proto::peer::StatusRequest { from: node.0, with_digest: false };
        if let Ok(Err(status)) = timeout(STATUS_TIMEOUT, peer.status(request)).await
            && status.code() == tonic::Code::PermissionDenied
            && status.message() == WAS_REMOVED
        {
            count += 1;
        }
    }
    count
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{Digest, PrincipalId, SubjectKeyId, TenantId};
    use only1mcp_domain::model::{HeldGenerations, Subject, WrappedKey};

    use super::*;

    const CHECK: Digest = Digest([1; 32]);

    /// Whether the node may leave while generation 3 is in force and node 2, which stays, holds the generations `held`.
    fn may_leave(persons_in: u32, held: Option<(u32, u32, Digest)>) -> bool {
        let mut state = State::default();
        (state.erasure.generation, state.erasure.check) = (3, Some(CHECK));
        if let Some((oldest, newest, check)) = held {
            let held = HeldGenerations { oldest, newest, check, destroyed_at: TimestampMs(0) };
            state.erasure.held.insert(NodeId(2), held);
        }
        let key = WrappedKey { id: SubjectKeyId([1; 16]), generation: persons_in, bytes: Vec::new() };
        let person = (TenantId::new("acme").unwrap(), PrincipalId::new("ann").unwrap());
        state.subjects.insert(person, Subject { key: Some(key), ..Subject::default() });
        assert!(!is_readable_by(&state, std::iter::empty()), "nobody stays");
        is_readable_by(&state, std::iter::once(NodeId(2)))
    }

    #[test]
    fn node_with_the_only_keys_may_not_leave() {
        let other = Digest([2; 32]);
        assert!(may_leave(3, Some((3, 3, CHECK))));
        assert!(may_leave(3, Some((3, 4, other))), "it has the next one already");
        assert!(may_leave(2, Some((2, 3, CHECK))));
        assert!(!may_leave(2, Some((3, 3, CHECK))), "not all are wrapped anew yet");
        assert!(!may_leave(3, Some((3, 3, other))));
        assert!(!may_leave(3, None));
    }
}
