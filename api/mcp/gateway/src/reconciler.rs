//! Ends sessions, streams and requests whose caller lost its authority (P4), and closes unused sessions.

use std::collections::HashMap;
use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::outcome::Effect;
use only1mcp_mcp_runtime::{Config, Lifecycle, ms};
use only1mcp_mcp_sessions::{EndReason, Session, SessionStore, UpstreamPool, reject_server_request};
use only1mcp_pipeline::Pipeline;
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::{Duration, Instant};

use crate::catalog::Catalog;
use crate::ports::{CallerInfo, ClusterView, SessionControl, UpstreamDirectory};
use crate::sessionless::ParkedCalls;
use crate::shared::Shared;
use crate::tasks::Results;

/// The delay before changed lists are announced, so that many changes at once make clients list only once.
const ANNOUNCE_AFTER: Duration = Duration::from_millis(250);

/// Follows the effects of applied entries until the gateway stops.
/// INVARIANT: P4
pub(crate) async fn follow(reconciler: Arc<Reconciler>, mut effects: Receiver<Effect>) {
    // An old cluster's level was raised before the gateway started.
    reconciler.catalog.pin_existing_upstreams();
    let mut announce_at = None;
    loop {
        let received = tokio::select! {
            received = effects.recv() => received,
            () = at(announce_at) => {
                announce_at = None;
                reconciler.announce_changed_lists();
                continue;
            }
            () = reconciler.lifecycle.stop.cancelled() => return,
        };
        match received {
            Ok(Effect::PolicyChanged { tenant }) => {
                reconciler.pipeline.track_masking(tenant.as_ref());
                reconciler.recheck(tenant.as_ref());
            }
            Ok(Effect::RunsChanged { tenant }) => {
                reconciler.end_unauthorized(Some(&tenant), |_| {});
                continue;
            }
            Ok(Effect::UpstreamsChanged { tenant }) => reconciler.upstreams_changed(&tenant),
            Ok(Effect::SettingsChanged) => reconciler.catalog.pin_existing_upstreams(),
            Ok(Effect::SessionClosed { session }) => {
                reconciler.store.close_session(session, &EndReason::SessionClosed);
                reconciler.store.copies.remove(session);
            }
            Ok(
                Effect::NodesChanged
                | Effect::BudgetLevel { .. }
                | Effect::Overrun { .. }
                | Effect::LedgerBroken { .. },
            ) => continue,
            // The missed effects are not known, so everything is checked.
            Err(RecvError::Lagged(_)) => reconciler.recheck_everything(),
            Err(RecvError::Closed) => return,
        }
        announce_at = announce_at.or_else(|| Some(Instant::now() + ANNOUNCE_AFTER));
    }
}

/// Closes expired sessions, gives up idle ones and starts warm upstreams, until the gateway stops.
pub(crate) async fn reap(reconciler: Arc<Reconciler>) {
    loop {
        reconciler.pipeline.track_masking(None);
        tokio::select! {
            () = tokio::time::sleep(ms(reconciler.config.reap_ms)) => {}
            () = reconciler.lifecycle.stop.cancelled() => return,
        }
        let now_ms = reconciler.cluster.now_ms();
        reconciler.store.copies.remove_expired(now_ms);
        reconciler.store.opened_tokens.remove_expired(now_ms);
        reconciler.store.sessions.forget_ended();
        reconciler.pool.warm_upstreams();
        reconciler.pool.move_subscriptions();
        reconciler.pool.close_idle_listings();
        reconciler.parked.remove_abandoned(&reconciler.config);
        reconciler.results.remove_old(&reconciler.cluster.state());
        for session in reconciler.store.sessions.all() {
            reconciler.reap_session(&session, now_ms);
        }
    }
}

async fn at(instant: Option<Instant>) {
    match instant {
        Some(instant) => tokio::time::sleep_until(instant).await,
        None => std::future::pending().await,
    }
}

fn concerns(session: &Session, tenant: &TenantId) -> bool {
    session.caller.tenant == *tenant || session.caller.identity.tenant == *tenant
}

/// Ends the sessions, requests and connections that have expired or lost their authority.
pub(crate) struct Reconciler {
    config: Arc<Config>,
    lifecycle: Arc<Lifecycle>,
    session_control: Arc<dyn SessionControl>,
    directory: Arc<dyn UpstreamDirectory>,
    cluster: Arc<dyn ClusterView>,
    store: Arc<SessionStore>,
    pool: Arc<UpstreamPool>,
    catalog: Arc<Catalog>,
    pipeline: Arc<Pipeline>,
    parked: Arc<ParkedCalls>,
    results: Arc<Results>,
}

