//! Finds text in the event that opens an answer, block, item or part. Clients append the later deltas to that text.

use serde_json::{Value, json};

use super::texts::OPEN_TEXTS_MAX;

/// A place where an event can have the start of a text.
pub(super) struct Opening {
    pub(super) pointer: String,
    /// An empty delta event of the same text.
    pub(super) continuation: Value,
}

pub(super) fn openings(kind: &str, event: &Value) -> Vec<Opening> {
    match kind {
        "content_block_start" => of_block("/content_block", &json!(event.get("index"))).into(),
        "message_start" => {
            elements(event, "/message/content").flat_map(|(at, block)| of_block(&block, &at.into())).collect()
        }
        "response.content_part.added" | "response.reasoning_summary_part.added" => {
            of_response(event, "/part", &[]).into_iter().collect()
        }
        "response.output_item.added" => of_item(event, "/item", None),
        "response.created" => elements(event, "/response/output")
            .flat_map(|(at, item)| of_item(event, &item, Some(at)))
            .take(OPEN_TEXTS_MAX)
            .collect(),
        _ => Vec::new(),
    }
}

/// Returns the index and pointer of as many elements as a stream can follow. Others are inspected with their event.
fn elements(event: &Value, list: &str) -> impl Iterator<Item = (usize, String)> {
    let count = event.pointer(list).and_then(Value::as_array).map_or(0, Vec::len);
    (0..count.min(OPEN_TEXTS_MAX)).map(move |at| (at, format!("{list}/{at}")))
}

fn of_block(block: &str, index: &Value) -> [Opening; 2] {
    ["text", "thinking"].map(|member| {
        let delta = json!({"type": format!("{member}_delta"), member: ""});
        Opening {
            pointer: format!("{block}/{member}"),
            continuation: json!({"type": "content_block_delta", "index": index, "delta": delta}),
        }
    })
}

fn of_item(event: &Value, item: &str, output_index: Option<usize>) -> Vec<Opening> {
    let id = event.pointer(&format!("{item}/id")).map(|id| ("item_id", id.clone()));
    let position: Vec<_> =
        id.into_iter().chain(output_index.map(|at| ("output_index", Value::from(at)))).collect();
    let mut all = Vec::new();
    for (list, index) in [("content", "content_index"), ("summary", "summary_index")] {
        for (at, part) in elements(event, &format!("{item}/{list}")) {
            let mut position = position.clone();
            position.push((index, at.into()));
            all.extend(of_response(event, &part, &position));
        }
    }
    all.extend(of_response(event, item, &position));
    all
}

/// `holder` points to an item or part. `position` has the ids and indexes that `event` lacks.
fn of_response(event: &Value, holder: &str, position: &[(&str, Value)]) -> Option<Opening> {
    let (member, stem) = match event.pointer(holder)?.get("type")?.as_str()? {
        "output_text" => ("text", "output_text"),
        "refusal" => ("refusal", "refusal"),
        "reasoning_text" => ("text", "reasoning_text"),
        "summary_text" => ("text", "reasoning_summary_text"),
        "function_call" => ("arguments", "function_call_arguments"),
        "mcp_call" => ("arguments", "mcp_call_arguments"),
        "custom_tool_call" => ("input", "custom_tool_call_input"),
        "code_interpreter_call" => ("code", "code_interpreter_call_code"),
        _ => return None,
    };
    let mut continuation = json!({"type": format!("response.{stem}.delta"), "delta": ""});
    let members = continuation.as_object_mut()?;
    for name in ["item_id", "output_index", "content_index", "summary_index", "sequence_number"] {
        members.extend(event.get(name).map(|value| (name.to_owned(), value.clone())));
    }
    members.extend(position.iter().map(|(name, value)| ((*name).to_owned(), value.clone())));
    members.extend((stem == "output_text").then(|| ("logprobs".to_owned(), json!([]))));
    Some(Opening { pointer: format!("{holder}/{member}"), continuation })
}
