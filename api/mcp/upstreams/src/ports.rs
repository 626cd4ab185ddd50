//! The port for upstream definitions and credentials.

use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_cluster::{NoToken, TokenRequest};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{ClaimHome, HomeId, ToolObservation, Upstream};
use only1mcp_pipeline::ports::CallerInfo;
use only1mcp_sandbox::{Children, Home, HomeError, Policy, Turn};

/// How a process gets its resource limits and its sandbox. It is started as `program args -- command`.
#[derive(Default)]
pub struct Confinement {
    pub program: PathBuf,
    pub args: Vec<String>,
    /// They replace the node's variables, but not the upstream's.
    pub variables: Vec<(String, OsString)>,
    /// The values among them that are removed from the process's output.
    pub secrets: Vec<String>,
    /// The sandbox that `args` describe.
    pub policy: Option<Policy>,
    pub children: Arc<Children>,
}

impl Confinement {
    /// `program` gets the upstream's `LD_` variables with this prefix, and removes it for the command. It starts
    /// unrestricted, so it must not load a library from a directory that the upstream can write.
    pub const DEFERRED_PREFIX: &str = "ONLY1MCP_DEFERRED_";
}

/// Looks up upstreams and records their tools.
pub trait UpstreamDirectory: Send + Sync + 'static {
    /// Returns the enabled MCP upstreams that the tenant can use, its own and the shared ones, ordered by id.
    fn upstreams(&self, tenant: &TenantId) -> Vec<Arc<Upstream>>;

    /// Returns the enabled model providers that the tenant can use, so that inspection knows their keys.
    fn model_providers(&self, tenant: &TenantId) -> Vec<Arc<Upstream>>;

    /// A number that grows whenever the value of a referenced secret changes.
    fn secrets_generation(&self) -> u64;

    /// Returns the one of [`Self::upstreams`] with this id.
    fn upstream(&self, tenant: &TenantId, id: &UpstreamId) -> Option<Arc<Upstream>>;

    /// Returns the enabled upstreams of all tenants that are started ahead.
    fn warm_upstreams(&self) -> Vec<Arc<Upstream>>;

    /// Returns those of [`Self::upstreams`] of which the caller may see some item.
    fn visible_upstreams(&self, caller: &CallerInfo) -> Vec<Arc<Upstream>>;

    /// Commits the tools that this node has seen. Returns whether [`only1mcp_services::ClusterView::state`] includes them.
    fn record_tools(&self, sighting: ToolObservation) -> BoxFuture<'_, bool>;
}

impl dyn UpstreamDirectory {
    /// Returns the upstreams of which the caller may see some item at this address.
    pub fn offered_to(&self, caller: &CallerInfo) -> Vec<Arc<Upstream>> {
        let mut visible = self.visible_upstreams(caller);
        visible.retain(|upstream| caller.server.as_ref().is_none_or(|server| server.draws_on(&upstream.id)));
        visible
    }
}

/// Supplies the credentials and resource limits for connections to upstreams.
pub trait UpstreamAccess: Send + Sync + 'static {
    /// Returns the token for an upstream with OAuth; `None` if the request is to go without one.
    fn upstream_token(&self, request: TokenRequest) -> BoxFuture<'_, Result<Option<String>, NoToken>>;

    /// Returns the revision of the caller's stored login or key at the upstream.
    fn login_revision(&self, request: &TokenRequest) -> Option<u64>;

    /// Signs a JWT that identifies the caller to this upstream.
    fn identity_token(&self, caller: &CallerInfo, upstream: &Upstream) -> Option<String>;

    /// Returns how the upstream's processes are confined; `None` if they start directly.
    /// Errors: why no process may start.
    fn confinement(&self, upstream: &Upstream, home: Option<&Home>) -> Result<Option<Confinement>, String>;

    /// Returns a home directory on this node. `random` names it if it is new.
    fn open_home(&self, home: &HomeId, random: u64) -> Result<Arc<Home>, HomeError>;

    /// Records that this node has the data of a home directory. Returns whether [`only1mcp_services::ClusterView::state`] says so.
    fn claim_home(&self, claim: ClaimHome) -> BoxFuture<'_, bool>;

    /// Waits until a process of the upstream may start. Returns a turn if it has to start alone.
    fn start_turn<'a>(&'a self, upstream: &'a Upstream) -> BoxFuture<'a, Option<Turn>>;

    /// Whether the upstream still exists, unchanged.
    fn is_current(&self, upstream: &Upstream) -> bool;
}
