//! Takes over a session from its copy, and opens new upstream sessions for it. Without a copy, the token is enough to resume.

use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_mcp_protocol::json::{RpcError, string};
use only1mcp_mcp_protocol::{Envelope, ListKind, expose_name, split_uri};
use only1mcp_mcp_runtime::Config;
use only1mcp_mcp_sessions::{
    Session, SessionCopy, SessionLimitReached, SessionStore, TokenText, UpstreamPool,
};
use serde_json::value::RawValue;

use crate::metrics::Metrics;
use crate::ports::{CallPolicy, CallerInfo, ClusterView, SessionControl, UpstreamDirectory};
use crate::shared::Shared;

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
}

impl Adopter {
    pub(crate) fn new(shared: &Shared) -> Arc<Self> {
        Arc::new(Self {
            config: shared.config.clone(),
            metrics: shared.metrics.clone(),
            policy: shared.policy.clone(),
            session_control: shared.session_control.clone(),
            directory: shared.directory.clone(),
            cluster: shared.cluster.clone(),
            store: shared.store.clone(),
            pool: shared.pool.clone(),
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
            self.store.remember_tasks(&session, &copy.tasks);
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
