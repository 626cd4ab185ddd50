//! Traits and types through which the pipeline uses the rest of the node.

mod admission;
mod admitted;
mod approvals;
mod host;
mod policy;

pub use admission::{Admission, CallRequest, Route};
pub use admitted::{AdmittedCall, CallCompletion};
pub use approvals::{ApprovalError, ApprovalRequest, Approvals, PendingApproval, Verdict};
pub use host::{CheckerTransport, Host};
pub use only1mcp_cluster::{
    CallFacts, CallerInfo, HeldLimits, Identity, ModelDemand, Receipt, Refused, Remainder, ReportedUsage,
    ToolLoop,
};
pub use policy::CallPolicy;
