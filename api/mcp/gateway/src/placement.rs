//! The placement of tenants, recomputed when tenants or members change. INVARIANT: P7

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::placement::TenantPlacement;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::ports::ClusterView;
use crate::shared::Shared;

/// The most concurrent requests that a node proxies to one tenant's dedicated cluster.
pub(crate) const PROXIED_MAX: usize = 1_024;

type ByTenant = Arc<BTreeMap<TenantId, TenantPlacement>>;

#[derive(Default)]
pub(crate) struct ProxyPermits(Mutex<BTreeMap<TenantId, Arc<Semaphore>>>);

impl ProxyPermits {
    pub(crate) fn acquire(&self, tenant: TenantId) -> Option<OwnedSemaphorePermit> {
        let mut permits = self.0.lock();
        permits
            .entry(tenant)
            .or_insert_with(|| Arc::new(Semaphore::new(PROXIED_MAX)))
            .clone()
            .try_acquire_owned()
            .ok()
    }
}

/// Knows which nodes serve each tenant.
pub(crate) struct Placement {
    /// The placements, with the part of the state that they were computed from.
    cached: RwLock<(State, ByTenant)>,
    cluster: Arc<dyn ClusterView>,
}

impl Placement {
    pub(crate) fn new(shared: &Shared) -> Arc<Self> {
        Arc::new(Self { cached: RwLock::default(), cluster: shared.cluster.clone() })
    }

    pub(crate) fn places(&self) -> ByTenant {
        let state = self.cluster.state();
        {
            let (of, places) = &*self.cached.read();
            if of.tenants.ptr_eq(&state.tenants)
                && of.nodes.ptr_eq(&state.nodes)
                && of.feature_level() == state.feature_level()
            {
                return places.clone();
            }
        }
        let (tenants, nodes, cluster) = (state.tenants.clone(), state.nodes.clone(), state.cluster.clone());
        let places = Arc::new(state.places());
        *self.cached.write() = (State { cluster, tenants, nodes, ..State::default() }, places.clone());
        places
    }

    pub(crate) fn runs_on(&self, tenant: &TenantId, node: NodeId) -> bool {
        self.places().get(tenant).is_none_or(|place| place.includes(node))
    }

    pub(crate) fn runs_here(&self, tenant: &TenantId) -> bool {
        self.runs_on(tenant, self.cluster.node())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proxied_requests_are_bounded_per_tenant() {
        let places = ProxyPermits::default();
        let permit = |tenant| places.acquire(TenantId::new(tenant).unwrap());
        let _held: Vec<_> = (0..PROXIED_MAX).map(|_| permit("acme").unwrap()).collect();
        assert!(permit("acme").is_none() && permit("globex").is_some());
    }
}
