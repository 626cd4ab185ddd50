//! Finds or opens the connection to an upstream.

use std::sync::{Arc, Weak};

use foldhash::HashMap;
use futures_util::FutureExt as _;
use only1mcp_domain::ids::{PrincipalId, TenantId, UpstreamId};
use only1mcp_domain::model::{SessionMode, Upstream};
use only1mcp_mcp_protocol::json::RawObject;
use only1mcp_mcp_protocol::{ListKind, Version};
use only1mcp_mcp_runtime::{Config, Lifecycle, Placement};
use only1mcp_mcp_upstreams::{
    Connection, Connector, HomeRequest, HostedProcesses, InitializeParams, ModelCircuits, UpstreamAccess,
    UpstreamDirectory, UpstreamError, UpstreamState,
};
use only1mcp_pipeline::ports::{CallPolicy, CallerInfo};
use only1mcp_services::ClusterView;
use parking_lot::{Mutex, MutexGuard};

use crate::delivery::Deliveries;
use crate::pool::shared_listing::SharedListings;
use crate::pool::unsolicited::{send_log_level, serve_connection};
use crate::session::{Session, Slot};
use crate::store::{PREFERS_SESSIONLESS, SessionStore};

pub(crate) type UpstreamKey = (TenantId, UpstreamId);

#[derive(Default)]
pub(crate) struct PoolTable {
    upstream_states: HashMap<UpstreamKey, Arc<UpstreamState>>,
    /// Slots of upstreams in `SharedStateless` mode: one connection per node.
    shared: HashMap<UpstreamKey, Arc<Slot>>,
    /// Replaced slots, on which calls may still run after the rotation of a secret.
    draining: Vec<Weak<Slot>>,
    /// Connections left by trials, see `trial.rs`.
    pub(super) trials: HashMap<UpstreamKey, Arc<Slot>>,
    /// The slots of running trials of unsaved upstreams.
    pub(super) unsaved: Vec<Weak<Slot>>,
}

pub(crate) fn upstream_key(upstream: &Upstream) -> UpstreamKey {
    (upstream.tenant.clone(), upstream.id.clone())
}

/// The connections to upstreams, and the health of each upstream.
pub struct UpstreamPool {
    table: Mutex<PoolTable>,
    pub(super) shared_listings: SharedListings,
    pub connector: Connector,
    pub hosted: HostedProcesses,
    pub models: Arc<ModelCircuits>,
    pub(crate) config: Arc<Config>,
    pub(crate) lifecycle: Arc<Lifecycle>,
    pub deliveries: Deliveries,
    pub(crate) policy: Arc<dyn CallPolicy>,
    pub(crate) directory: Arc<dyn UpstreamDirectory>,
    pub(crate) upstream_access: Arc<dyn UpstreamAccess>,
    pub(crate) cluster: Arc<dyn ClusterView>,
    pub(crate) placement: Arc<Placement>,
    pub store: Arc<SessionStore>,
}

impl UpstreamPool {
    pub fn new(
        connector: Connector,
        store: Arc<SessionStore>,
        deliveries: Deliveries,
        policy: Arc<dyn CallPolicy>,
    ) -> Arc<Self> {
        Arc::new(Self {
            table: Mutex::default(),
            shared_listings: SharedListings::default(),
            hosted: HostedProcesses::default(),
            models: Arc::new(ModelCircuits::new(connector.cluster.clone())),
            config: connector.config.clone(),
            lifecycle: connector.lifecycle.clone(),
            directory: connector.directory.clone(),
            upstream_access: connector.access.clone(),
            cluster: connector.cluster.clone(),
            placement: connector.placement.clone(),
            connector,
            store,
            deliveries,
            policy,
        })
    }

