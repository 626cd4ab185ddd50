//! Listing connections, which serve the lists of sessions that have not called the upstream yet.
//!
//! Sessions share one if the upstream could not tell them apart: same tenant, protocol version and capabilities. It
//! carries list requests only. INVARIANT: P7
//!
//! A connection in use replaces at least one that a session would have opened, so only the unused ones need a bound.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_domain::ids::{Digest, TenantId};
use only1mcp_domain::model::{HomeMode, SessionMode, Upstream};
use only1mcp_mcp_protocol::Version;
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_upstreams::Connection;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

use crate::pool::UpstreamPool;
use crate::pool::connections::{UpstreamKey, upstream_key};
use crate::session::{Lease, Session, Slot};

/// The listing connections by upstream and by the tenant of their sessions.
type Table = HashMap<(UpstreamKey, TenantId), Vec<SharedListing>>;

#[derive(Default)]
pub(super) struct SharedListings(Mutex<Table>);

struct SharedListing {
    /// The protocol version and the digest of the capabilities that the upstream gets.
    client: (Version, Option<Digest>),
    lease: Arc<Lease>,
    /// When it was last seen in use.
    used_at: Instant,
}

impl SharedListing {
    fn slot(&self) -> &Arc<Slot> {
        &self.lease.0
    }

    fn is_in_use(&self) -> bool {
        Arc::strong_count(&self.lease) > 1
    }
}

impl Drop for SharedListing {
    fn drop(&mut self) {
        self.slot().close();
    }
}

impl SharedListings {
    fn lock(&self) -> MutexGuard<'_, Table> {
        self.0.lock()
    }

    /// Closes the connections for which `stays` returns false. It also gets the tenant of the sessions.
    fn retain(&self, mut stays: impl FnMut(&TenantId, &mut SharedListing) -> bool) {
        self.lock().retain(|(_, tenant), listings| {
            listings.retain_mut(|listing| stays(tenant, listing));
            !listings.is_empty()
        });
    }
}

/// Closes the unused connections beyond `max`, least recently used first.
fn limit_unused(listings: &mut Vec<SharedListing>, max: usize) {
    listings.sort_by_key(|listing| Reverse(listing.used_at));
    let mut unused = 0;
    listings.retain(|listing| {
        listing.is_in_use() || {
            unused += 1;
            unused <= max
        }
    });
}

impl UpstreamPool {
    /// Returns the slot from which `session` gets the lists of `upstream`. `None` as for [`UpstreamPool::slot`].
    pub(super) fn list_slot(
        self: &Arc<Self>,
        upstream: &Arc<Upstream>,
        session: Option<&Arc<Session>>,
    ) -> Option<Arc<Slot>> {
        session
            .and_then(|session| self.shared_slot(upstream, session))
            .or_else(|| self.slot(upstream, session))
    }

    /// Returns the slot of the session's listing connection. `None` if its lists may differ from those of others.
    ///
    /// Forwarded headers and identity tokens do not count, because list requests never carry them.
    fn shared_slot(&self, upstream: &Arc<Upstream>, session: &Session) -> Option<Arc<Slot>> {
        let fits = |slot: &Slot| slot.state.is_of(upstream);
        if upstream.session_mode != SessionMode::PerSession
            || upstream.is_personal()
            || upstream.handling.stateful
            // Its process would write outdated data into the directory when it ends.
            || upstream.home_mode() == Some(HomeMode::Shared)
            || (upstream.home_mode() == Some(HomeMode::Private) && self.has_data(upstream, session))
            || session.has_connected(&upstream_key(upstream), fits)
        {
            return None;
        }
        let leased = session.leases.slot(&upstream.id).filter(|slot| !slot.is_closed() && fits(slot));
        leased.or_else(|| self.lease(upstream, session))
    }

    fn lease(&self, upstream: &Arc<Upstream>, session: &Session) -> Option<Arc<Slot>> {
        let (state, audience) = (self.upstream_state(upstream), session.audience());
        if state.known.of(Some(audience)).asks_client() || self.has_trial_for(upstream, session) {
            return None;
        }
        let client = (session.version, audience.capabilities);
        let mut table = self.shared_listings.lock();
        let listings = table.entry((upstream_key(upstream), audience.tenant.clone())).or_default();
        let fits = |listing: &&mut SharedListing| {
            listing.client == client && Arc::ptr_eq(&listing.slot().state, &state)
        };
        let lease = if let Some(listing) = listings.iter_mut().find(fits) {
            listing.used_at = Instant::now();
            listing.lease.clone()
        } else {
            limit_unused(listings, self.config.idle_listings_max);
            let lease = Arc::new(Lease(Slot::for_listing(state, &self.lifecycle.stop)));
            listings.push(SharedListing { client, lease: lease.clone(), used_at: Instant::now() });
            lease
        };
        drop(table);
        let slot = lease.0.clone();
        // Some clients list only once, so the failures that earlier sessions met must not delay this one's attempt.
        slot.reset_backoff();
        session.leases.insert(lease);
        Some(slot)
    }

    /// Returns the sessions that get their lists from `slot`.
    pub(super) fn sessions_listing_on(&self, slot: &Arc<Slot>) -> Vec<Arc<Session>> {
        let mut sessions = self.store.sessions.all();
        sessions.retain(|session| session.leases.contains(slot));
        sessions
    }

    /// Closes a listing connection on which the upstream has sent a request. Only a client can answer, and the lists may
    /// depend on the answer, so each session gets a connection of its own.
    pub(super) fn stop_sharing(self: &Arc<Self>, slot: &Arc<Slot>, connection: &Connection) {
        connection.known.set_asks_client();
        self.shared_listings.retain(|_, listing| !Arc::ptr_eq(listing.slot(), slot));
        for session in self.sessions_listing_on(slot) {
            if let Some(own) = self.slot(&slot.state.upstream, Some(&session)) {
                let (pool, session) = (self.clone(), session.clone());
                // Boxed, because the task that serves a connection opens the next one here.
                let opening: BoxFuture<'static, ()> =
                    Box::pin(async move { drop(pool.connect(&own, Some(&session)).await) });
                self.lifecycle.tasks.spawn(opening);
            }
            session.announce_all_lists();
        }
    }

    /// Closes the listing connections whose upstream was changed, removed or withdrawn by a change in `tenant`.
    pub(super) fn close_changed_listings(&self, tenant: &TenantId) {
        self.shared_listings.retain(|of, listing| {
            let state = &listing.slot().state;
            let is_affected = tenant.is_system() || of == tenant;
            !is_affected
                || self.directory.upstream(of, &state.upstream.id).is_some_and(|now| state.is_of(&now))
        });
    }

    /// Closes the listing connections that no session has used for a while.
    pub fn close_idle_listings(&self) {
        let now = Instant::now();
        self.shared_listings.retain(|_, listing| {
            if listing.is_in_use() {
                listing.used_at = now;
                return true;
            }
            now.duration_since(listing.used_at) < ms(self.config.listing_idle_ms)
        });
        for listings in self.shared_listings.lock().values_mut() {
            limit_unused(listings, self.config.idle_listings_max);
        }
    }
}
