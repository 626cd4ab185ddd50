//! Implements the gateway's port for the replicated state.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::outcome::Effect;
use only1mcp_domain::state::State;
use only1mcp_gateway::ports::ClusterView;
use tokio::sync::broadcast;
use tokio::time::{Duration, Instant, timeout};

use super::GatewayPort;

/// The longest wait for a leader before a session is adopted, and the pause between attempts.
const LEADER_WAIT: (Duration, Duration) = (Duration::from_secs(10), Duration::from_millis(50));

impl ClusterView for GatewayPort {
    fn node(&self) -> NodeId {
        self.cluster.node()
    }

    fn state(&self) -> Arc<State> {
        self.secrets.with_values(&self.enforcer.view().state)
    }

    fn serves(&self, tenant: &TenantId) -> bool {
        let is_active = self.enforcer.view().policy.is_active(tenant) == Some(true);
        is_active && self.enforcer.serves(tenant).is_ok() && self.enforcer.has_usable_disk()
    }

    fn catch_up(&self) -> BoxFuture<'_, bool> {
        let (longest, pause) = LEADER_WAIT;
        let caught_up = async move {
            loop {
                match self.cluster.read_index(Instant::now() + longest).await {
                    Some(index) => return self.enforcer.wait_view(index).await,
                    None => tokio::time::sleep(pause).await,
                }
            }
        };
        Box::pin(async move { timeout(longest, caught_up).await.is_ok() })
    }

    fn now_ms(&self) -> u64 {
        self.enforcer.now().0
    }

    fn effects(&self) -> broadcast::Receiver<Effect> {
        self.enforcer.effects()
    }
}
