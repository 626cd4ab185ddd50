//! Traits and types through which the gateway uses the rest of the node. Implemented by `node/`.

mod admission;
mod authentication;
mod cluster;
mod policy;
mod sessions;
mod upstreams;

use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use bytestring::ByteString;
use futures_util::future::BoxFuture;

pub use only1mcp_cluster::{Challenge, NoToken, Receipt, Refused, ReportedUsage, TokenRequest};
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::data_access::{DataAccess, SubjectFinder};
use only1mcp_domain::decide::Hints;
use only1mcp_domain::ids::{
    ApiKeyId, CallId, Digest, McpSessionId, NodeId, PrincipalId, ProjectId, TenantId, UpstreamId,
};
use only1mcp_domain::model::{CallPart, Mask, Tags, Upstream, VirtualServer};
use only1mcp_domain::price::Metering;

pub use self::admission::{Admission, Route};
pub use self::authentication::{Authentication, LoginMetadata, TokenRefused};
pub use self::cluster::ClusterView;
pub use self::policy::CallPolicy;
pub use self::sessions::{SessionControl, SessionPermit};
pub use self::upstreams::{Confinement, UpstreamAccess, UpstreamDirectory};
pub use crate::inspection::CallInspection;
pub use crate::waiting::{ApprovalError, ApprovalRequest, Approvals, PendingApproval, Verdict};

/// All ports to the local node. Each component of the gateway holds only those that it uses.
pub trait NodePorts:
    Authentication + Admission + CallPolicy + SessionControl + UpstreamDirectory + UpstreamAccess + ClusterView
{
}

impl<P> NodePorts for P where
    P: Authentication
        + Admission
        + CallPolicy
        + SessionControl
        + UpstreamDirectory
        + UpstreamAccess
        + ClusterView
{
}

/// The caller of a request, authenticated by an API key: by its secret, or by a token that proves it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Identity {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub key: ApiKeyId,
}

/// The caller's identity and the circumstances of one request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CallerInfo {
    pub identity: Identity,
    /// The tenant whose tools are used: the identity's own, unless an operator names another.
    pub tenant: TenantId,
    pub session: Option<McpSessionId>,
    pub project: Option<ProjectId>,
    /// The purpose that its header states; empty if there is none.
    pub purpose: String,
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
    pub(crate) fn upstreams(&self, directory: &dyn UpstreamDirectory) -> Vec<Arc<Upstream>> {
        let mut visible = directory.visible_upstreams(self);
        visible.retain(|upstream| self.server.as_ref().is_none_or(|server| server.draws_on(&upstream.id)));
        visible
    }
}

#[derive(Clone, Debug)]
pub struct CallRequest {
    pub caller: Arc<CallerInfo>,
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
    /// From the call's `_meta["only1mcp/purpose"]`, or else its caller's. Declarations decide whether it counts.
    pub purpose: String,
    /// Size of the arguments as received.
    pub input_bytes: u64,
    /// The arguments as received; empty if there are none.
    pub arguments: ByteString,
    /// The tool's annotations, if a condition asks for them and the upstream has listed its tools.
    pub hints: Option<Hints>,
    /// `None` for a call without inspection rules. If they changed the arguments, this request has the changed ones.
    pub inspection: Option<Arc<CallInspection>>,
    /// The time until which the caller waits at most.
    pub deadline: tokio::time::Instant,
}

/// How a call ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CallCompletion {
    pub outcome: CallOutcome,
    /// SHA3-256 of the result as the upstream sent it. Zero if there was none.
    pub result_digest: Digest,
    pub result_bytes: u64,
    pub used: ReportedUsage,
    /// What masks removed, named by their rules, with counts.
    pub masked: Vec<(String, u64)>,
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

    /// Whether it was decided on its key's exposure, which another node may have extended a moment ago.
    fn depends_on_exposure(&self) -> bool {
        false
    }

    /// Whether its item has a label that exposes the caller's key.
    fn exposes(&self) -> bool {
        false
    }

    /// The masks that the answer must pass.
    fn masks(&self) -> &[Arc<Mask>];

    /// The inspection of its [`CallRequest`]. Its findings in the answer belong in the record of `complete`.
    fn inspection(&self) -> Option<&CallInspection>;

    /// What finds the data subjects in its result, if declarations name any there.
    fn subject_finder(&self) -> Option<&Arc<SubjectFinder>> {
        None
    }

    /// Hands over what [`AdmittedCall::subject_finder`] found. `complete` then waits until its record is committed.
    fn record_subjects(&self, _found: DataAccess) {}

    /// Hands over a part of the call, which is stored if a recording rule asks for that. It never waits or fails.
    /// `is_masked`: masks rewrote the text after its digest was taken.
    fn record_content(&self, _part: CallPart, _text: &str, _is_masked: bool) {}

    /// Records how the call ended. Only the first call counts. In `completion` mode the future resolves when that
    /// record is committed, otherwise immediately.
    fn complete(&self, ending: CallCompletion) -> BoxFuture<'_, Result<(), Refused>>;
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
