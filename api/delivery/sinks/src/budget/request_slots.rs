//! Slots that limit concurrent requests. Every tenant has one slot of its own and takes further ones from a shared
//! pool, so a tenant with slow receivers delays only itself. INVARIANT: P7

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use only1mcp_cluster::idle;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

pub(crate) struct RequestSlots {
    shared: Arc<Semaphore>,
    tenants: Mutex<HashMap<TenantId, Weak<TenantSlots>>>,
}

/// The slots of one tenant. They exist while one of its requests has a slot or waits for one.
struct TenantSlots {
    /// All slots that the tenant may have at once, including its own.
    all: Arc<Semaphore>,
    /// The one slot that is reserved for the tenant.
    own: Arc<Semaphore>,
}

/// A slot for one request. Dropping it frees it.
pub(crate) struct RequestSlot {
    _slot: OwnedSemaphorePermit,
    _of_tenant: OwnedSemaphorePermit,
    _tenant: Arc<TenantSlots>,
}

impl Default for RequestSlots {
    fn default() -> Self {
        Self { shared: Arc::new(Semaphore::new(limits::WEBHOOK_REQUESTS_MAX)), tenants: Mutex::default() }
    }
}

impl RequestSlots {
    /// Takes a slot for a request of `tenant`, after the tenant's requests that already wait. `None` cannot happen,
    /// because no semaphore is ever closed.
    pub(crate) async fn take(&self, tenant: &TenantId) -> Option<RequestSlot> {
        let tenant = self.tenant(tenant);
        let of_tenant = idle(tenant.all.clone().acquire_owned()).await.ok()?;
        let slot = tokio::select! {
            biased;
            own = idle(tenant.own.clone().acquire_owned()) => own,
            shared = self.shared.clone().acquire_owned() => shared,
        };
        Some(RequestSlot { _slot: slot.ok()?, _of_tenant: of_tenant, _tenant: tenant })
    }

    fn tenant(&self, id: &TenantId) -> Arc<TenantSlots> {
        let mut tenants = self.tenants.lock();
        if let Some(tenant) = tenants.get(id).and_then(Weak::upgrade) {
            return tenant;
        }
        // Drops the entries of tenants without requests, so that the map does not grow.
        tenants.retain(|_, tenant| tenant.strong_count() > 0);
        let tenant = Arc::new(TenantSlots {
            all: Arc::new(Semaphore::new(limits::WEBHOOK_REQUESTS_PER_TENANT_MAX)),
            own: Arc::new(Semaphore::new(1)),
        });
        tenants.insert(id.clone(), Arc::downgrade(&tenant));
        tenant
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    fn tenant(number: usize) -> TenantId {
        TenantId::new(format!("t{number}")).unwrap()
    }

    fn try_take(slots: &RequestSlots, number: usize) -> Option<RequestSlot> {
        slots.take(&tenant(number)).now_or_never().flatten()
    }

    #[test]
    fn webhook_requests_per_tenant_max() {
        let slots = RequestSlots::default();
        let mut taken: Vec<RequestSlot> = Vec::new();
        for _ in 0..limits::WEBHOOK_REQUESTS_PER_TENANT_MAX {
            taken.push(try_take(&slots, 1).unwrap());
        }
        assert!(try_take(&slots, 1).is_none());
        assert!(try_take(&slots, 2).is_some(), "another tenant has its own slot");
        drop(taken.pop());
        assert!(try_take(&slots, 1).is_some());
    }

    #[test]
    fn webhook_requests_max() {
        let slots = RequestSlots::default();
        let extra = limits::WEBHOOK_REQUESTS_PER_TENANT_MAX - 1;
        assert_eq!(
            limits::WEBHOOK_REQUESTS_MAX % extra,
            0,
            "otherwise the last tenant would get fewer slots"
        );
        let greedy = limits::WEBHOOK_REQUESTS_MAX / extra;
        let taken: Vec<RequestSlot> = (0..greedy)
            .flat_map(|number| (0..=extra).map(move |_| number))
            .map(|n| try_take(&slots, n).unwrap())
            .collect();
        let late = try_take(&slots, greedy).expect("a slot of its own");
        assert!(try_take(&slots, greedy).is_none(), "all shared slots are taken");
        drop(taken);
        assert!(try_take(&slots, greedy).is_some());
        drop(late);
    }

    #[test]
    fn entries_of_idle_tenants_are_dropped() {
        let slots = RequestSlots::default();
        for number in 0..100 {
            drop(try_take(&slots, number));
        }
        assert_eq!(slots.tenants.lock().len(), 1);
    }
}
