//! Bounds the requests that a node proxies to each tenant's dedicated cluster. INVARIANT: P7

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The most concurrent requests that a node proxies to one tenant's dedicated cluster.
pub(crate) const PROXIED_MAX: usize = 1_024;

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
