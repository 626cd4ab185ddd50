//! What an analysis needs from the node, beside the replicated state.

use std::sync::Arc;

use only1mcp_cluster::{PersonalPort, View};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{Principal, Upstream};
use only1mcp_domain::state::State;
use only1mcp_domain::time::Zones;
use only1mcp_enforcer::Preview;
use only1mcp_inspection::SchemaGap;

/// The node that runs an analysis. No method waits for the network.
pub trait NodePort: Send + Sync {
    fn zones(&self) -> &dyn Zones;

    fn personal(&self) -> &dyn PersonalPort;

    /// Previews calls as this node would answer them now.
    fn preview(&self, view: &View) -> Preview;

    /// Previews calls as if all checkers worked.
    fn preview_of_records(&self, view: &View) -> Preview;

    /// Returns the exposed names of an upstream's tools; `None` if this node has not seen its list.
    fn known_tools(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<Arc<[String]>>;

    /// Returns the schemas of those tools that cannot be fully checked.
    fn schema_gaps(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<Vec<SchemaGap>>;

    /// Returns an upstream with its secrets; `None` if this node cannot decrypt it.
    fn decrypted_upstream(&self, state: &State, upstream: &Upstream) -> Option<Upstream>;

    /// Returns the value of an attribute, which may have to be decrypted.
    fn attribute(&self, state: &State, principal: &Principal, name: &str) -> Option<String>;
}

/// Compiles a state that differs from that of `view` by a change.
pub fn view_of(view: &View, state: Arc<State>) -> View {
    let changed = state.records_changed_since(&view.state).into_iter().map(|(name, _)| name.tenant);
    let mut tenants: Vec<TenantId> = changed.collect();
    tenants.sort();
    tenants.dedup();
    // The records of `system` are shared with all tenants.
    let only = Some(&*tenants).filter(|tenants| !tenants.iter().any(TenantId::is_system));
    View { policy: Arc::new(view.policy.rebuild(&state, only)), state, now: view.now }
}
