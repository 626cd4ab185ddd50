//! Measures how long each member has kept up with this leader. A flapping member must not become a voter, because it
//! would count in quorums, and must not become the leader.

use std::collections::BTreeMap;
use std::time::Duration;

use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits;
use openraft::Instant as _;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::handle::Handle;
use crate::types::TypeConfig;

/// How many entries a member may lag behind and still count as keeping up.
pub const LAG_MAX: u64 = 64;
/// The longest gap between two observations. After a longer one the measurement starts again.
const OBSERVATION_GAP_MAX: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct MemberStability {
    members: Mutex<BTreeMap<NodeId, KeptUp>>,
}

#[derive(Clone, Copy)]
struct KeptUp {
    since: Instant,
    observed_at: Instant,
}

impl MemberStability {
    /// Records whether `node` keeps up at `now`, and returns how long it has done so.
    fn observe(&self, node: NodeId, keeps_up: bool, now: Instant) -> Duration {
        let mut members = self.members.lock();
        if !keeps_up {
            members.remove(&node);
            return Duration::ZERO;
        }
        let kept = members.entry(node).or_insert(KeptUp { since: now, observed_at: now });
        if now.saturating_duration_since(kept.observed_at) > OBSERVATION_GAP_MAX {
            kept.since = now;
        }
        kept.observed_at = now;
        now.saturating_duration_since(kept.since)
    }
}

impl Handle {
    /// Returns how long `node` has kept up, as far as this node, the leader, has observed it.
    pub(crate) fn kept_up_for(&self, metrics: &openraft::RaftMetrics<TypeConfig>, node: NodeId) -> Duration {
        self.stability().observe(node, self.keeps_up(metrics, node).unwrap_or(false), Instant::now())
    }

    fn keeps_up(&self, metrics: &openraft::RaftMetrics<TypeConfig>, node: NodeId) -> Option<bool> {
        let matched = metrics.replication.as_ref()?.get(&node.0)?.as_ref().map_or(0, |id| id.index);
        let lag = metrics.last_log_index?.saturating_sub(matched);
        let heard = metrics.heartbeat.as_ref()?.get(&node.0).copied()??.into_inner().elapsed();
        Some(lag <= LAG_MAX && heard <= Duration::from_millis(self.timing().election_ms_max))
    }

    /// How long a learner must have kept up before it may become a voter.
    pub(crate) fn required_stability(&self) -> Duration {
        let state = self.state();
        let configured = state.cluster.as_ref().map(|cluster| cluster.settings.value.stable_ms);
        Duration::from_millis(configured.unwrap_or(limits::STABLE_MS_DEFAULT))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn measures_from_the_last_failure_to_keep_up() {
        let (stability, start) = (MemberStability::default(), Instant::now());
        assert_eq!(stability.observe(NodeId(4), true, start), ms(0));
        assert_eq!(stability.observe(NodeId(4), true, start + ms(900)), ms(900));
        assert_eq!(stability.observe(NodeId(5), true, start + ms(900)), ms(0), "another member");
        assert_eq!(stability.observe(NodeId(4), true, start + ms(1_900)), ms(1_900));
        assert_eq!(stability.observe(NodeId(4), false, start + ms(2_000)), ms(0));
        assert_eq!(stability.observe(NodeId(4), true, start + ms(2_050)), ms(0));
        assert_eq!(stability.observe(NodeId(4), true, start + ms(3_051)), ms(0), "not observed for too long");
        assert_eq!(stability.observe(NodeId(4), true, start + ms(3_151)), ms(100));
    }
}
