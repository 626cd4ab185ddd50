//! Applies inspection rules to an upstream's requests, notifications and error texts.

use only1mcp_domain::inspection::Objection;
use only1mcp_domain::model::Place;
use only1mcp_mcp_protocol::json::{Message, RawObject};
use only1mcp_mcp_protocol::{extensions, with_extensions, with_member};
use only1mcp_mcp_upstreams::Connection;
use only1mcp_pipeline::{CallHandle, CallInspection};
use serde_json::json;

use crate::masks::hides_data;

pub const SUBJECTS_NOT_RECORDED: &str = "the data subjects in this request cannot be recorded";

/// Returns what the client may get of an upstream's request or notification. A request that is held back is declined.
pub async fn inspect_interim(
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
            connection.decline(&message, "an inspection rule keeps this request from the client").await;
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

/// Checks an upstream's text in an error of the gateway. It may be truncated, so only observing rules read it.
pub async fn check_error_text(call: &CallHandle, text: &mut String) {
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
