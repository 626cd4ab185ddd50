//! What goes with a masked answer: the tool's entry in lists, what its upstream sends meanwhile, and older tasks.

use std::borrow::Cow;

use only1mcp_domain::decide::{Decision, Evidence};
use serde_json::value::RawValue;
use serde_json::{Map, json};

use super::answer::Masked;
use super::plan::hides_data;
use crate::dispatch::Dispatcher;
use crate::inspection::decline;
use crate::json::{CANCELLED, Message, RawObject, RpcError, notification, raw, request};
use crate::ports::CallerInfo;
use crate::protocol::ListKind;
use crate::protocol::modern::ALL_QUESTIONS;
use crate::upstream::Connection;
use crate::waiting::ParkedTask;

/// Returns a tool as it is listed for a caller with this evidence. Clients refuse answers that do not meet the output
/// schema, and those from which a mask takes fields rarely do.
pub(crate) fn as_masked<'t>(evidence: &Evidence, listed: Cow<'t, RawValue>) -> Cow<'t, RawValue> {
    let Some(mut tool) = hides_data(&evidence.masks).then(|| RawObject::of(&listed)).flatten() else {
        return listed;
    };
    tool.remove("outputSchema");
    Cow::Owned(tool.to_raw())
}

fn guards_answers(evidence: &Evidence) -> bool {
    !evidence.masks.is_empty() || evidence.inspection_rules.iter().any(|rule| rule.record.guards_answers())
}

/// Whether a mask applies to the caller's answers from this tool.
pub(crate) fn has_masks(dispatcher: &Dispatcher, caller: &CallerInfo, item: &str) -> bool {
    match dispatcher.policy.may_view(caller, item, None) {
        Decision::Allow(evidence) => !evidence.masks.is_empty(),
        Decision::Deny(_) => false,
    }
}

/// Errors: the task began before its tool was masked for the caller, who would get its result past the masks.
/// The gateway runs the call of a `parked` task itself, so its result passes the masks and inspection rules.
pub(crate) fn check_task(
    dispatcher: &Dispatcher,
    caller: &CallerInfo,
    item: &str,
    parked: Option<&ParkedTask>,
) -> Result<(), RpcError> {
    match dispatcher.policy.may_view(caller, item, None) {
        Decision::Allow(evidence)
            if parked.is_some_and(|task| task.is_masked || evidence.masks.is_empty()) =>
        {
            Ok(())
        }
        Decision::Allow(evidence) if !guards_answers(&evidence) => Ok(()),
        Decision::Allow(_) | Decision::Deny(_) => Masked::of_task().answer.map(drop),
    }
}

/// Returns what a client may get of an upstream's request or notification. `is_masked`: it could hold what a mask hides.
/// Forms and requests for sampling are prose, and are then declined.
pub(crate) async fn without_data(
    is_masked: bool,
    connection: &Connection,
    message: Message,
) -> Option<Message> {
    if !is_masked {
        return Some(message);
    }
    let Some(id) = message.request_id() else { return bare_notification(&message) };
    let Some(params) = bare_params(&message) else {
        decline(connection, &message, "the client cannot be asked during a call whose answer is masked")
            .await;
        return None;
    };
    Some(Message { kind: message.kind.clone(), object: request(id.raw.clone(), message.method(), params) })
}

/// Returns the parameters of a request that needs no text, without `_meta` and unknown members.
fn bare_params(request: &Message) -> Option<Box<RawValue>> {
    match request.method() {
        "ping" | "roots/list" => Some(raw(&json!({}))),
        ALL_QUESTIONS => {
            let all = request.params()?.object("inputRequests")?;
            let bare = |name: &str| {
                let asks_for_roots = all.object(name)?.sorted("method") == "roots/list";
                asks_for_roots.then(|| (name.to_owned(), json!({"method": "roots/list", "params": {}})))
            };
            let questions = all.names().map(bare).collect::<Option<Map<_, _>>>()?;
            Some(raw(&json!({"inputRequests": questions})))
        }
        _ => None,
    }
}

/// `None` for one that is nothing but text, as log messages are.
fn bare_notification(message: &Message) -> Option<Message> {
    let (numbers, names): (&[&str], &[&str]) = match message.method() {
        "notifications/progress" => (&["progressToken", "progress", "total"], &[]),
        "notifications/resources/updated" => (&[], &["uri"]),
        "notifications/elicitation/complete" => (&[], &["elicitationId"]),
        "notifications/tasks/status" => {
            (&["ttl", "pollInterval"], &["taskId", "status", "createdAt", "lastUpdatedAt"])
        }
        CANCELLED => (&[], &["requestId"]),
        method if !ListKind::changed_by(method).is_empty() => (&[], &[]),
        _ => return None,
    };
    let (params, mut kept) = (message.params()?, RawObject::default());
    let is_number = |name: &&&str| {
        params.get(name).is_some_and(|value| serde_json::from_str::<Option<f64>>(value.get()).is_ok())
    };
    for name in numbers.iter().filter(is_number).chain(names) {
        if let Some(value) = params.get(name) {
            kept.set(name, value.to_owned());
        }
    }
    Some(Message { kind: message.kind.clone(), object: notification(message.method(), Some(kept.to_raw())) })
}
