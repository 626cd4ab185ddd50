//! Finds text in the event that opens a block, item or part. Clients append the later deltas to that text.

use serde_json::{Value, json};

/// A place where an event can have the start of a text.
pub(super) struct Opening {
    pub(super) pointer: String,
    /// An empty delta event of the same text.
    pub(super) continuation: Value,
}

pub(super) fn openings(kind: &str, event: &Value) -> Vec<Opening> {
    match kind {
        "content_block_start" => ["text", "thinking"].map(|member| of_block(event, member)).into(),
        "response.content_part.added" | "response.reasoning_summary_part.added" => {
            of_response(event, "/part", None).into_iter().collect()
        }
        "response.output_item.added" => {
            let parts = [("/item/content", "content_index"), ("/item/summary", "summary_index")];
            let parts = parts.into_iter().filter_map(|(list, index)| {
                // Parts are generated in order, so only the last can be unfinished.
                let last = event.pointer(list)?.as_array()?.len().checked_sub(1)?;
                of_response(event, &format!("{list}/{last}"), Some((index, last)))
            });
            parts.chain(of_response(event, "/item", None)).collect()
        }
        _ => Vec::new(),
    }
}

fn of_block(event: &Value, member: &str) -> Opening {
    let delta = json!({"type": format!("{member}_delta"), member: ""});
    Opening {
        pointer: format!("/content_block/{member}"),
        continuation: json!({"type": "content_block_delta", "index": event.get("index"), "delta": delta}),
    }
}

/// `holder` points to an item or part. `index` is that of a part within its item.
fn of_response(event: &Value, holder: &str, index: Option<(&str, usize)>) -> Option<Opening> {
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
    members.extend(event.pointer("/item/id").map(|id| ("item_id".to_owned(), id.clone())));
    for name in ["item_id", "output_index", "content_index", "summary_index", "sequence_number"] {
        members.extend(event.get(name).map(|value| (name.to_owned(), value.clone())));
    }
    members.extend(index.map(|(name, at)| (name.to_owned(), at.into())));
    members.extend((stem == "output_text").then(|| ("logprobs".to_owned(), json!([]))));
    Some(Opening { pointer: format!("{holder}/{member}"), continuation })
}
