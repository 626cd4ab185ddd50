//! An MCP server or a model provider behind the gateway.

use std::collections::BTreeMap;

use crate::ids::{TenantId, UpstreamId};
use crate::limits;
use crate::model::{
    EncryptedSlot, Environment, Flow, KindGroup, KindInfo, ModelProvider, OAuth, ReplayImpact, Sandbox,
    SandboxMode, UpstreamTls, is_encrypted_or_local,
};
use crate::records::{CountBound, Record, sum, texts};
use crate::time::TimestampMs;

/// How the gateway reaches the server. `Debug` shows no secret, see [`crate::redact`].
#[derive(Clone, PartialEq, Eq)]
pub enum Transport {
    /// Streamable HTTP. `url` is http or https.
    Http { url: String },
    /// A child process of the node that serves the session, speaking over its standard streams.
    Stdio { command: String, args: Vec<String>, env: BTreeMap<String, String> },
}

/// How MCP sessions map to upstream sessions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SessionMode {
    /// One upstream session, and one process, per MCP session.
    PerSession,
    /// One upstream session per node serves everybody: only for servers that keep no state of their callers.
    SharedStateless,
}

/// A header whose value is a secret, sent with every request to the upstream.
#[derive(Clone, PartialEq, Eq)]
pub struct HeaderSecret {
    pub name: String,
    pub value: String,
}

impl std::fmt::Debug for HeaderSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: [redacted]", self.name)
    }
}

/// Settings for servers that are slow, stateful, need tokens, or do not speak MCP.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Handling {
    /// Its sessions hold state, so a new one never replaces one that was used.
    pub stateful: bool,
    /// Each node starts it before a client asks.
    pub warm: bool,
    /// How long a call may go without a message or an open question; 0 for no limit. Units: milliseconds.
    pub silence_timeout_ms: u64,
    pub oauth: Option<Box<OAuth>>,
    /// The OpenAPI document whose operations are its tools, or the address of that; empty for an MCP server.
    pub openapi: String,
    /// Request headers of the caller that are passed on with its calls.
    pub forward_headers: Vec<String>,
    /// The header in which calls carry a signed JWT that identifies the caller; empty for none.
    pub identity_header: String,
    /// Further URLs that serve the same as the transport's.
    pub replicas: Vec<String>,
    /// What its process may access. `None` for a stdio upstream from before release 24, which runs unrestricted.
    pub sandbox: Option<Box<Sandbox>>,
    pub tls: Option<Box<super::UpstreamTls>>,
    /// Set for a model provider, which MCP never lists or calls.
    pub models: Option<Box<super::ModelProvider>>,
    /// The secret fields whose values came from a secret manager. Only a node's resolved copy has any, so it is never stored.
    pub resolved_fields: Vec<String>,
}

impl std::fmt::Debug for Handling {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Handling")
            .field("stateful", &self.stateful)
            .field("warm", &self.warm)
            .field("silence_timeout_ms", &self.silence_timeout_ms)
            .field("oauth", &self.oauth)
            .field("openapi", &self.redacted_openapi())
            .field("forward_headers", &self.forward_headers)
            .field("identity_header", &self.identity_header)
            .field("replicas", &self.redacted_replicas())
            .field("sandbox", &self.sandbox)
            .field("tls", &self.tls)
            .field("models", &self.models)
            .field("resolved_fields", &self.resolved_fields)
            .finish()
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Upstream {
    /// The owner. Upstreams of `system` are shared: every tenant may see them unless it selects some.
    pub tenant: TenantId,
    pub id: UpstreamId,
    pub description: String,
    pub environment: Environment,
    pub transport: Transport,
    pub session_mode: SessionMode,
    pub headers: Vec<HeaderSecret>,
    /// The encrypted values of headers and environment variables, for a tenant whose data stays in a region. The plain
    /// values are empty then.
    pub secrets: Option<EncryptedSlot>,
    pub enabled: bool,
    /// Tools that nobody may call, by their own name.
    pub disabled_tools: Vec<String>,
    /// Calls in flight per node.
    pub concurrency_max: u32,
    /// Units: milliseconds for one call.
    pub call_timeout_ms: u64,
    pub handling: Handling,
    pub created_at: TimestampMs,
    pub updated_at: TimestampMs,
}

impl Handling {
    /// Whether calls carry headers that depend on the caller.
    pub fn has_caller_headers(&self) -> bool {
        !self.forward_headers.is_empty() || !self.identity_header.is_empty()
    }

