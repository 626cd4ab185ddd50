//! The port for the replicated state.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_domain::State;
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::outcome::Effect;

/// This node's view of the cluster: its id, the replicated state and the clock.
pub trait ClusterView: Send + Sync + 'static {
    fn node(&self) -> NodeId;

    /// Returns the state that this node decides on, for its virtual servers, catalogs and pins.
    fn state(&self) -> Arc<State>;

    /// Whether this node serves the tenant, regardless of the caller.
    fn serves(&self, tenant: &TenantId) -> bool;

    /// Waits until this node knows all that the cluster has committed. Returns false if it reaches no leader in time.
    fn catch_up(&self) -> BoxFuture<'_, bool>;

    /// Returns the wall clock's time.
    /// Units: milliseconds since the Unix epoch.
    fn now_ms(&self) -> u64;

    /// Returns what applied entries change, from this moment on. Each effect is sent once decisions reflect it. The
    /// gateway ends the sessions, streams and requests that lost their authority by it. INVARIANT: P4
    fn effects(&self) -> tokio::sync::broadcast::Receiver<Effect>;
}
