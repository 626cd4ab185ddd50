//! Traits and types through which the pipeline uses the rest of the node.

mod admission;
mod admitted;
mod approvals;
mod caller;
mod host;
mod policy;

pub use admission::{Admission, CallRequest, Route};
pub use admitted::{AdmittedCall, CallCompletion};
pub use approvals::{ApprovalError, ApprovalRequest, Approvals, PendingApproval, Verdict};
pub use caller::{CallerInfo, Identity};
pub use host::{CheckerTransport, Host};
pub use only1mcp_cluster::{HeldLimits, ModelDemand, Receipt, Refused, Remainder, ReportedUsage, ToolLoop};
pub use policy::CallPolicy;
