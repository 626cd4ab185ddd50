//! Asks a client of 2026-07-28 whether it waits. It comes back with the same call, to any node. What it brings only says which
//! of its own approvals to wait for, so it is not sealed, and no node remembers it.

use only1mcp_domain::ids::RecordId;
use serde_json::json;
use serde_json::value::RawValue;
use tokio::time::{Duration, timeout};

use super::PendingApproval;
use super::client::WaitMode;
use super::messages::ApprovalMessages as _;
use super::wait::WaitOutcome;
use crate::call::GatewayCall;
use crate::dispatch::Dispatcher;
use crate::json::{Message, raw};

/// Begins `requestState`. The round's number and the approval's id follow, after a dot each, which no sealed state has.
const STATE: &str = "only1mcp-approval";
/// The key of the question.
const KEY: &str = "only1mcp-approval";
/// Clients give up after a minute.
const ROUND: Duration = Duration::from_secs(45);
/// Clients give up after ten rounds, with an error that does not name the approval.
const ROUNDS_MAX: u32 = 7;

/// A request that comes back to wait.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Round {
    pub(super) approval: RecordId,
    number: u32,
    is_declined: bool,
}

impl Round {
    /// Takes out of a request what it brings back, so that the call is as it was at first.
    pub(crate) fn take(message: &mut Message) -> Option<Self> {
        let state = message.object.inner("params")?.text("requestState")?;
        let (number, approval) = state.strip_prefix(STATE)?.strip_prefix('.')?.split_once('.')?;
        let (number, approval) = (number.parse().ok()?, RecordId::new(approval).ok()?);
        let mut params = message.params()?;
        let answer = params.object("inputResponses").and_then(|all| all.object(KEY));
        params.remove("requestState");
        params.remove("inputResponses");
        message.object.read_as("params", params);
        Some(Self {
            approval,
            number,
            is_declined: answer.is_some_and(|one| one.sorted("action") != "accept"),
        })
    }

    /// Returns the result that has the client come back once more, without a question.
    pub(super) fn next(&self) -> Box<RawValue> {
        let state = format!("{STATE}.{}.{}", self.number.saturating_add(1), self.approval);
        raw(&json!({"resultType": "input_required", "requestState": state}))
    }
}

pub(super) fn first_round(call: &GatewayCall, pending: &PendingApproval, way: WaitMode) -> Box<RawValue> {
    let mut params = pending.question(&call.target.item, way);
    // This version has no notification that would name it.
    params.as_object_mut().map(|params| params.remove("elicitationId"));
    raw(&json!({
        "resultType": "input_required",
        "inputRequests": {KEY: {"method": "elicitation/create", "params": params}},
        "requestState": format!("{STATE}.1.{}", pending.id),
    }))
}

impl Dispatcher {
    /// `None` if the client is to come back again.
    pub(super) async fn wait_a_round(&self, call: &GatewayCall, round: &Round) -> Option<WaitOutcome> {
        let place = self.waiters.enter(&call.caller.tenant).filter(|_| !round.is_declined);
        // Another node may have parked the call a moment ago.
        if place.is_none() || !self.cluster.catch_up().await {
            return Some(WaitOutcome::GaveUp);
        }
        match timeout(ROUND, self.wait_for_decision(call, &round.approval)).await {
            // This node is leaving, and the next round goes to another.
            Ok(WaitOutcome::GaveUp) | Err(_) => (round.number >= ROUNDS_MAX).then_some(WaitOutcome::GaveUp),
            Ok(waited) => Some(waited),
        }
    }
}