    pub fn openapi_url(&self) -> Option<&str> {
        ["https://", "http://"].iter().any(|scheme| self.openapi.starts_with(scheme)).then_some(&self.openapi)
    }

    pub fn redacted_replicas(&self) -> Vec<String> {
        self.replicas.iter().map(|url| crate::redact::address(url)).collect()
    }

    /// Names the OpenAPI document without what may be secret.
    pub fn redacted_openapi(&self) -> String {
        if self.openapi.is_empty() {
            String::new()
        } else {
            crate::redact::address(self.openapi_url().unwrap_or_default())
        }
    }
}

impl Upstream {
    /// Returns the URLs of all replicas, the transport's first. A process has none.
    pub fn urls(&self) -> impl Iterator<Item = &str> {
        let first = match &self.transport {
            Transport::Http { url } => Some(url),
            Transport::Stdio { .. } => None,
        };
        first.into_iter().chain(&self.handling.replicas).map(String::as_str)
    }

    /// Whether each caller has its own token, so that one caller's data must not be shown to another.
    pub fn is_personal(&self) -> bool {
        let is_shared = |flow| matches!(flow, Flow::ClientCredentials | Flow::ServiceAccount);
        self.handling.oauth.as_ref().is_some_and(|oauth| !is_shared(oauth.flow))
    }

    pub fn sandbox_mode(&self) -> SandboxMode {
        self.handling.sandbox.as_ref().map_or(SandboxMode::Disabled, |sandbox| sandbox.mode)
    }

    /// The record as shown to users who may not change it.
    pub fn with_redacted_addresses(&self) -> Self {
        let handling = Handling {
            openapi: self.handling.redacted_openapi(),
            replicas: self.handling.redacted_replicas(),
            ..self.handling.clone()
        };
        Self { transport: self.transport.redacted(), handling, ..self.clone() }
    }

    /// The value of its header `Host`. Behind a shared front end, that selects the server as the URL does.
    pub fn virtual_host(&self) -> Option<&str> {
        self.headers.iter().find(|one| one.name.eq_ignore_ascii_case("host")).map(|one| one.value.as_str())
    }

    /// Whether its calls use TLS, or do not leave the node's host.
    pub fn is_encrypted_in_transit(&self) -> bool {
        match &self.transport {
            Transport::Http { .. } => self.urls().all(is_encrypted_or_local),
            Transport::Stdio { .. } => true,
        }
    }
}

impl Record for Upstream {
    const INFO: KindInfo = KindInfo::new("upstream", "upstream")
        .summary("The MCP servers, HTTP APIs and model providers behind the gateway.")
        .listed(KindGroup::Upstreams, 10)
        .columns("description transport enabled")
        .main("id description transport headers enabled")
        .presets("transport=http")
        .on_delete("Its tool pins and the accounts that people have connected to it are deleted with it.")
        .page("upstreams")
        .impact(ReplayImpact::Scoped);
    const BOUND: CountBound = (limits::upstreams_per_tenant_max, "upstreams in one tenant");

    fn size_bytes(&self) -> usize {
        let transport = match &self.transport {
            Transport::Http { url } => texts([url]),
            Transport::Stdio { command, args, env } => {
                sum([texts([command]), texts(args), texts(env.keys()), texts(env.values())])
            }
        };
        sum([
            transport,
            texts([self.tenant.as_str(), self.id.as_str(), &self.description]),
            texts(self.headers.iter().map(|header| &header.name)),
            texts(self.headers.iter().map(|header| &header.value)),
            self.secrets.as_ref().map_or(0, |secrets| secrets.ciphertext.len()),
            texts(&self.disabled_tools),
            self.handling.oauth.as_deref().map_or(0, OAuth::size_bytes),
            self.handling.openapi.len(),
            texts(&self.handling.replicas),
            texts(&self.handling.forward_headers),
            self.handling.identity_header.len(),
            self.handling.sandbox.as_deref().map_or(0, Sandbox::size_bytes),
            self.handling.tls.as_deref().map_or(0, UpstreamTls::size_bytes),
            self.model_provider().map_or(0, ModelProvider::size_bytes),
        ])
    }
}
