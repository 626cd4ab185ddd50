//! Owns the sessions of this node, their requests in flight, and the copies of other nodes' sessions.

use std::sync::Arc;

use only1mcp_domain::ids::McpSessionId;

use crate::adoption::SessionCopies;
use crate::config::Config;
use crate::lifecycle::Lifecycle;
use crate::placement::Placement;
use crate::ports::{ClusterView, HomeNodes, SessionControl};
use crate::session::{EndReason, Fallbacks, Flights, NamedLinks, OpenedTokens, Sessions};
use crate::shared::Shared;

/// The sessions of this node, and their replication to the other nodes of its region.
pub(crate) struct SessionStore {
    pub(crate) sessions: Sessions,
    pub(crate) flights: Flights,
    pub(crate) copies: SessionCopies,
    pub(crate) opened_tokens: OpenedTokens,
    pub(crate) fallbacks: Fallbacks,
    pub(crate) named_links: NamedLinks,
    /// Lets other nodes detect a restart.
    pub(crate) started_at_ms: u64,
    pub(crate) config: Arc<Config>,
    pub(crate) lifecycle: Arc<Lifecycle>,
    pub(crate) homes: Arc<dyn HomeNodes>,
    pub(crate) session_control: Arc<dyn SessionControl>,
    pub(crate) cluster: Arc<dyn ClusterView>,
    pub(crate) placement: Arc<Placement>,
}

impl SessionStore {
    pub(crate) fn new(shared: &Shared, placement: &Arc<Placement>) -> Arc<Self> {
        Arc::new(Self {
            sessions: Sessions::default(),
            flights: Flights::default(),
            copies: SessionCopies::default(),
            opened_tokens: OpenedTokens::default(),
            fallbacks: Fallbacks::default(),
            named_links: NamedLinks::default(),
            started_at_ms: shared.cluster.now_ms(),
            config: shared.config.clone(),
            lifecycle: shared.lifecycle.clone(),
            homes: shared.homes.clone(),
            session_control: shared.session_control.clone(),
            cluster: shared.cluster.clone(),
            placement: placement.clone(),
        })
    }

    /// Ends a session on this node: its requests, streams, connections and processes.
    pub(crate) fn close_session(&self, session: McpSessionId, ended: &EndReason) {
        self.flights.close_session(session, ended);
        if let Some(session) = self.sessions.remove(session) {
            if !matches!(ended, EndReason::Shutdown) {
                session
                    .slots()
                    .iter()
                    .filter_map(|slot| slot.open_connection())
                    .for_each(|open| open.keep_session(false));
            }
            session.close();
            if matches!(ended, EndReason::AuthorityLost) {
                self.copy_session(&session);
            }
        }
    }
}
