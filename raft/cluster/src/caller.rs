//! The facts about a caller and its call. A port fills them in once, and every step up to the admission borrows them.

use std::borrow::Cow;
use std::net::IpAddr;
use std::sync::Arc;

use bytestring::ByteString;
use only1mcp_domain::State;
use only1mcp_domain::activity::Caller;
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::decide::Hints;
use only1mcp_domain::ids::{ApiKeyId, McpSessionId, PrincipalId, ProjectId, TenantId};
use only1mcp_domain::inspection::{ArgumentReport, Finding};
use only1mcp_domain::model::{ApiKey, Tags, VirtualServer};

/// The caller that the credentials prove.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Identity {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    /// Every caller on the client port has one: it has sent the key's secret, or a token that proves the key.
    pub key: Option<ApiKeyId>,
    /// Whether the caller presented a second factor. An API key is one factor.
    pub mfa: bool,
    /// The agent that the token or the run names.
    pub agent: Option<AgentId>,
}

impl Identity {
    pub fn of_key(tenant: TenantId, principal: PrincipalId, key: ApiKeyId) -> Self {
        Self { tenant, principal, key: Some(key), mfa: false, agent: None }
    }

    /// Returns the id of its key; empty without one.
    pub fn key_text(&self) -> &str {
        self.key.as_ref().map_or("", ApiKeyId::as_str)
    }

    pub fn key_record<'a>(&self, state: &'a State) -> Option<&'a ApiKey> {
        state.api_keys.get(self.key.as_ref()?).map(|record| &record.value)
    }

    /// Returns a text that no other identity has. Nodes of different versions bind ids to it.
    pub fn binding(&self) -> String {
        let Self { tenant, principal, agent, .. } = self;
        let agent = agent.as_ref().map(|agent| format!("\n{agent}\n")).unwrap_or_default();
        format!("{tenant} {principal} {}{agent}", self.key_text())
    }
}

/// The caller's identity and the circumstances of one request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CallerInfo {
    pub identity: Identity,
    /// The tenant whose items are used: the identity's own, unless an operator names another.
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
    /// A caller in its own tenant, of which nothing else is known.
    pub fn new(identity: Identity) -> Self {
        Self {
            tenant: identity.tenant.clone(),
            identity,
            session: None,
            project: None,
            agent_session: String::new(),
            purpose: String::new(),
            server: None,
            ip: None,
            user_agent: String::new(),
            request_id: String::new(),
            headers: Vec::new(),
            quotes_credential: false,
        }
    }

    /// Whether names and URIs carry their upstream's id. They do not where it is the only one.
    pub fn sees_prefixes(&self) -> bool {
        self.server.as_ref().is_none_or(|server| server.upstream.is_empty())
    }

    /// Returns what a record holds of the caller, without its agent session, which may have to be encrypted first.
    pub fn to_record(&self) -> Caller {
        let Identity { tenant, principal, key, agent, .. } = self.identity.clone();
        Caller {
            key,
            agent,
            session: self.session,
            project: self.project.clone(),
            ip: self.ip,
            user_agent: self.user_agent.clone(),
            request_id: self.request_id.clone(),
            ..Caller::new(tenant, principal)
        }
    }
}

/// A caller, and what is known about the content of its call.
#[derive(Clone, Debug)]
pub struct CallFacts<'a> {
    pub caller: Cow<'a, CallerInfo>,
    /// The tags that the call states. Its tenant decides which of them count.
    pub tags: Tags,
    /// The call's purpose, or else its caller's; empty if there is none. Declarations decide whether it counts.
    pub purpose: String,
    /// Its arguments, with any changes by inspection rules; `None` where nothing is called yet.
    pub arguments: Option<ByteString>,
    /// The size of its arguments.
    pub input_bytes: u64,
    /// The estimate for its arguments; `None` if its tenant counts no tokens.
    pub argument_tokens: Option<u64>,
    /// The annotations of its tool; `None` if they were not looked up, or are unknown.
    pub hints: Option<Hints>,
    /// What inspection rules made of its arguments; `None` if none has run.
    pub inspected: Option<Arc<ArgumentReport>>,
}

impl<'a> CallFacts<'a> {
    /// The facts of a request without content.
    pub fn of(caller: &'a CallerInfo) -> Self {
        Self::new(Cow::Borrowed(caller))
    }

    /// Like [`Self::of`], for facts that outlive their request.
    pub fn owning(caller: CallerInfo) -> Self {
        Self::new(Cow::Owned(caller))
    }

    fn new(caller: Cow<'a, CallerInfo>) -> Self {
        Self {
            caller,
            tags: Tags::new(),
            purpose: String::new(),
            arguments: None,
            input_bytes: 0,
            argument_tokens: None,
            hints: None,
            inspected: None,
        }
    }

    /// Returns as many findings in its arguments as a record holds.
    pub fn findings(&self) -> Vec<Finding> {
        let mut findings = self.inspected.as_ref().map(|report| report.findings.clone()).unwrap_or_default();
        Finding::bound(&mut findings);
        findings
    }
}
