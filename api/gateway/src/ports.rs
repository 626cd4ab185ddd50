//! Traits and types through which the gateway uses the rest of the node. Implemented by `node/`.

use std::any::Any;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use bytestring::ByteString;
use futures_util::future::BoxFuture;
pub use only1mcp_cluster::{Challenge, NoToken, Receipt, Refused, TokenRequest, Used};
use only1mcp_domain::State;
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::apply::{Mask, VirtualServer};
use only1mcp_domain::decide::{Decision, Hints, Reason};
use only1mcp_domain::ids::{
    ApiKeyId, CallId, Digest, McpSessionId, NodeId, PrincipalId, ProjectId, TenantId, UpstreamId,
};
use only1mcp_domain::model::{Sighting, Tags, Upstream};
use only1mcp_domain::outcome::Effect;
use only1mcp_domain::price::Metering;

pub use crate::waiting::{Approvals, NotParked, Parking, Pending, Verdict};

/// The caller of a request, authenticated by an API key: by its secret, or by a token that proves it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Identity {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub key: ApiKeyId,
}

/// Where people get tokens for an address of the gateway.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Login {
    /// The address, as tokens name it in their audience.
    pub resource: String,
    pub issuers: Vec<String>,
}

/// The caller's identity and the circumstances of one request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CallerInfo {
    pub identity: Identity,
    /// The tenant whose tools are used: the identity's own, unless an operator names another.
    pub tenant: TenantId,
    pub session: Option<McpSessionId>,
    pub project: Option<ProjectId>,
    /// The virtual server that the request came through.
    pub server: Option<Arc<VirtualServer>>,
    pub ip: Option<IpAddr>,
    pub user_agent: String,
    pub request_id: String,
    /// The request's headers that an upstream may be given.
    pub headers: Vec<(http::HeaderName, http::HeaderValue)>,
}

impl CallerInfo {
    /// Whether names and URIs carry their upstream's id. They do not where it is the only one.
    pub(crate) fn sees_prefixes(&self) -> bool {
        self.server.as_ref().is_none_or(|server| server.upstream.is_empty())
    }

    /// Returns the upstreams of which the caller may see some item at this address.
    pub(crate) fn upstreams(&self, enforcement: &dyn Enforcement) -> Vec<Arc<Upstream>> {
        let mut visible = enforcement.visible_upstreams(self);
        visible.retain(|upstream| self.server.as_ref().is_none_or(|server| server.draws_on(&upstream.id)));
        visible
    }
}

/// What enforcement has compiled for one caller's calls to one item.
pub struct Route {
    pub upstream: Arc<Upstream>,
    /// The rest, which only enforcement reads.
    pub compiled: Arc<dyn Any + Send + Sync>,
}

#[derive(Clone, Debug)]
pub struct CallRequest {
    pub caller: Arc<CallerInfo>,
    /// That of the call's [`Route`].
    pub compiled: Arc<dyn Any + Send + Sync>,
    pub kind: ItemKind,
    /// Exposed name, `upstream__name`.
    pub item: String,
    /// The tool's own name at its upstream.
    pub own_name: String,
    pub upstream: UpstreamId,
    /// SHA3-256 of the arguments' bytes as received.
    pub argument_digest: Digest,
    /// Tags from the call's `_meta["only1mcp/tags"]`. Its tenant decides which of them count.
    pub tags: Tags,
    /// Size of the arguments as received.
    pub input_bytes: u64,
    /// The arguments as received; empty if there are none.
    pub arguments: ByteString,
    /// The tool's annotations, if a condition asks for them and the upstream has listed its tools.
    pub hints: Option<Hints>,
    /// The time until which the caller waits at most.
    pub deadline: tokio::time::Instant,
}

/// How a call ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ending {
    pub outcome: CallOutcome,
    /// SHA3-256 of the result as the upstream sent it. Zero if there was none.
    pub result_digest: Digest,
    pub result_bytes: u64,
    pub used: Used,
    /// What masks took out, in the words of their rules, and how often.
    pub taken_out: Vec<(String, u64)>,
}

/// An admitted call. Dropping it without `complete` records the call as cancelled.
pub trait AdmittedCall: Send + Sync {
    fn call(&self) -> CallId;

    /// Resolves when the call may be sent upstream: immediately, except in `before_dispatch` mode. The admission is on
    /// this node's disk before `admit` returns.
    fn may_dispatch(&self) -> BoxFuture<'_, Result<(), Refused>>;

    /// Resolves when bytes that the upstream caused may leave the node (P2). It may be awaited any number of times,
    /// also for progress and log messages, and is cheap once resolved. On an error, everything must be withheld.
    fn sealed(&self) -> BoxFuture<'_, Result<Receipt, Refused>>;

