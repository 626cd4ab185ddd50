//! What a client gets of the messages that an upstream sends beside a masked answer.

use std::sync::Arc;

use only1mcp_domain::model::Mask;
use only1mcp_mcp_protocol::ListKind;
use only1mcp_mcp_protocol::json::{CANCELLED, Message, RawObject, notification, raw, request};
use only1mcp_mcp_protocol::modern::ALL_QUESTIONS;
use only1mcp_mcp_upstreams::Connection;
use serde_json::value::RawValue;
use serde_json::{Map, json};

/// Whether parts of answers are kept from the caller. Then nothing that cannot be masked may reach it.
pub fn hides_data(masks: &[Arc<Mask>]) -> bool {
    masks.iter().any(|mask| !mask.remove.is_empty() || !mask.mask.is_empty() || mask.rows_max > 0)
}

/// Returns what a client may get of an upstream's request or notification. `is_masked`: it could hold what a mask hides.
/// Forms and requests for sampling are prose, and are then declined.
pub async fn without_data(is_masked: bool, connection: &Connection, message: Message) -> Option<Message> {
    if !is_masked {
        return Some(message);
    }
    let Some(id) = message.request_id() else { return bare_notification(&message) };
    let Some(params) = bare_params(&message) else {
        connection.decline(&message, "the client cannot be asked during a call whose answer is masked").await;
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
