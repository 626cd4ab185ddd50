//! Requests the approval that a call lacks. The protocol decides how its client waits.

use std::sync::Arc;

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::Hints;
use only1mcp_domain::ids::RuleId;
use only1mcp_domain::limits::APPROVAL_ARGUMENTS_BYTES_MAX;

use crate::excerpt::{Findings, excerpt};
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

    /// Whether the caller has requested approval of the same arguments, masked or not, for another item.
    pub fn is_requested_for(&self, approvals: &dyn Approvals, call: &Call<'_, '_>, item: &str) -> bool {
        let (_, masked) = call.arguments_after(self.inspection.as_deref());
        [call.argument_digest, masked].into_iter().any(|digest| approvals.exists(call.caller, item, digest))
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
        // A tool acts on all of its arguments, so its approver must see them all.
        let excerpt = if call.kind == ItemKind::Model {
            let findings = match inspection.filter(|_| arguments.len() > APPROVAL_ARGUMENTS_BYTES_MAX) {
                Some(inspection) => Box::pin(inspection.findings_for_approver(arguments.clone())).await,
                None => Findings::default(),
            };
            excerpt(arguments, &findings)
        } else {
            None
        };
        let shown = excerpt.as_deref().unwrap_or(arguments);
        approvals
            .park(ApprovalRequest { caller, item, arguments, shown, argument_digest, hints, inspection })
            .await
    }
}
