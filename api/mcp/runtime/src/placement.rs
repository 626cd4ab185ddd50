//! The placement of tenants, recomputed when tenants or members change. INVARIANT: P7

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::placement::TenantPlacement;
use only1mcp_services::ClusterView;
use parking_lot::RwLock;

pub type ByTenant = Arc<BTreeMap<TenantId, TenantPlacement>>;

/// Knows which nodes serve each tenant.
pub struct Placement {
    /// The placements, with the part of the state that they were computed from.
    cached: RwLock<(State, ByTenant)>,
    cluster: Arc<dyn ClusterView>,
}

impl Placement {
    pub fn new(cluster: Arc<dyn ClusterView>) -> Arc<Self> {
        Arc::new(Self { cached: RwLock::default(), cluster })
    }

    pub fn places(&self) -> ByTenant {
        let state = self.cluster.state();
        {
            let (of, places) = &*self.cached.read();
            if of.tenants.ptr_eq(&state.tenants) && of.nodes.ptr_eq(&state.nodes) {
                return places.clone();
            }
        }
        let (tenants, nodes) = (state.tenants.clone(), state.nodes.clone());
        let places = Arc::new(state.places());
        *self.cached.write() = (State { tenants, nodes, ..State::default() }, places.clone());
        places
    }

    pub fn runs_on(&self, tenant: &TenantId, node: NodeId) -> bool {
        self.places().get(tenant).is_none_or(|place| place.includes(node))
    }

    pub fn runs_here(&self, tenant: &TenantId) -> bool {
        self.runs_on(tenant, self.cluster.node())
    }
}
