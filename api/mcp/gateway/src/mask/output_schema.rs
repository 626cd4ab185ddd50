//! Keeps a result acceptable to clients after an inspection rule has masked it. They check `structuredContent` against the
//! tool's output schema and discard a result that breaks it, unless it is marked as an error.

use std::sync::Arc;

use only1mcp_domain::model::Upstream;
use only1mcp_inspection::{Schema, Verdict};
use only1mcp_mcp_protocol::json::{RawObject, raw};
use only1mcp_mcp_protocol::older::repeat_as_text;
use serde_json::{Value, json};

use super::answer::definition;
use crate::catalog::Catalog;
use crate::request::GatewayCall;

const NOTE: &str = "[the call has run. An inspection rule masked a value in its result, which therefore does not meet the \
                    tool's output schema and is given as text. Do not repeat the call because of that.]";

/// Turns the structured content into text, unless it is known to meet the schema.
pub(crate) async fn keep_acceptable(
    catalog: &Arc<Catalog>,
    call: &GatewayCall,
    upstream: &Arc<Upstream>,
    result: &mut RawObject,
) {
    let Some(structured) = result.shared("structuredContent") else { return };
    if let Some(tool) = definition(catalog, call, upstream).await {
        let Some(schema) = tool.map(|tool| tool.sorted("outputSchema")).filter(Value::is_object) else {
            return;
        };
        if tokio::task::spawn_blocking(move || is_valid(schema, &structured)).await.unwrap_or(false) {
            return;
        }
    }
    repeat_as_text(result);
    let mut content = result.array("content").unwrap_or_default();
    content.push(raw(&json!({"type": "text", "text": NOTE})));
    result.remove("structuredContent");
    result.set("content", raw(&content));
    result.set("isError", raw(&true));
}

fn is_valid(mut schema: Value, value: &str) -> bool {
    forbid_placeholders_in_formats(&mut schema);
    Schema::new(&schema.to_string()).check(value) == Verdict::Valid
}

/// Some clients check `format`, which [`Schema`] does not. No address, date or id contains a placeholder.
fn forbid_placeholders_in_formats(schema: &mut Value) {
    match schema {
        Value::Object(members) => {
            members.values_mut().for_each(forbid_placeholders_in_formats);
            if members.get("format").is_some_and(Value::is_string)
                && let Value::Array(all) = members.entry("allOf").or_insert_with(|| json!([]))
            {
                all.push(json!({"not": {"type": "string", "pattern": r"\[masked:"}}));
            }
        }
        Value::Array(elements) => elements.iter_mut().for_each(forbid_placeholders_in_formats),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}
