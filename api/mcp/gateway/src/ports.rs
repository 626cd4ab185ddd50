//! Traits and types through which the gateway uses the rest of the node. Implemented by `node/`.

mod authentication;
mod sessions;
mod upstreams;

use std::net::IpAddr;

use bytes::Bytes;
use futures_util::future::BoxFuture;

pub use only1mcp_cluster::{Challenge, NoToken, TokenRequest};
use only1mcp_domain::ids::{NodeId, TenantId};
pub use only1mcp_pipeline::CallInspection;
pub use only1mcp_pipeline::ports::{
    Admission, AdmittedCall, ApprovalError, ApprovalRequest, Approvals, CallCompletion, CallPolicy,
    CallRequest, CallerInfo, Identity, PendingApproval, Receipt, Refused, ReportedUsage, Route, Verdict,
};
pub use only1mcp_services::ClusterView;

pub use self::authentication::{Authentication, LoginMetadata, TokenRefused};
pub use self::sessions::{SessionControl, SessionPermit};
pub use self::upstreams::{Confinement, UpstreamAccess, UpstreamDirectory};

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

impl ForwardedAnswer {
    /// Splits a chunk of the body into parts that fit a message between nodes.
    pub(crate) fn split(chunk: std::io::Result<Bytes>) -> Vec<std::io::Result<Bytes>> {
        const PART_BYTES_MAX: usize = only1mcp_domain::limits::PEER_MESSAGE_BYTES_MAX / 2;
        match chunk {
            Ok(chunk) => chunk.chunks(PART_BYTES_MAX).map(|part| Ok(chunk.slice_ref(part))).collect(),
            failed => vec![failed],
        }
    }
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
