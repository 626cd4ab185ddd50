//! The caller of a request.

use std::net::IpAddr;
use std::sync::Arc;

use only1mcp_domain::agent::AgentId;
use only1mcp_domain::ids::{ApiKeyId, McpSessionId, PrincipalId, ProjectId, TenantId};
use only1mcp_domain::model::VirtualServer;

/// The caller of a request, authenticated by an API key: by its secret, or by a token that proves it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Identity {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub key: ApiKeyId,
    /// The agent that the token names. `None` below feature level 31.
    pub agent: Option<AgentId>,
}

impl Identity {
    /// Returns a text that no other identity has. Nodes of different versions bind ids to it.
    pub fn binding(&self) -> String {
        let Self { tenant, principal, key, agent } = self;
        let agent = agent.as_ref().map(|agent| format!("\n{agent}\n")).unwrap_or_default();
        format!("{tenant} {principal} {key}{agent}")
    }
}

/// The caller's identity and the circumstances of one request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CallerInfo {
    pub identity: Identity,
    /// The tenant whose tools are used: the identity's own, unless an operator names another.
    pub tenant: TenantId,
    pub session: Option<McpSessionId>,
    pub project: Option<ProjectId>,
    /// The id of its agent session, as sent; empty if there is none.
    pub agent_session: String,
    /// The purpose that its header states; empty if there is none.
    pub purpose: String,
    /// The virtual server that the request came through.
    pub server: Option<Arc<VirtualServer>>,
    pub ip: Option<IpAddr>,
    pub user_agent: String,
    pub request_id: String,
    /// The request's headers that an upstream may be given.
    pub headers: Vec<(http::HeaderName, http::HeaderValue)>,
    /// The body of its MCP request contains the key or token that authenticates it.
    pub quotes_credential: bool,
}

impl CallerInfo {
    /// Whether names and URIs carry their upstream's id. They do not where it is the only one.
    pub fn sees_prefixes(&self) -> bool {
        self.server.as_ref().is_none_or(|server| server.upstream.is_empty())
    }
}
