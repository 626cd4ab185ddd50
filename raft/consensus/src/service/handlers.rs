//! Handlers that the node adds to the peer service: joining, MCP forwarding, its own status, and others.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use only1mcp_domain::ids::NodeId;
use only1mcp_proto::peer;
use tonic::Status;

use super::authorize::PeerIdentity;

pub type ForwardStream = BoxStream<'static, Result<peer::ForwardMcpResponse, Status>>;

/// Handles requests to join and to leave the cluster.
pub trait MembershipHandler: Send + Sync + 'static {
    /// Handles a request to join. The cluster's authority certified `identity`, and its name is that of the request.
    /// Nothing else is known of the node, so its token decides.
    fn join(
        &self,
        identity: PeerIdentity,
        request: peer::JoinRequest,
    ) -> BoxFuture<'_, Result<peer::JoinResponse, Status>>;

    /// Handles a request to leave. `node` is the authenticated member that asks.
    fn leave(
        &self,
        node: NodeId,
        request: peer::LeaveRequest,
    ) -> BoxFuture<'_, Result<peer::LeaveResponse, Status>>;
}

/// Answers MCP requests that other members forward because this node is the session's home.
pub trait ForwardHandler: Send + Sync + 'static {
    fn forward(
        &self,
        from: NodeId,
        request: peer::ForwardMcpRequest,
    ) -> BoxFuture<'_, Result<ForwardStream, Status>>;
}

/// Returns allowances that this node holds and does not need.
pub trait RecallHandler: Send + Sync + 'static {
    fn recall(&self, request: peer::RecallRequest) -> BoxFuture<'_, Result<peer::RecallResponse, Status>>;
}

/// Reports this node's metrics to another member.
pub trait MetricsHandler: Send + Sync + 'static {
    fn read(&self, names: Vec<String>) -> BoxFuture<'_, Result<peer::ReadMetricsResponse, Status>>;
}

/// Signs checkpoints of the audit chain.
pub trait CheckpointHandler: Send + Sync + 'static {
    fn sign(
        &self,
        request: peer::SignCheckpointRequest,
    ) -> BoxFuture<'_, Result<peer::SignCheckpointResponse, Status>>;
}

/// Sends a member a generation key, which wraps personal keys.
pub trait GenerationHandler: Send + Sync + 'static {
    fn fetch(
        &self,
        request: peer::FetchGenerationRequest,
    ) -> BoxFuture<'_, Result<peer::FetchGenerationResponse, Status>>;
}

/// Sends this node's recordings of calls to other members.
pub trait RecordingHandler: Send + Sync + 'static {
    fn list(
        &self,
        request: peer::ListRecordingFilesRequest,
    ) -> BoxFuture<'_, Result<peer::ListRecordingFilesResponse, Status>>;

    fn fetch(
        &self,
        request: peer::FetchRecordingFileRequest,
    ) -> BoxFuture<'_, Result<peer::FetchRecordingFileResponse, Status>>;

    fn find(
        &self,
        request: peer::FindRecordingRequest,
    ) -> BoxFuture<'_, Result<peer::FindRecordingResponse, Status>>;
}

/// A node's status beyond consensus.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Vitals {
    pub version: String,
    pub fresh_age_ms: Option<u64>,
    pub disk_used_bytes: u64,
    pub disk_free_bytes: u64,
    /// The log index that this node's decisions are based on.
    pub decides_at: u64,
    /// Days until the first of the node's certificates expires; negative once one has.
    pub certificate_days_left: Option<i64>,
    /// The node's own limits.
    pub capacity: Vec<only1mcp_proto::model::CapacityUsage>,
}

pub trait VitalsSource: Send + Sync + 'static {
    fn vitals(&self) -> Vitals;
}

/// The handlers of a node. Requests without a handler are answered with `Unimplemented`.
#[derive(Clone, Default)]
pub struct Handlers {
    pub membership: Option<Arc<dyn MembershipHandler>>,
    pub forward: Option<Arc<dyn ForwardHandler>>,
    pub checkpoints: Option<Arc<dyn CheckpointHandler>>,
    pub recall: Option<Arc<dyn RecallHandler>>,
    pub generations: Option<Arc<dyn GenerationHandler>>,
    pub metrics: Option<Arc<dyn MetricsHandler>>,
    pub recordings: Option<Arc<dyn RecordingHandler>>,
    pub vitals: Option<Arc<dyn VitalsSource>>,
}