    /// Returns the slot that keeps the connection to `upstream`. `None` if the upstream needs a connection per session
    /// and `session` is `None`.
    pub fn slot(
        self: &Arc<Self>,
        upstream: &Arc<Upstream>,
        session: Option<&Arc<Session>>,
    ) -> Option<Arc<Slot>> {
        let fits = |slot: &Slot| slot.state.is_of(upstream);
        match upstream.session_mode {
            SessionMode::PerSession => {
                let session = session?;
                let make = || {
                    let trial = self.take_trial_slot(upstream, session);
                    let slot = trial
                        .unwrap_or_else(|| Slot::new(self.upstream_state(upstream), &self.lifecycle.stop));
                    slot.set_owner(session);
                    if let Some(connection) = slot.open_connection() {
                        session.leases.release(&upstream.id);
                        // The client may have set a log level before there was a connection.
                        let slot = Arc::downgrade(&slot);
                        self.lifecycle.tasks.spawn(async move { send_log_level(&slot, &connection).await });
                    }
                    slot
                };
                Some(session.slot(upstream_key(upstream), fits, make))
            }
            SessionMode::SharedStateless => {
                let known = |all: &PoolTable| {
                    all.shared.get(&upstream_key(upstream)).filter(|slot| fits(slot)).cloned()
                };
                if let Some(slot) = known(&self.lock()) {
                    return Some(slot);
                }
                let state = self.upstream_state(upstream);
                let mut upstreams = self.lock();
                if let Some(slot) = known(&upstreams) {
                    return Some(slot);
                }
                let slot = Slot::new(state, &self.lifecycle.stop);
                if let Some(old) = upstreams.shared.insert(upstream_key(upstream), slot.clone()) {
                    old.close_outdated(std::slice::from_ref(upstream));
                    upstreams.draining.push(Arc::downgrade(&old));
                }
                Some(slot)
            }
        }
    }

    /// Returns the slot that serves the lists of a shared upstream with replicas. Calls use its pinned slots.
    pub(super) fn replicated_shared_slot(&self, upstream: &Upstream) -> Option<Arc<Slot>> {
        self.lock()
            .shared
            .get(&upstream_key(upstream))
            .filter(|slot| slot.state.replicas.are_several())
            .cloned()
    }

    /// Moves sessions with subscriptions away from replicas that are out, because no request may come to do it.
    pub fn move_subscriptions(self: &Arc<Self>) {
        if !self.lock().upstream_states.values().any(|state| state.replicas.are_several()) {
            return;
        }
        for session in self.store.sessions.all() {
            for slot in session.slots() {
                if slot.state.replicas.are_several() && !slot.subscriptions().is_empty() {
                    slot.state.check_health();
                    if slot.has_retired_connection() {
                        self.recover(&slot, &ListKind::ANNOUNCED);
                    }
                }
            }
        }
    }

    /// Returns a working connection of `slot`, and opens one if there is none.
    pub async fn connect(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        session: Option<&Arc<Session>>,
    ) -> Result<Arc<Connection>, UpstreamError> {
        if let Some(connection) = slot.open_connection() {
            return Ok(connection);
        }
        let own = session.filter(|_| slot.state.upstream.session_mode == SessionMode::PerSession);
        let known = slot.state.known.of(own.map(|session| session.audience()));
        // INVARIANT: P7 (a listing connection states the kind of client, never the caller)
        let owner = own.filter(|_| !slot.is_listing);
        let mut initialize = InitializeParams {
            known,
            is_spare: owner.is_none() && slot.state.upstream.session_mode == SessionMode::PerSession,
            replica: slot.replica.clone(),
            home: self.home_for(slot, own),
            ..InitializeParams::plain(owner.and_then(|owner| self.token_holder(&owner.caller)))
        };
        if let Some(session) = own {
            (initialize.version, initialize.capabilities) = (session.version, session.capabilities.clone());
        }
        let mut capabilities = RawObject::of(&initialize.capabilities).unwrap_or_default();
        initialize.prefers_sessionless =
            initialize.version == Version::SESSIONLESS || capabilities.is_true(PREFERS_SESSIONLESS);
        capabilities.remove(PREFERS_SESSIONLESS);
        if !slot.state.upstream.gets_roots() {
            capabilities.remove("roots");
        }
        initialize.capabilities = capabilities.to_raw();
        let (pool, of) = (self.clone(), Arc::downgrade(slot));
        let opened = move |connection: Arc<Connection>, unsolicited| {
            let uris = of.upgrade().map(|slot| slot.subscriptions()).unwrap_or_default();
            let handler =
                serve_connection(pool.clone(), of.clone(), Arc::downgrade(&connection), unsolicited, uris);
            pool.lifecycle.tasks.spawn(handler);
            // Awaited, so that the level applies to the call that opens the connection.
            async move { send_log_level(&of, &connection).await }.boxed()
        };
        let connection = slot.connection(&self.connector, &initialize, opened).await?;
        if let Some(owner) = owner {
            owner.leases.release(&slot.state.upstream.id);
        }
        Ok(connection)
    }

