//! Applies inspection rules to JSON-RPC messages, and words the errors for withheld answers.

use only1mcp_domain::decide::Reason;
use only1mcp_domain::inspection::Objection;
use only1mcp_domain::model::Place;
use only1mcp_pipeline::{CallInspection, Withheld};
use serde_json::json;
use serde_json::value::RawValue;

use crate::json::{Message, RawObject, RpcError, code};
use crate::upstream::Connection;

/// Returns what the client may get of an upstream's request or notification. A request that is held back is declined.
pub(crate) async fn inspect_interim(
    inspection: Option<&CallInspection>,
    connection: &Connection,
    message: Message,
) -> Option<Message> {
    let Some(inspection) = inspection.filter(|inspection| inspection.inspects(Place::Progress)) else {
        return Some(message);
    };
    let Some(params) = message.object.source("params") else { return Some(message) };
    let rebuild = |json| with_member(&message.object, "params", json);
    let passed = Box::pin(inspection.pass(Place::Progress, params, rebuild)).await;
    match passed {
        Ok(None) => Some(message),
        Ok(Some(object)) => Some(Message { kind: message.kind, object }),
        Err(_) => {
            let error =
                RpcError::new(code::BAD_REQUEST, "an inspection rule keeps this request from the client");
            let _ = Box::pin(connection.send(&error.to_object(message.request_id()?.raw.clone()))).await;
            None
        }
    }
}

/// Returns `message` with a masked member; `None` if that is not a valid object.
pub(crate) fn with_member(message: &RawObject, member: &str, json: String) -> Option<RawObject> {
    // Masked names can collide, and the gateway reads the members at the top.
    RawObject::parse(json.as_str()).ok()?;
    let json = RawValue::from_string(json).ok()?;
    Some(message.clone().with(member, json))
}

impl From<Withheld> for RpcError {
    fn from(why: Withheld) -> Self {
        match why {
            Withheld::ByRule(objection) => withheld(&objection),
            Withheld::Subjects { reason, why } => subjects_not_recorded(reason, &why),
        }
    }
}

/// The error names rule, kind and pointer, but nothing of the answer.
fn withheld(Objection { rule, reason, detail }: &Objection) -> RpcError {
    let (reason, ask) =
        (reason.code(), "do not repeat the call as it is; ask the tool for less, or tell an administrator");
    let message =
        format!("the call has run, but its answer is withheld ({reason}) by rule {rule}: {detail}; {ask}");
    RpcError::new(code::REFUSED, message)
        .with_data(json!({"code": reason, "rule": rule.as_str(), "ask": ask, "retry": false}))
}

fn subjects_not_recorded(reason: Reason, why: &str) -> RpcError {
    let (name, ask) = (reason.code(), reason.ask());
    RpcError::new(
        code::REFUSED,
        format!("the call has run, but its answer is withheld ({name}): {why}; {ask}"),
    )
    .with_data(json!({"code": name, "ask": ask, "retry": false}))
}