impl Reconciler {
    pub(crate) fn new(
        shared: &Shared,
        catalog: &Arc<Catalog>,
        parked: &Arc<ParkedCalls>,
        results: &Arc<Results>,
    ) -> Arc<Self> {
        Arc::new(Self {
            config: shared.config.clone(),
            lifecycle: shared.lifecycle.clone(),
            session_control: shared.session_control.clone(),
            directory: shared.directory.clone(),
            cluster: shared.cluster.clone(),
            store: shared.store.clone(),
            pool: shared.pool.clone(),
            catalog: catalog.clone(),
            pipeline: shared.pipeline.clone(),
            parked: parked.clone(),
            results: results.clone(),
        })
    }

    /// Neither a session's lifetime nor its idle time ends a running call.
    fn reap_session(&self, session: &Arc<Session>, now_ms: u64) {
        if session.has_reader() {
            session.touch();
        }
        let is_idle = session.idle_for() >= ms(self.config.session_idle_ms);
        if self.store.flights.has_session(session.id) {
            // The client is gone, so an upstream would wait for its answer until the call timeout.
            for number in session.open_questions().into_iter().filter(|_| is_idle) {
                let session = session.clone();
                self.lifecycle.tasks.spawn(async move { reject_server_request(&session, number).await });
            }
        } else if now_ms >= session.expires_at_ms && !session.is_implied() {
            self.store.close_session(session.id, &EndReason::SessionClosed);
        } else if is_idle && !session.has_reader() {
            self.store.sessions.retire(session.id);
        } else if !session.has_reader() && session.was_left(ms(self.config.client_gone_ms)) {
            // Many clients exit without ending their session. Their process may hold a lock that the next one needs.
            for slot in session.slots() {
                slot.disconnect_if(|connection| connection.upstream.has_process_per_client());
            }
        }
    }

    /// Whether the caller has lost the right to use sessions at all. False while this node cannot decide.
    fn has_lost_authority(&self, caller: &CallerInfo) -> bool {
        self.session_control.evaluate_session(caller).is_err_and(|reason| !reason.is_temporary())
    }

    fn recheck(&self, tenant: Option<&TenantId>) {
        self.end_unauthorized(tenant, Session::policy_changed);
    }

    /// Calls `visit` with each of the tenant's sessions first.
    fn end_unauthorized(&self, tenant: Option<&TenantId>, visit: impl Fn(&Session)) {
        for session in self.store.sessions.all() {
            if tenant.is_none_or(|tenant| concerns(&session, tenant)) {
                visit(&session);
                if self.has_lost_authority(&session.caller) {
                    self.store.close_session(session.id, &EndReason::AuthorityLost);
                }
            }
        }
        // Requests of sessions whose home is another node.
        self.store.flights.recheck(|caller| {
            let concerned = |tenant: &TenantId| caller.tenant == *tenant || caller.identity.tenant == *tenant;
            tenant.is_none_or(concerned) && self.has_lost_authority(caller)
        });
    }

    fn upstreams_changed(&self, tenant: &TenantId) {
        self.pool.close_changed_upstreams(tenant);
        let mut upstreams = HashMap::new();
        for session in [self.store.sessions.all(), self.store.sessions.all_retired()].concat() {
            // Shared upstreams belong to the system tenant, and every tenant may see them.
            if tenant.is_system() || session.caller.tenant == *tenant {
                let current = upstreams
                    .entry(session.caller.tenant.clone())
                    .or_insert_with_key(|tenant| self.directory.upstreams(tenant));
                session.leases.retain(|slot| !slot.is_closed());
                session.close_outdated_slots(current);
                session.policy_changed();
            }
        }
    }

    /// Announces changed lists to every session whose lists may differ after a change of policy or upstreams.
    fn announce_changed_lists(&self) {
        self.store
            .sessions
            .all()
            .iter()
            .filter(|session| session.take_lists_changed())
            .for_each(|session| session.announce_all_lists());
    }

    fn recheck_everything(&self) {
        self.recheck(None);
        let mut tenants: Vec<TenantId> =
            self.pool.upstream_states().iter().map(|state| state.upstream.tenant.clone()).collect();
        tenants.push(TenantId::system());
        tenants.sort();
        tenants.dedup();
        tenants.iter().for_each(|tenant| self.upstreams_changed(tenant));
        for session in self.store.sessions.all() {
            if self.session_control.is_session_closed(&session.id) {
                self.store.close_session(session.id, &EndReason::SessionClosed);
            }
        }
    }
}
