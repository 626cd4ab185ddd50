//! The headers that repeat a request's method, name and chosen arguments. Source: MCP 2026-07-28, SEP-2243.

use std::collections::HashMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderName, HeaderValue};
use only1mcp_domain::limits;
use serde_json::Value;
use serde_json::value::RawValue;

use super::link::VERSION;
use crate::json::RawObject;
use crate::upstream::wire;

const METHOD: HeaderName = HeaderName::from_static("mcp-method");
const NAME: HeaderName = HeaderName::from_static("mcp-name");
/// The most tools of one upstream with such arguments, and such arguments of one tool.
pub(super) const TOOLS_MAX: usize = 10_000;
const ARGUMENTS_MAX: usize = 32;
/// The longest way to an argument, and the longest name of a tool or header. Units: bytes.
const TEXT_BYTES_MAX: usize = limits::TOOL_NAME_BYTES_MAX;

/// An argument that is repeated in a header.
pub(super) struct Mirrored {
    path: Vec<String>,
    header: HeaderName,
}

/// Returns a listed tool's name and the arguments that its schema marks, if there are any.
pub(super) fn of_tool(tool: &RawValue) -> Option<(String, Vec<Mirrored>)> {
    let tool: Value = serde_json::from_str(tool.get()).ok()?;
    let mut found = Vec::new();
    find_marked(tool.get("inputSchema")?, &mut Vec::new(), &mut found);
    let name = tool.get("name")?.as_str().filter(|name| name.len() <= TEXT_BYTES_MAX && !found.is_empty())?;
    Some((name.to_owned(), found))
}

fn find_marked(schema: &Value, path: &mut Vec<String>, found: &mut Vec<Mirrored>) {
    for (name, property) in schema.get("properties").and_then(Value::as_object).into_iter().flatten() {
        path.push(name.clone());
        if found.len() < ARGUMENTS_MAX && path.iter().map(String::len).sum::<usize>() <= TEXT_BYTES_MAX {
            let mark = property
                .get("x-mcp-header")
                .and_then(Value::as_str)
                .filter(|mark| (1..=TEXT_BYTES_MAX).contains(&mark.len()));
            let header = mark.and_then(|mark| format!("mcp-param-{mark}").parse().ok());
            found.extend(header.map(|header| Mirrored { path: path.clone(), header }));
            find_marked(property, path, found);
        }
        path.pop();
    }
}

pub(super) fn of_request(
    method: &str,
    params: &RawObject,
    tools: Option<&HashMap<String, Vec<Mirrored>>>,
) -> HeaderMap {
    let name = match method {
        "tools/call" | "prompts/get" => params.text("name"),
        "resources/read" => params.text("uri"),
        _ => None,
    };
    let mirrored = tools.filter(|_| method == "tools/call").and_then(|tools| tools.get(name.as_ref()?));
    let arguments = mirrored
        .into_iter()
        .flatten()
        .map(|Mirrored { path, header }| (header.clone(), argument(params, path)));
    let usual = [(wire::VERSION, Some(VERSION.to_owned())), (METHOD, Some(method.to_owned())), (NAME, name)];
    usual.into_iter().chain(arguments).filter_map(|(header, text)| Some((header, encode(&text?)?))).collect()
}

fn argument(params: &RawObject, path: &[String]) -> Option<String> {
    let (name, way) = path.split_last()?;
    let holder = way.iter().try_fold(params.object("arguments")?, |object, step| object.object(step))?;
    let is_scalar = |source: &&str| !source.starts_with(['{', '[', '"']) && *source != "null";
    holder.text(name).or_else(|| holder.source(name).filter(is_scalar).map(str::to_owned))
}

fn encode(text: &str) -> Option<HeaderValue> {
    let looks_encoded = text.starts_with("=?base64?") && text.ends_with("?=");
    if text.bytes().all(|byte| matches!(byte, b' '..=b'~')) && text.trim() == text && !looks_encoded {
        return text.parse().ok();
    }
    format!("=?base64?{}?=", STANDARD.encode(text)).parse().ok()
}
