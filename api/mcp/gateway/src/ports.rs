//! Traits and types through which the gateway uses the rest of the node. Implemented by `node/`.

mod authentication;

pub use only1mcp_cluster::{Challenge, NoToken, TokenRequest};
pub use only1mcp_mcp_runtime::peer_rpc::{ForwardError, Forwarded, ForwardedAnswer, HomeNodes};
pub use only1mcp_mcp_sessions::{SessionControl, SessionPermit};
pub use only1mcp_mcp_upstreams::{Confinement, UpstreamAccess, UpstreamDirectory};
pub use only1mcp_pipeline::CallInspection;
pub use only1mcp_pipeline::ports::{
    Admission, AdmittedCall, ApprovalError, ApprovalRequest, Approvals, CallCompletion, CallPolicy,
    CallRequest, CallerInfo, Identity, PendingApproval, Receipt, Refused, ReportedUsage, Route, Verdict,
};
pub use only1mcp_services::ClusterView;

pub use self::authentication::{Authentication, LoginMetadata, TokenRefused};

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