    /// Returns the home directory of the slot's process. Tests of an upstream, and lists for people without data, use the
    /// upstream's own.
    fn home_for(&self, slot: &Slot, session: Option<&Arc<Session>>) -> Option<HomeRequest> {
        let upstream = &slot.state.upstream;
        match session {
            Some(_) if slot.is_listing => None,
            Some(session) => HomeRequest::of(upstream, &session.caller, &self.cluster.state()),
            None if upstream.session_mode == SessionMode::PerSession || slot.state.is_unsaved => None,
            None => HomeRequest::shared(upstream, &upstream.tenant),
        }
    }

    /// Whether the upstream's lists may show what the session's user has stored there.
    pub fn has_data(&self, upstream: &Upstream, session: &Session) -> bool {
        HomeRequest::is_needed_by(upstream) && {
            let state = self.cluster.state();
            HomeRequest::of(upstream, &session.caller, &state).is_some_and(|home| home.has_data(&state))
        }
    }

    /// Sends a client's notification to an upstream that its session is connected to. If the upstream has lost its
    /// session, the notification is sent again in a new one.
    pub async fn notify(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        session: &Arc<Session>,
        object: &RawObject,
    ) -> Result<(), UpstreamError> {
        let mut retry = slot.state.request_retry(&self.config);
        loop {
            let connection = self.connect(slot, Some(session)).await?;
            match connection.send(object).await {
                Err(error @ UpstreamError::SessionLost { .. }) => {
                    connection.wait_to_retry(&mut retry, error).await?
                }
                sent => return sent,
            }
        }
    }

    pub fn upstream_state(&self, upstream: &Arc<Upstream>) -> Arc<UpstreamState> {
        let mut upstreams = self.lock();
        let known =
            upstreams.upstream_states.get(&upstream_key(upstream)).filter(|known| known.is_of(upstream));
        if let Some(known) = known {
            return known.clone();
        }
        let state = UpstreamState::new(upstream.clone());
        upstreams.upstream_states.insert(upstream_key(upstream), state.clone());
        state
    }

    /// Closes the connections of `tenant`'s own upstreams that were changed or removed.
    pub fn close_changed_upstreams(&self, tenant: &TenantId) {
        self.close_changed_listings(tenant);
        let current = self.directory.upstreams(tenant);
        let stays = |owner: &TenantId, state: &UpstreamState| {
            owner != tenant || current.iter().any(|known| state.is_of(known))
        };
        let PoolTable { upstream_states, shared, draining, trials, .. } = &mut *self.lock();
        upstream_states.retain(|(owner, _), state| stays(owner, state));
        draining.retain(|slot| slot.strong_count() > 0);
        for slot in draining.iter().filter_map(Weak::upgrade) {
            if slot.state.upstream.tenant == *tenant {
                slot.close_unless_rotated(&current);
            }
        }
        let mut stays = |(owner, _): &UpstreamKey, slot: &mut Arc<Slot>| {
            let stays = stays(owner, &slot.state);
            if !stays {
                slot.close_outdated(&current);
                draining.push(Arc::downgrade(slot));
            }
            stays
        };
        shared.retain(&mut stays);
        trials.retain(stays);
    }

    /// Returns `None` if this node has not used the upstream.
    pub fn find_state(&self, tenant: &TenantId, id: &UpstreamId) -> Option<Arc<UpstreamState>> {
        self.lock().upstream_states.get(&(tenant.clone(), id.clone())).cloned()
    }

    pub fn upstream_states(&self) -> Vec<Arc<UpstreamState>> {
        let mut all: Vec<_> = self.lock().upstream_states.values().cloned().collect();
        all.sort_by_key(|state| upstream_key(&state.upstream));
        all
    }

    /// Returns the principal whose tokens upstreams get. `None` for an operator in another tenant and if somebody else holds the key.
    pub fn token_holder(&self, caller: &CallerInfo) -> Option<(TenantId, PrincipalId)> {
        let who = &caller.identity;
        (self.cluster.state().calls_as_owner(who.key.as_ref()?) && who.tenant == caller.tenant)
            .then(|| (caller.tenant.clone(), who.principal.clone()))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, PoolTable> {
        self.table.lock()
    }
}
