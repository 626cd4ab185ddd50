//! Recognizes answers with which a server rejects a request before it runs it. The manual lists them in `guides/prices.md`.

use only1mcp_mcp_protocol::Method;
use only1mcp_mcp_protocol::json::{RawObject, code};

/// The TypeScript SDK also reports these failures as invalid params, although the tool has run.
const AFTER_RUNNING: [&str; 4] = [
    "Output validation error",
    "Invalid structured content",
    "has an output schema",
    "Invalid tools/call result",
];
const CODES: [i64; 7] = [
    code::PARSE,
    code::INVALID_REQUEST,
    code::METHOD_NOT_FOUND,
    code::INVALID_PARAMS,
    code::HEADER_MISMATCH,
    code::MISSING_CAPABILITY,
    code::UNSUPPORTED_VERSION,
];

pub(super) fn is_rejecting_error(error: &RawObject, method: Method) -> bool {
    let Some(code) = error.sorted("code").as_i64() else { return false };
    let message = error.text("message").unwrap_or_default();
    let is_unknown_item = match method {
        // The Python SDK has no code for these.
        Method::GetPrompt => {
            message.starts_with("Unknown prompt: ") || message.starts_with("Missing required arguments: ")
        }
        Method::ReadResource => code == code::RESOURCE_NOT_FOUND || message.starts_with("Unknown resource: "),
        Method::CallTool
        | Method::Subscribe
        | Method::Unsubscribe
        | Method::Complete
        | Method::GetSkill
        | Method::ReadDirectory => false,
    };
    is_unknown_item || (CODES.contains(&code) && !AFTER_RUNNING.iter().any(|text| message.contains(text)))
}

/// Whether an `isError` result is an SDK's report of invalid arguments or an unknown tool.
pub(super) fn is_rejecting_result(result: &RawObject, tool: &str) -> bool {
    let text = only_text(result).unwrap_or_default();
    // Only the beginning counts, because the rest of a tool's error can quote its caller.
    let line = text.lines().next().unwrap_or_default();
    let line = line.strip_prefix("MCP error -32602: ").unwrap_or(line);
    let line = line
        .strip_prefix(&format!("Error executing tool {tool}: "))
        .filter(|rest| is_pydantic(rest))
        .unwrap_or(line);
    let invalid_input = line.strip_prefix("Input validation error: ");
    let named = ["Invalid arguments for tool ", "Unknown tool: "]
        .into_iter()
        .find_map(|start| invalid_input.unwrap_or(line).strip_prefix(start));
    named.map_or(invalid_input.is_some(), |rest| names_tool(rest, tool))
        || matches!(line.strip_prefix(&format!("Tool {tool} ")), Some("not found" | "disabled"))
        || is_pydantic(line)
        || line.starts_with("validating \"arguments\": ")
}

/// Whether an `isError` result is the Rust SDK's report of invalid arguments.
pub(super) fn has_unreadable_arguments(result: &RawObject) -> bool {
    only_text(result).is_some_and(|text| text.starts_with("failed to deserialize parameters:"))
}

fn only_text(result: &RawObject) -> Option<String> {
    let blocks = result.array("content")?;
    let [block] = blocks.as_slice() else { return None };
    RawObject::of(block)?.text("text")
}

/// Whether `text` begins with the tool's name, which a proxy may have prefixed. A tool that passes on the error of
/// another one has run.
fn names_tool(text: &str, tool: &str) -> bool {
    let name = text.split(' ').next().unwrap_or_default().trim_matches(['\'', '"', ':', '.', ',']);
    tool.strip_suffix(name).is_some_and(|prefix| !prefix.ends_with(char::is_alphanumeric))
}

/// Whether `line` is Pydantic's heading for errors in a function's arguments, and not in a model that the tool built.
fn is_pydantic(line: &str) -> bool {
    let words: Vec<&str> = line.splitn(6, ' ').collect();
    matches!(words.as_slice(), [count, "validation", "error" | "errors", "for", model]
        if count.parse::<u32>().is_ok() && (model.ends_with("Arguments") || model.starts_with("call[")))
}
