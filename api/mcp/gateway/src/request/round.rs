//! What a client of 2026-07-28 brings back while it waits for an approval. It only says which of its own approvals to wait
//! for, so it is not encrypted, and no node remembers it.

use only1mcp_domain::ids::RecordId;
use only1mcp_mcp_protocol::json::{Message, raw};
use serde_json::value::RawValue;
use serde_json::{Value, json};

/// Begins `requestState`. The round's number and the approval's id follow, after a dot each, which no sealed state has.
const STATE: &str = "only1mcp-approval";
/// The key of the question.
const KEY: &str = "only1mcp-approval";

/// A request that comes back to wait.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Round {
    pub(crate) approval: RecordId,
    pub(crate) number: u32,
    pub(crate) is_declined: bool,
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
    pub(crate) fn next(&self) -> Box<RawValue> {
        let state = format!("{STATE}.{}.{}", self.number.saturating_add(1), self.approval);
        raw(&json!({"resultType": "input_required", "requestState": state}))
    }

    /// Returns the result that asks the client whether it waits. `params` are those of `elicitation/create`.
    pub(crate) fn first(approval: &RecordId, mut params: Value) -> Box<RawValue> {
        // This version has no notification that would name it.
        params.as_object_mut().map(|params| params.remove("elicitationId"));
        raw(&json!({
            "resultType": "input_required",
            "inputRequests": {KEY: {"method": "elicitation/create", "params": params}},
            "requestState": format!("{STATE}.1.{approval}"),
        }))
    }
}
