//! Parks a call that needs an approval.

use only1mcp_mcp_protocol::Method;
use only1mcp_mcp_protocol::json::{RpcError, code};
use only1mcp_pipeline::ports::{CallPolicy, PendingApproval, Verdict};
use only1mcp_pipeline::{Call, NeedsApproval};

use super::messages;
use super::messages::ApprovalMessages as _;
use super::state::WaitingCalls;
use crate::request::GatewayCall;

/// Parks the call of a client that can only repeat it, and returns its error.
pub(crate) async fn park_without_waiting(
    policy: &dyn CallPolicy,
    needed: &NeedsApproval,
    call: &Call<'_, '_>,
) -> RpcError {
    let (item, refused) = (call.item, &needed.refused);
    let Some(approvals) = policy.approvals() else { return RpcError::refused(refused) };
    match needed.park(approvals, call).await {
        Ok(Some(pending)) if pending.verdict == Verdict::Waiting => pending.required(item, refused),
        Ok(Some(pending)) if pending.verdict == Verdict::Refused => pending.refusal(item, Some(refused)),
        Ok(_) => RpcError::new(code::REFUSED, format!("{item} has just been approved: retry"))
            .with_data(serde_json::json!({"code": refused.reason.code(), "retry": true})),
        Err(why) => messages::not_parked(item, refused, &why),
    }
}

impl WaitingCalls {
    pub(crate) async fn park_call(
        &self,
        call: &GatewayCall,
        needed: &NeedsApproval,
    ) -> Result<Option<PendingApproval>, RpcError> {
        let (target, refused) = (&call.target, &needed.refused);
        // Completions come with each keystroke, and would ask for an approval each.
        let approvals = self.policy.approvals().filter(|_| target.method != Method::Complete);
        let approvals = approvals.ok_or_else(|| RpcError::refused(refused))?;
        let parked = needed.park(approvals, &call.as_received()).await;
        parked.map_err(|why| messages::not_parked(&target.item, refused, &why))
    }
}
