//! The shared listing connections that one session uses. A lease keeps its connection open, and subscribes the session to
//! the changes that the upstream announces there.

use std::sync::Arc;

use only1mcp_domain::ids::UpstreamId;
use parking_lot::Mutex;

use crate::session::slot::Slot;

/// The slot of a listing connection. Only sessions and the pool's table hold references to a lease, so its reference count
/// shows whether the connection is in use.
pub(crate) struct Lease(pub(crate) Arc<Slot>);

/// At most one lease per upstream, ordered by id. A map would take ten times the memory.
#[derive(Default)]
pub struct Leases(Mutex<Vec<Arc<Lease>>>);

fn position(leases: &[Arc<Lease>], upstream: &UpstreamId) -> Result<usize, usize> {
    leases.binary_search_by(|lease| lease.0.state.upstream.id.cmp(upstream))
}

impl Leases {
    pub(crate) fn slot(&self, upstream: &UpstreamId) -> Option<Arc<Slot>> {
        let leases = self.0.lock();
        Some(leases.get(position(&leases, upstream).ok()?)?.0.clone())
    }

    pub(crate) fn contains(&self, slot: &Arc<Slot>) -> bool {
        self.slot(&slot.state.upstream.id).is_some_and(|leased| Arc::ptr_eq(&leased, slot))
    }

    /// Replaces an earlier lease for the same upstream.
    pub(crate) fn insert(&self, lease: Arc<Lease>) {
        let mut leases = self.0.lock();
        let found = position(&leases, &lease.0.state.upstream.id);
        let index = found.inspect(|index| drop(leases.remove(*index))).unwrap_or_else(|index| index);
        leases.insert(index, lease);
    }

    pub(crate) fn release(&self, upstream: &UpstreamId) {
        let mut leases = self.0.lock();
        if let Ok(index) = position(&leases, upstream) {
            leases.remove(index);
        }
    }

    pub fn retain(&self, stays: impl Fn(&Slot) -> bool) {
        self.0.lock().retain(|lease| stays(&lease.0));
    }
}
