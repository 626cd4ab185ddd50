//! Applies inspection rules to JSON-RPC messages, and words the errors for withheld answers.

use bytestring::ByteString;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::inspection::Objection;
use only1mcp_domain::model::Place;
use only1mcp_pipeline::{CallHandle, CallInspection, Withheld};
use serde_json::json;

use super::envelope::{extensions, with_extensions};
use crate::json::{Message, RawObject, RpcError, code};
use crate::mask::hides_data;
use crate::upstream::Connection;

pub(crate) const SUBJECTS_NOT_RECORDED: &str = "the data subjects in this request cannot be recorded";

/// Returns what the client may get of an upstream's request or notification. A request that is held back is declined.
pub(crate) async fn inspect_interim(
    inspection: Option<&CallInspection>,
    connection: &Connection,
    message: Message,
) -> Option<Message> {
    let Some(inspection) = inspection.filter(|inspection| inspection.inspects(Place::Progress)) else {
        return Some(message);
    };
    match Box::pin(inspect_members(inspection, message.object.clone())).await {
        Ok(object) => Some(Message { kind: message.kind, object }),
        Err(_) => {
            decline(connection, &message, "an inspection rule keeps this request from the client").await;
            None
        }
    }
}

async fn inspect_members(inspection: &CallInspection, mut object: RawObject) -> Result<RawObject, Objection> {
    if let Some(params) = object.shared("params") {
        let masked =
            inspection.pass(Place::Progress, &params, |json| with_member(&object, "params", json)).await?;
        object = masked.unwrap_or(object);
    }
    let Some(unknown) = extensions(&object) else { return Ok(object) };
    let masked = inspection.pass(Place::Progress, &unknown, |json| with_extensions(&object, json)).await?;
    Ok(masked.unwrap_or(object))
}

/// Answers `message` with an error if it is a request, so that its upstream does not wait for the client.
pub(crate) async fn decline(connection: &Connection, message: &Message, why: &'static str) {
    if let Some(id) = message.request_id() {
        let error = RpcError::new(code::BAD_REQUEST, why);
        let _ = Box::pin(connection.send(&error.to_object(id.raw.clone()))).await;
    }
}

/// Checks an upstream's text in an error of the gateway. It may be truncated, so only observing rules read it.
pub(crate) async fn check_error_text(call: &CallHandle, text: &mut String) {
    let check = if hides_data(call.masks()) {
        "a mask"
    } else if call.guards_answers() {
        "an inspection rule"
    } else if call.records_subjects() {
        "a data declaration"
    } else {
        if let Some(inspection) = call.inspection() {
            let error = json!({"message": text.as_str()}).to_string();
            let _ = inspection.pass(Place::Errors, &error, Some).await;
        }
        return;
    };
    *text = format!("its text is withheld because {check} applies");
}

/// Returns `message` with a masked member; `None` if that is not a valid object.
pub(crate) fn with_member(message: &RawObject, member: &str, json: String) -> Option<RawObject> {
    let (json, mut message) = (ByteString::from(json), message.clone());
    // Masked names can collide, and the gateway reads the members at the top.
    let members = RawObject::parse(json.clone()).ok()?;
    message.set_json(member, json.slice_ref(json.trim_ascii()));
    message.read_as(member, members);
    Some(message)
}

impl From<Withheld> for RpcError {
    fn from(why: Withheld) -> Self {
        match why {
            Withheld::ByRule(objection) => withheld(&objection),
            Withheld::Subjects { reason, why } => subjects_not_recorded(reason, &why),
        }
    }
}

const DO_NOT_REPEAT: &str =
    "do not repeat the call as it is; ask the tool for less, or tell an administrator";

/// The error names rule, kind and pointer, but nothing of the answer.
fn withheld(Objection { rule, reason, detail }: &Objection) -> RpcError {
    let (reason, ask) = (reason.code(), DO_NOT_REPEAT);
    let message =
        format!("the call has run, but its answer is withheld ({reason}) by rule {rule}: {detail}; {ask}");
    RpcError::new(code::REFUSED, message)
        .with_data(json!({"code": reason, "rule": rule.as_str(), "ask": ask, "retry": false}))
}

fn subjects_not_recorded(reason: Reason, why: &str) -> RpcError {
    let name = reason.code();
    let ask = if reason == Reason::InspectionFailed { DO_NOT_REPEAT } else { reason.ask() };
    RpcError::new(
        code::REFUSED,
        format!("the call has run, but its answer is withheld ({name}): {why}; {ask}"),
    )
    .with_data(json!({"code": name, "ask": ask, "retry": false}))
}
