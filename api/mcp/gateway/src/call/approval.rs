//! Runs a call that needs an approval, and has its caller wait as its client can. Each attempt is a whole call: decided anew,
//! with its limits and its record.

use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_mcp_protocol::json::{RpcError, response};

use crate::call::run::{Answered, Attempt, attempt};
use crate::call::runner::CallRunner;
use crate::ports::Verdict;
use crate::request::{Client, GatewayCall, Round, WaitMode};
use crate::waiting::{ApprovalMessages as _, WaitOutcome, ended};

/// Each rule that asks takes one attempt, and so does each decision that this node had not heard of.
const ATTEMPTS_MAX: usize = 32;

/// `first` is the end of the first attempt. `None` for a request that has come back to wait.
pub(super) async fn with_approval(
    runner: &Arc<CallRunner>,
    call: &GatewayCall,
    mut first: Option<Attempt>,
) -> Answered {
    let item = &call.target.item;
    let failed =
        |error: RpcError| (error.to_response(Some(&call.id.raw)).into(), Err(Reason::ApprovalRequired));
    let asked = |result| (response(&call.id.raw, result).into(), Err(Reason::ApprovalRequired));
    let mut may_wait = true;
    if let Some(round) = call.client.round() {
        match runner.waiting.wait_a_round(call, round).await {
            None => return asked(round.next()),
            Some(WaitOutcome::Decided) => {}
            Some(WaitOutcome::GaveUp) => may_wait = false,
            Some(WaitOutcome::Gone) => return failed(ended(item, &round.approval)),
            Some(WaitOutcome::Stopped(reason)) => return failed(reason.error()),
        }
    }
    for _ in 0..ATTEMPTS_MAX {
        let last = match first.take() {
            Some(first) => first,
            None => attempt(runner, call).await,
        };
        let needed = match last {
            Attempt::Over(answered) => return answered,
            Attempt::NeedsApproval(needed) => needed,
            Attempt::Overtaken if runner.cluster.catch_up().await => continue,
            Attempt::Overtaken => return failed(RpcError::reason(Reason::Stale)),
        };
        let refused = &needed.refused;
        // A task must not request another approval.
        if let Client::Task(id, _) = &call.client
            && runner.waiting.pending_task(&call.caller, id).is_none()
        {
            return failed(ended(item, id));
        }
        let pending = match runner.waiting.park_call(call, &needed).await {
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
                return runner
                    .waiting
                    .hand_out_parked(call, &pending, needed.argument_changes())
                    .map_or_else(required, asked);
            }
            WaitMode::Error => return required(),
            WaitMode::Page | WaitMode::Form if !may_wait => return required(),
            way @ (WaitMode::Page | WaitMode::Form) => way,
        };
        if call.is_sessionless {
            return asked(Round::first(&pending.id, pending.question(item, way)));
        }
        match runner.waiting.ask_and_wait(call, &pending, way).await {
            WaitOutcome::Decided => {}
            WaitOutcome::GaveUp => return required(),
            WaitOutcome::Gone => return failed(ended(item, &pending.id)),
            WaitOutcome::Stopped(reason) => return failed(reason.error()),
        }
    }
    failed(RpcError::overloaded("approvals_of_one_call", ATTEMPTS_MAX))
}
