//! Starts an election as soon as the lease of a dead leader has expired.
//!
//! Raft waits for the lease and then for a random election timeout, because a silent leader may only be slow. A leader
//! whose peer port refuses connections is not slow, so its followers skip the timeout. They start with a pre-vote,
//! which voters refuse during a lease, so a wrong guess cannot depose a leader that a quorum still hears.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::ids::NodeId;
use openraft::async_runtime::WatchReceiver as _;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use crate::handle::{Handle, WeakHandle};
use crate::options::Timing;
use crate::unreachable_leader::UnansweredCalls;

#[derive(Default)]
pub struct LeaderContact {
    /// When this node last answered an append of its leader. The lease that it granted ends no later than one
    /// `election_ms_max` afterward.
    heard: Mutex<Option<Instant>>,
    pub calls: UnansweredCalls,
}

impl LeaderContact {
    pub fn record(&self, now: Instant) {
        *self.heard.lock() = Some(now);
    }

    pub fn last(&self) -> Option<Instant> {
        *self.heard.lock()
    }
}

/// Runs until Raft stops. Each silence of the leader causes at most one probe and one pre-vote.
pub async fn run(weak: WeakHandle, contact: Arc<LeaderContact>, timing: Timing) {
    let lease = Duration::from_millis(timing.election_ms_max);
    let probe_after = lease / 2;
    let mut probed = None;
    while weak.upgrade().is_some_and(|handle| handle.stopped_because().is_none()) {
        let Some(heard) = contact.last().filter(|heard| probed != Some(*heard)) else {
            sleep(probe_after).await;
            continue;
        };
        sleep_until(heard + probe_after).await;
        if contact.last() != Some(heard) {
            continue;
        }
        probed = Some(heard);
        let Some((leader, turn)) = dead_leader(&weak, heard + lease).await else { continue };
        sleep_until(heard + lease + stagger(timing, turn)).await;
        let Some(handle) = weak.upgrade() else { return };
        // INVARIANT: P8, lease reads (a triggered election ignores the setting that the vote gate uses)
        let may_campaign = handle.gate().is_open(Instant::now());
        if may_campaign && contact.last() == Some(heard) && handle.leader() == Some(leader) {
            tracing::info!(%leader, "the leader refuses connections and its lease has expired; starting an election");
            let _ = handle.raft().trigger().elect(true).await;
        }
    }
}

/// Returns the leader and this voter's turn to campaign, if a connection to the leader fails before `deadline`.
async fn dead_leader(weak: &WeakHandle, deadline: Instant) -> Option<(NodeId, u32)> {
    let (leader, turn, connect) = {
        let handle = weak.upgrade()?;
        let leader = handle.leader().filter(|leader| *leader != handle.node())?;
        (leader, turn(&handle, leader)?, handle.links().probe(handle.target(leader)?))
    };
    matches!(timeout_at(deadline, connect).await, Ok(Err(_))).then_some((leader, turn))
}

/// Returns this node's position among the voters other than `leader`; `None` for a learner.
fn turn(handle: &Handle, leader: NodeId) -> Option<u32> {
    let membership = Arc::clone(&handle.raft().metrics().borrow_watched().membership_config);
    let mut others = membership.membership().voter_ids().filter(|voter| *voter != leader.0);
    u32::try_from(others.position(|voter| voter == handle.node().0)?).ok()
}

/// Returns the wait after the lease. Voters campaign one heartbeat apart, so that they do not compete. The first waits
/// half a heartbeat, for the leases of voters that heard the leader slightly later.
fn stagger(timing: Timing, turn: u32) -> Duration {
    let heartbeat = Duration::from_millis(timing.heartbeat_ms);
    heartbeat / 2 + heartbeat.saturating_mul(turn)
}
