//! Owns the sessions of this node, their requests in flight, and the copies of other nodes' sessions.

use std::sync::Arc;

use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::McpSessionId;
use only1mcp_domain::secret;
use only1mcp_mcp_protocol::{ClientCapabilities, Envelope, Version};
use only1mcp_mcp_runtime::peer_rpc::HomeNodes;
use only1mcp_mcp_runtime::{Config, Lifecycle, Placement};
use only1mcp_pipeline::ports::CallerInfo;
use only1mcp_services::ClusterView;

use crate::flight::{EndReason, Flights};
use crate::ports::SessionControl;
use crate::store::copies::SessionCopies;
use crate::store::fallback::Fallbacks;
use crate::store::named_links::NamedLinks;
use crate::store::opened_tokens::OpenedTokens;
use crate::store::registry::Sessions;
use crate::token::TokenText;

/// The sessions of this node, and their replication to the other nodes of its region.
pub struct SessionStore {
    pub sessions: Sessions,
    pub flights: Flights,
    pub copies: SessionCopies,
    pub opened_tokens: OpenedTokens,
    pub fallbacks: Fallbacks,
    pub named_links: NamedLinks,
    /// Lets other nodes detect a restart.
    pub(crate) started_at_ms: u64,
    pub(crate) config: Arc<Config>,
    pub(crate) lifecycle: Arc<Lifecycle>,
    pub homes: Arc<dyn HomeNodes>,
    pub(crate) session_control: Arc<dyn SessionControl>,
    pub(crate) cluster: Arc<dyn ClusterView>,
    pub(crate) placement: Arc<Placement>,
}

impl SessionStore {
    pub fn new(
        config: Arc<Config>,
        lifecycle: Arc<Lifecycle>,
        homes: Arc<dyn HomeNodes>,
        session_control: Arc<dyn SessionControl>,
        cluster: Arc<dyn ClusterView>,
        placement: Arc<Placement>,
    ) -> Arc<Self> {
        Arc::new(Self {
            sessions: Sessions::default(),
            flights: Flights::default(),
            copies: SessionCopies::default(),
            opened_tokens: OpenedTokens::default(),
            fallbacks: Fallbacks::default(),
            named_links: NamedLinks::default(),
            started_at_ms: cluster.now_ms(),
            config,
            lifecycle,
            homes,
            session_control,
            cluster,
            placement,
        })
    }

    /// Ends a session on this node: its requests, streams, connections and processes.
    pub fn close_session(&self, session: McpSessionId, ended: &EndReason) {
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

    /// Returns what a token would say of the request's session. Every node finds the same id.
    pub fn implied_session(&self, caller: &CallerInfo, envelope: &Envelope) -> Option<TokenText> {
        let identity = caller.identity.binding();
        let (server, project) = (
            caller.server.as_ref().map(|one| [one.id.as_str(), &one.upstream]),
            caller.project.as_ref().map(|id| id.as_str()),
        );
        let whose =
            format!("session {} {identity} {server:?} {project:?} {}", caller.tenant, envelope.capabilities);
        Some(TokenText {
            session: McpSessionId(
                *secret::mac(&Secret32(self.session_control.session_key()?), &whose).0.first_chunk()?,
            ),
            identity: caller.identity.clone(),
            tenant: caller.tenant.clone(),
            home: self.cluster.node(),
            version: Version::SESSIONLESS,
            capabilities: ClientCapabilities::default(),
            issued_at_ms: 0,
            expires_at_ms: self.cluster.now_ms().saturating_add(self.config.session_ms_max),
        })
    }
}
