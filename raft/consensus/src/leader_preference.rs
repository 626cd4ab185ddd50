//! Moves leadership to the preferred region and zone, once a voter there has kept up for a while. Reads and writes go
//! through the leader, so it should be close to most clients.

use std::collections::BTreeMap;
use std::time::Duration;

use only1mcp_domain::backoff::Backoff;
use only1mcp_domain::ids::NodeId;
use openraft::async_runtime::WatchReceiver as _;
use tokio::time::{Instant, sleep};

use crate::handle::{Handle, WeakHandle};
use crate::membership::{Change, ChangeOutcome};

const CHECK_PERIOD: Duration = Duration::from_millis(250);
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);
/// The delay before the same member is retried. It doubles each time, because a member that gives the leadership
/// back has a reason.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(10), Duration::from_secs(320));

/// The members that leadership was transferred to, with the time from which each may be tried again and the number of
/// attempts.
#[derive(Default)]
struct TransferAttempts(BTreeMap<NodeId, (Instant, u32)>);

impl TransferAttempts {
    fn may_try(&self, node: NodeId, now: Instant) -> bool {
        self.0.get(&node).is_none_or(|(again_at, _)| now >= *again_at)
    }

    fn record(&mut self, node: NodeId, now: Instant) {
        let times = self.0.get(&node).map_or(0, |(_, times)| *times);
        self.0.insert(node, (now + BACKOFF.delay(times), times.saturating_add(1)));
    }
}

/// Runs until Raft stops.
pub async fn run(weak: WeakHandle) {
    let mut attempts = TransferAttempts::default();
    loop {
        sleep(CHECK_PERIOD).await;
        let Some(handle) = weak.upgrade() else { return };
        if handle.stopped_because().is_some() {
            return;
        }
        let now = Instant::now();
        let Some(to) = better_leader(&handle, |node| attempts.may_try(node, now)) else { continue };
        attempts.record(to, now);
        tracing::info!(%to, "transferring leadership to the preferred region or zone");
        let outcome = handle.change_here(&Change::TransferTo(to), now + TRANSFER_TIMEOUT).await;
        if let ChangeOutcome::Unknown { detail } | ChangeOutcome::Refused { detail } = outcome {
            tracing::info!(%to, detail, "leadership was not transferred");
        }
    }
}

/// If this node leads, returns a voter that fits the preference better and has kept up for long enough.
fn better_leader(handle: &Handle, may_try: impl Fn(NodeId) -> bool) -> Option<NodeId> {
    let state = handle.state();
    let settings = &state.cluster.as_ref()?.settings.value;
    if settings.leader_region.is_empty() && settings.leader_zone.is_empty() {
        return None;
    }
    let metrics = handle.raft().metrics().borrow_watched().clone();
    if metrics.current_leader != Some(handle.node().0) {
        return None;
    }
    let rank = |node: NodeId| {
        let record = state.nodes.get(&node).map(|record| &record.value);
        record.map_or(0, |record| settings.leader_rank(&record.region, &record.zone))
    };
    // A node that has just restarted does not vote for longer than a lease lasts.
    let elections = Duration::from_millis(handle.timing().election_ms_max.saturating_mul(2));
    let required_stability = handle.required_stability().max(elections);
    let own = rank(handle.node());
    let membership = metrics.membership_config.membership();
    let voters = membership.voter_ids().map(NodeId).filter(|node| *node != handle.node());
    voters
        .filter(|node| rank(*node) > own)
        // Every candidate is checked each time, because the time for which a member has kept up is only measured while
        // it is observed.
        .filter(|node| handle.kept_up_for(&metrics, *node) >= required_stability && may_try(*node))
        .max_by_key(|node| (rank(*node), std::cmp::Reverse(*node)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_between_transfers_to_the_same_member() {
        let (mut attempts, start) = (TransferAttempts::default(), Instant::now());
        assert!(attempts.may_try(NodeId(2), start));
        attempts.record(NodeId(2), start);
        assert!(!attempts.may_try(NodeId(2), start + BACKOFF.first() - Duration::from_millis(1)));
        assert!(attempts.may_try(NodeId(2), start + BACKOFF.first()) && attempts.may_try(NodeId(3), start));
        for _ in 0..10 {
            attempts.record(NodeId(2), start);
        }
        let longest = Duration::from_secs(320);
        assert!(!attempts.may_try(NodeId(2), start + longest - Duration::from_millis(1)));
        assert!(attempts.may_try(NodeId(2), start + longest));
    }
}
