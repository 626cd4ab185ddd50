//! Copies sessions and restores them from copies. Without a copy, the token is enough to resume.

use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use serde_json::value::RawValue;

use super::copies::{CopyVersion, SessionCopy};
use crate::config::Config;
use crate::dispatch::Dispatcher;
use crate::json::{RpcError, string, string_of};
use crate::metrics::Metrics;
use crate::pool::UpstreamPool;
use crate::ports::{CallPolicy, CallerInfo, ClusterView, SessionControl, UpstreamDirectory};
use crate::protocol::{ListKind, expose_name, expose_uri, split_uri};
use crate::session::{Session, SessionLimitReached, SessionStore, TokenText};
use crate::sessionless::Envelope;
use crate::shared::Shared;

/// The subscriptions of one copy. Further ones end with their home.
const SUBSCRIPTIONS_BYTES_MAX: usize = 128 << 10;

/// Takes over sessions whose home node is gone.
pub(crate) struct Adopter {
    config: Arc<Config>,
    metrics: Arc<Metrics>,
    policy: Arc<dyn CallPolicy>,
    session_control: Arc<dyn SessionControl>,
    directory: Arc<dyn UpstreamDirectory>,
    cluster: Arc<dyn ClusterView>,
    store: Arc<SessionStore>,
    pool: Arc<UpstreamPool>,
    dispatcher: Arc<Dispatcher>,
}

impl Adopter {
    pub(crate) fn new(
        shared: &Shared,
        store: &Arc<SessionStore>,
        pool: &Arc<UpstreamPool>,
        dispatcher: &Arc<Dispatcher>,
    ) -> Arc<Self> {
        Arc::new(Self {
            config: shared.config.clone(),
            metrics: shared.metrics.clone(),
            policy: shared.policy.clone(),
            session_control: shared.session_control.clone(),
            directory: shared.directory.clone(),
            cluster: shared.cluster.clone(),
            store: store.clone(),
            pool: pool.clone(),
            dispatcher: dispatcher.clone(),
        })
    }

    /// Makes this node the session's home. The caller must check the session's authority again afterwards.
    /// Errors: temporary ones.
    pub(crate) async fn adopt(
        self: &Arc<Self>,
        token: &TokenText,
        caller: &CallerInfo,
        implied: Option<&Envelope>,
    ) -> Result<Arc<Session>, RpcError> {
        // A node that is cut off finds no home either, and must not take the session from one that works.
        if !self.cluster.catch_up().await {
            return Err(RpcError::reason(Reason::Stale));
        }
        let permit = match self.store.sessions.get(token.session) {
            Some(adopted) => return Ok(adopted),
            None => self.session_control.acquire_session_permit(caller).await,
        };
        let permit = match permit {
            Ok(permit) => permit,
            Err(refused) => {
                return self.store.sessions.get(token.session).ok_or_else(|| RpcError::refused(&refused));
            }
        };
        let mut copy = self.store.copies.get(token.session).unwrap_or_default();
        if let Some(envelope) = implied {
            // Its clients say everything with each request.
            let (capabilities, stateful) =
                (envelope.capabilities.clone(), Some(copy.stateful.clone().unwrap_or_default()));
            copy = Arc::new(SessionCopy {
                version: copy.version,
                capabilities,
                stateful,
                ..SessionCopy::default()
            });
        }
        // The session's age puts this after adoptions of which no copy is left.
        let age_s = self.cluster.now_ms().saturating_sub(token.issued_at_ms) / 1_000;
        let generation = copy.version.generation.max(u32::try_from(age_s).unwrap_or(0)).saturating_add(1);
        let capabilities =
            RawValue::from_string(copy.capabilities.clone()).unwrap_or_else(|_| token.capabilities.stated());
        let made = Session::new(token, caller.clone(), capabilities, generation, permit, &self.config);
        made.stateful.lose(copy.stateful.as_deref());
        if let Some(level) = &copy.log_level {
            made.set_log_level(string(level));
        }
        let session = self.store.sessions.insert(made.clone(), &self.config);
        let session = session.map_err(|SessionLimitReached(max)| RpcError::overloaded("sessions", max))?;
        if Arc::ptr_eq(&session, &made) {
            if let Some(Envelope { client: [name, version], .. }) = implied {
                self.metrics.session_opened();
                self.session_control.session_opened(caller, name, version, token.version.text());
            }
            self.dispatcher.remember_tasks(&session, &copy.tasks);
            self.subscribe_again(&session, &copy.subscriptions);
            // Nobody watched the lists meanwhile.
            session.announce_all_lists();
            self.store.copy_session(&session);
            tracing::debug!(session = %session.id, "a session was adopted");
        }
        Ok(session)
    }

    fn subscribe_again(self: &Arc<Self>, session: &Arc<Session>, uris: &[String]) {
        for (id, uri) in uris.iter().filter_map(|uri| split_uri(uri)) {
            // INVARIANT: P4
            if self.policy.may_call(&session.caller, &expose_name(&id, &uri))
                && let Some(upstream) = self
                    .directory
                    .upstream(&session.caller.tenant, &id)
                    .filter(|found| !found.handling.stateful)
                && let Some(slot) =
                    self.pool.slot(&upstream, Some(session)).filter(|slot| slot.owner().is_some())
            {
                slot.add_subscription(&uri);
            }
        }
        for slot in session.slots() {
            self.pool.recover(&slot, &ListKind::ANNOUNCED);
        }
    }
}

impl SessionStore {
    /// Notes the session as it is now, for the other nodes.
    pub(crate) fn copy_session(&self, session: &Session) {
        // Taken first, so that the copy with the highest number has every change.
        let change = self.copies.next_number();
        let mut bytes = 0;
        let subscriptions = session.slots().into_iter().flat_map(|slot| {
            slot.subscriptions().into_iter().map(move |uri| expose_uri(&slot.state.upstream.id, &uri))
        });
        let fits = |uri: &String| {
            bytes += uri.len();
            bytes <= SUBSCRIPTIONS_BYTES_MAX
        };
        let copy = SessionCopy {
            session: session.id.0,
            version: CopyVersion { generation: session.generation, home: self.cluster.node().0, change },
            expires_at_ms: session.expires_at_ms,
            capabilities: session.capabilities.get().to_owned(),
            log_level: session.log_level().and_then(|level| string_of(&level)),
            subscriptions: subscriptions.take_while(fits).collect(),
            stateful: session.stateful.called(),
            tasks: session.tasks.ids(),
            has_ended: session.closed.is_cancelled() && !session.is_implied(),
        };
        self.copies.put(copy, self.config.session_copies_bytes_max);
        self.copies.changed.notify_one();
    }

    /// Copies a session that has changed, and waits a moment for the other nodes to have it.
    pub(crate) async fn session_changed(&self, session: &Session) {
        self.copy_session(session);
        Box::pin(self.copies_shared()).await;
    }
}