    /// The metering in force when the call was admitted, which says where its answer states the usage. `None` if
    /// nothing is to be read from the answer.
    fn metering(&self) -> Option<&Metering>;

    /// Whether its admission uses an approval up. Of equal calls that try, one may be sent.
    fn uses_approval(&self) -> bool {
        false
    }

    /// The masks that the answer must pass.
    fn masks(&self) -> &[Arc<Mask>];

    /// Records how the call ended. Only the first call counts. In `completion` mode the future resolves when that
    /// record is committed, otherwise immediately.
    fn complete(&self, ending: Ending) -> BoxFuture<'_, Result<(), Refused>>;
}

/// The permit of an open session under its tenant's limit on sessions. Dropping it returns the permit.
pub type SessionPermit = Box<dyn Send + Sync>;

/// The resource bounds of one process, and the program that sets them. The process is started as `program confine
/// [bounds] -- command args`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Confinement {
    pub program: PathBuf,
    pub memory_mib: Option<u64>,
    /// The number of processors that it may run on.
    pub cpus: Option<u64>,
}

/// The part of the node's local enforcement that the gateway uses.
pub trait Enforcement: Send + Sync + 'static {
    fn node(&self) -> NodeId;

    /// Checks a presented API key, in constant time with regard to the secret. Failures are counted by source, not
    /// recorded one by one.
    fn authenticate(&self, presented_key: &str, source: Option<IpAddr>) -> Result<Identity, Reason>;

    /// Finds the key of `tenant` that a token of another issuer proves.
    /// Errors: what is wrong with the token. Failures are counted as those of keys are.
    fn authenticate_token<'a>(
        &'a self,
        tenant: &'a TenantId,
        token: &'a str,
        source: Option<IpAddr>,
    ) -> BoxFuture<'a, Result<Identity, TokenRefused>>;

    /// Returns where people of the tenant log in for `address`, a host and path of the gateway. `None` if they do not.
    fn login(&self, tenant: &TenantId, address: &str) -> Option<Login>;

    /// Returns the tenant whose custom domain `host` is, if any.
    fn tenant_by_domain(&self, host: &str) -> Option<TenantId>;

    /// Checks whether the caller may open or continue MCP sessions in `caller.tenant`. Records a refusal.
    fn check_session(&self, caller: &CallerInfo) -> Result<(), Refused>;

    /// Decides like [`Enforcement::check_session`], but records nothing, because nobody asked for anything.
    fn judge_session(&self, caller: &CallerInfo) -> Result<(), Reason>;

    /// Waits until the node's state is fresh and decides. Then journals the admission and starts its commit, or records
    /// the refusal.
    fn admit(&self, request: CallRequest) -> BoxFuture<'_, Result<Arc<dyn AdmittedCall>, Refused>>;

    /// Returns where calls that need an approval are parked. Without that they stay refused.
    fn approvals(&self) -> Option<&dyn Approvals> {
        None
    }

    /// Resolves when the tenant's bandwidth allows `bytes` more of a call. The future may be dropped at any time.
    fn pace<'a>(&'a self, tenant: &'a TenantId, bytes: u64) -> BoxFuture<'a, ()>;

    /// Returns the resource bounds for processes of the tenant's own upstreams.
    fn confinement(&self, tenant: &TenantId) -> Option<Confinement>;

    /// Records a refusal by the gateway itself (no such upstream, no room, node draining). Resolves once the record is
    /// on this node's disk, if it can be written.
    fn refuse<'a>(
        &'a self,
        caller: &'a CallerInfo,
        kind: ItemKind,
        item: &'a str,
        reason: Reason,
    ) -> BoxFuture<'a, Refused>;

    /// Decides for lists whether the caller may see an item, with the evaluator that guards the calls. It neither waits
    /// nor records anything.
    fn may_view(&self, caller: &CallerInfo, item: &str, hints: Option<Hints>) -> Decision;

    /// Whether decisions on the caller can depend on a tool's annotations.
    fn asks_for_hints(&self, caller: &CallerInfo) -> bool;

    /// Decides in the same way whether some call of the item could be allowed, with the right arguments and approvals. So
    /// what an earlier call has begun may go on.
    fn may_call(&self, caller: &CallerInfo, item: &str) -> bool;

    /// Looks up all that a call of `item` needs. `None` where [`Enforcement::upstream`] finds none.
    fn route(&self, caller: &CallerInfo, upstream: &UpstreamId, item: &str) -> Option<Route>;

    /// Returns the one of [`Enforcement::upstreams`] with this id.
    fn upstream(&self, tenant: &TenantId, id: &UpstreamId) -> Option<Arc<Upstream>>;

    /// Returns the enabled upstreams that the tenant can use, its own and the shared ones, ordered by id.
    fn upstreams(&self, tenant: &TenantId) -> Vec<Arc<Upstream>>;

    /// Returns the enabled upstreams of all tenants that are started ahead.
    fn warm_upstreams(&self) -> Vec<Arc<Upstream>>;

    /// Returns those of [`Enforcement::upstreams`] of which the caller may see some item.
    fn visible_upstreams(&self, caller: &CallerInfo) -> Vec<Arc<Upstream>>;

    /// Returns the state that this node decides on, for its virtual servers, catalogues and pins.
    fn state(&self) -> Arc<State>;

    /// Has the cluster record what this node has seen. Returns whether [`Enforcement::state`] has it.
    fn see_tools(&self, sighting: Sighting) -> BoxFuture<'_, bool>;

    /// Returns the token for an upstream with OAuth; `None` if the request is to go without one.
    fn upstream_token(&self, request: TokenRequest) -> BoxFuture<'_, Result<Option<String>, NoToken>>;

    /// Signs a JWT that identifies the caller to this upstream.
    fn identity_token(&self, caller: &CallerInfo, upstream: &Upstream) -> Option<String>;

    fn allowed_origins(&self, tenant: &TenantId) -> Vec<String>;

    /// Returns the configured addresses of the nodes and the tenant, as `host` or `host:port`. Pages from there may use
    /// the gateway.
    fn configured_hosts(&self, tenant: &TenantId) -> Vec<String>;

    /// Whether this node takes calls of the tenant, whoever makes them.
    fn serves(&self, tenant: &TenantId) -> bool;

    /// Waits until this node knows all that the cluster has committed. Returns false if it reaches no leader in time.
    fn catch_up(&self) -> BoxFuture<'_, bool>;

    /// Whether the session was closed on any node of the cluster.
    fn is_session_closed(&self, session: &McpSessionId) -> bool;

    /// Closes a session on all nodes by replicating its tombstone.
    fn close_session(&self, caller: CallerInfo, session: McpSessionId) -> BoxFuture<'_, Result<(), Refused>>;

    /// Takes a permit for one more session in `caller.tenant`, and waits for one as calls do.
    /// Errors: the tenant has as many open sessions over all nodes as it may.
    fn acquire_session_permit<'a>(
        &'a self,
        caller: &'a CallerInfo,
    ) -> BoxFuture<'a, Result<SessionPermit, Refused>>;

    /// Records that a session was opened (a login).
    fn session_opened(
        &self,
        caller: &CallerInfo,
        client_name: &str,
        client_version: &str,
        protocol_version: &str,
    );

    /// Returns the AEAD key of session tokens, which all nodes share.
    fn session_key(&self) -> Option<[u8; 32]>;

    /// Returns the wall clock's time.
    /// Units: milliseconds since the Unix epoch.
    fn now_ms(&self) -> u64;

    /// Returns what applied entries change, from this moment on. Each effect is sent once decisions reflect it. The
    /// gateway ends the sessions, streams and requests that lost their authority by it. INVARIANT: P4
    fn effects(&self) -> tokio::sync::broadcast::Receiver<Effect>;
}

