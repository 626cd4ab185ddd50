//! Requests the approval that a call lacks. The protocol decides how its client waits.

use std::sync::Arc;

use only1mcp_domain::decide::Hints;
use only1mcp_domain::ids::RuleId;

use crate::ports::{ApprovalError, ApprovalRequest, Approvals, PendingApproval, Refused};
use crate::{ArgumentChanges, Call, CallInspection};

/// A call that lacks an approval. Once approved, it starts again at [`crate::Pipeline::admit`].
#[derive(Debug)]
pub struct NeedsApproval {
    pub refused: Refused,
    pub(crate) hints: Option<Hints>,
    pub(crate) inspection: Option<Arc<CallInspection>>,
}

impl NeedsApproval {
    /// `None` if the approval is for the arguments as they were received.
    pub fn argument_changes(&self) -> Option<ArgumentChanges> {
        self.inspection.as_ref()?.argument_changes()
    }

    /// Requests approval of the arguments that were decided on. Returns what [`Approvals::park`] returns.
    pub async fn park(
        &self,
        approvals: &dyn Approvals,
        call: &Call<'_, '_>,
    ) -> Result<Option<PendingApproval>, (RuleId, ApprovalError)> {
        let (caller, item) = (call.caller, call.item);
        let (hints, inspection) = (self.hints, self.inspection.as_deref());
        let (ref arguments, argument_digest) = call.arguments_after(inspection);
        approvals.park(ApprovalRequest { caller, item, arguments, argument_digest, hints, inspection }).await
    }
}
