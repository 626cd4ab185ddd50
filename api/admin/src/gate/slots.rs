//! Limits concurrent requests on a node, so that no tenant can take all slots.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use only1mcp_proto::grpc::Permit;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

use crate::error::AdminError;

pub(super) struct Slots {
    node: Arc<Semaphore>,
    per_tenant: usize,
    tenants: Mutex<BTreeMap<TenantId, Arc<Semaphore>>>,
}

impl Slots {
    pub(super) fn new(per_node: usize, per_tenant: usize) -> Self {
        Self { node: Arc::new(Semaphore::new(per_node)), per_tenant, tenants: Mutex::default() }
    }

    /// Errors: `Overloaded` at the deadline.
    pub(super) async fn acquire(&self, tenant: &TenantId, deadline: Instant) -> Result<Permit, AdminError> {
        let (own, node) = (self.of_tenant(tenant), self.node.clone());
        let both = async { Some((own.acquire_owned().await.ok()?, node.acquire_owned().await.ok()?)) };
        Ok(Box::new(timeout_at(deadline, both).await.ok().flatten().ok_or(AdminError::Overloaded)?))
    }

    fn of_tenant(&self, tenant: &TenantId) -> Arc<Semaphore> {
        let mut tenants = self.tenants.lock();
        // Running and waiting requests hold a reference.
        tenants.retain(|_, slots| Arc::strong_count(slots) > 1);
        tenants.entry(tenant.clone()).or_insert_with(|| Arc::new(Semaphore::new(self.per_tenant))).clone()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn request_waits_for_a_slot_of_its_tenant_and_of_the_node() {
        let (slots, deadline) = (Slots::new(2, 1), || Instant::now() + Duration::from_secs(10));
        let [acme, globex, other] = ["acme", "globex", "other"].map(|id| TenantId::new(id).unwrap());
        let first = slots.acquire(&acme, deadline()).await.unwrap();
        assert!(matches!(slots.acquire(&acme, deadline()).await, Err(AdminError::Overloaded)));
        let _second = slots.acquire(&globex, deadline()).await.unwrap();
        assert!(matches!(slots.acquire(&other, deadline()).await, Err(AdminError::Overloaded)));
        let (waited, ()) = tokio::join!(slots.acquire(&acme, deadline()), async move { drop(first) });
        assert!(waited.is_ok());
        assert!(!slots.tenants.lock().contains_key(&other));
    }
}