/// An HTTP request that is forwarded to the session's home node.
pub struct Forwarded {
    pub method: String,
    /// Headers with lower-case names. Credentials are included, because requests between nodes travel over mTLS.
    pub headers: Vec<(String, Bytes)>,
    pub body: Bytes,
    pub source: Option<IpAddr>,
    /// The tenant in the request's path, if there is one.
    pub tenant: Option<TenantId>,
    /// Whether this is a copy that every other member gets. The node that runs the named request acts on it, and no
    /// node forwards it again.
    pub copy: bool,
}

pub struct ForwardedAnswer {
    pub status: u16,
    pub headers: Vec<(String, Bytes)>,
    pub body: futures_util::stream::BoxStream<'static, Result<Bytes, std::io::Error>>,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ForwardError {
    /// The node was removed, has failed, or was not reached within its deadline. It did not get the request.
    #[error("node {0} cannot be reached")]
    Gone(NodeId),
    /// The request was sent and may have had its effect.
    #[error("node {0} was lost before it answered")]
    Lost(NodeId),
}

/// Reaches other nodes' gateways over the peer port.
pub trait HomeNodes: Send + Sync + 'static {
    /// Returns all other members, at most `limits::NODES_MAX`.
    fn others(&self) -> Vec<NodeId>;

    /// Returns all members in the region of `node`.
    fn in_region_of(&self, node: NodeId) -> Vec<NodeId>;

    fn forward(
        &self,
        node: NodeId,
        request: Forwarded,
    ) -> BoxFuture<'_, Result<ForwardedAnswer, ForwardError>>;
}

/// Why a token proves nobody.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TokenRefused {
    /// What is wrong with it, as text for the caller.
    Invalid(String),
    /// It is good, but has none of these scopes, which are parted by spaces.
    LacksScope(String),
    /// The cluster cannot let its caller in at the moment.
    NotNow,
}
