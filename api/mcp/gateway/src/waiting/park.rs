//! Parks a call that needs an approval, and has its caller wait as its client can. Each attempt to run it is a whole call:
//! decided anew, with its limits and its record.

use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_pipeline::ports::CallPolicy;
use only1mcp_pipeline::{Call, NeedsApproval};

use super::client::WaitMode;
use super::messages::ApprovalMessages as _;
use super::rounds::first_round;
use super::wait::WaitOutcome;
use super::{Client, PendingApproval, Verdict, messages};
use crate::call::{Answered, Attempt, GatewayCall, attempt};
use crate::dispatch::Dispatcher;
use crate::json::{RpcError, response};
use crate::protocol::Method;

/// Each rule that asks takes one attempt, and so does each decision that this node had not heard of.
const ATTEMPTS_MAX: usize = 32;

/// `first` is the end of the first attempt. `None` for a request that has come back to wait.
pub(crate) async fn with_approval(
    dispatcher: &Arc<Dispatcher>,
    call: &GatewayCall,
    mut first: Option<Attempt>,
) -> Answered {
    let item = &call.target.item;
    let failed =
        |error: RpcError| (error.to_response(Some(&call.id.raw)).into(), Err(Reason::ApprovalRequired));
    let asked = |result| (response(&call.id.raw, result).into(), Err(Reason::ApprovalRequired));
    let mut may_wait = true;
    if let Some(round) = call.client.round() {
        match dispatcher.wait_a_round(call, round).await {
            None => return asked(round.next()),
            Some(WaitOutcome::Decided) => {}
            Some(WaitOutcome::GaveUp) => may_wait = false,
            Some(WaitOutcome::Gone) => return failed(messages::ended(item, &round.approval)),
            Some(WaitOutcome::Stopped(ended)) => return failed(ended.error()),
        }
    }
    for _ in 0..ATTEMPTS_MAX {
        let last = match first.take() {
            Some(first) => first,
            None => attempt(dispatcher, call).await,
        };
        let needed = match last {
            Attempt::Over(answered) => return answered,
            Attempt::NeedsApproval(needed) => needed,
            Attempt::Overtaken if dispatcher.cluster.catch_up().await => continue,
            Attempt::Overtaken => return failed(RpcError::reason(Reason::Stale)),
        };
        let refused = &needed.refused;
        // A task must not request another approval.
        if let Client::Task(id, _) = &call.client
            && dispatcher.pending_task(&call.caller, id).is_none()
        {
            return failed(messages::ended(item, id));
        }
        let pending = match dispatcher.park_call(call, &needed).await {
            Ok(Some(pending)) if pending.verdict == Verdict::Waiting => pending,
            Ok(Some(pending))
                if (pending.verdict, refused.reason) == (Verdict::Refused, Reason::ApprovalRefused) =>
            {
                return (failed(pending.refusal(item, Some(refused))).0, Err(refused.reason));
            }
            Ok(_) => continue,
            Err(error) => return failed(error),
        };
        let required = || failed(pending.required(item, refused));
        let way = match call.wait_mode(pending.link.is_some()) {
            WaitMode::Task => {
                return dispatcher
                    .hand_out_parked(call, &pending, needed.argument_changes())
                    .map_or_else(required, asked);
            }
            WaitMode::Error => return required(),
            WaitMode::Page | WaitMode::Form if !may_wait => return required(),
            way @ (WaitMode::Page | WaitMode::Form) => way,
        };
        if call.is_sessionless {
            return asked(first_round(call, &pending, way));
        }
        match dispatcher.ask_and_wait(call, &pending, way).await {
            WaitOutcome::Decided => {}
            WaitOutcome::GaveUp => return required(),
            WaitOutcome::Gone => return failed(messages::ended(item, &pending.id)),
            WaitOutcome::Stopped(ended) => return failed(ended.error()),
        }
    }
    failed(RpcError::overloaded("approvals_of_one_call", ATTEMPTS_MAX))
}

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
        Ok(_) => RpcError::new(crate::json::code::REFUSED, format!("{item} has just been approved: retry"))
            .with_data(serde_json::json!({"code": refused.reason.code(), "retry": true})),
        Err(why) => messages::not_parked(item, refused, &why),
    }
}

impl Dispatcher {
    async fn park_call(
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
