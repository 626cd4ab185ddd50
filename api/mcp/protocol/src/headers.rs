//! The headers that repeat a request's method, name and chosen arguments. Source: MCP 2026-07-28, SEP-2243.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderName, HeaderValue};
use only1mcp_domain::limits;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::json::RawObject;
use crate::version::Version;

const VERSION: HeaderName = HeaderName::from_static("mcp-protocol-version");
const MARK: &str = "x-mcp-header";
const METHOD: HeaderName = HeaderName::from_static("mcp-method");
const NAME: HeaderName = HeaderName::from_static("mcp-name");
/// The most tools of one upstream with such arguments, and such arguments of one tool.
pub const TOOLS_MAX: usize = 10_000;
const ARGUMENTS_MAX: usize = 32;
/// The longest path to an argument, and the longest name of a tool or header. Units: bytes.
pub const TEXT_BYTES_MAX: usize = limits::TOOL_NAME_BYTES_MAX;

/// An argument that is repeated in a header.
#[derive(Clone, Debug)]
pub struct Mirrored {
    path: Vec<String>,
    header: HeaderName,
}

/// Returns the arguments that a listed tool's schema marks. `None` if the protocol forbids one of the marks.
pub fn of_tool(tool: &RawValue) -> Option<Vec<Mirrored>> {
    let mut found = Vec::new();
    if tool.get().contains(MARK) {
        let tool: Value = serde_json::from_str(tool.get()).ok()?;
        find_marked(tool.get("inputSchema")?, &mut Vec::new(), &mut found)?;
    }
    Some(found)
}

fn find_marked(schema: &Value, path: &mut Vec<String>, found: &mut Vec<Mirrored>) -> Option<()> {
    for (name, property) in schema.get("properties").and_then(Value::as_object).into_iter().flatten() {
        path.push(name.clone());
        if let Some(mark) = property.get(MARK) {
            let mark = mark.as_str().filter(|mark| (1..=TEXT_BYTES_MAX).contains(&mark.len()))?;
            let header: HeaderName = format!("mcp-param-{mark}").parse().ok()?;
            let fits =
                found.len() < ARGUMENTS_MAX && path.iter().map(String::len).sum::<usize>() <= TEXT_BYTES_MAX;
            let is_plain = matches!(property.get("type")?.as_str()?, "string" | "integer" | "boolean");
            (fits && is_plain && found.iter().all(|other| other.header != header)).then_some(())?;
            found.push(Mirrored { path: path.clone(), header });
        }
        find_marked(property, path, found)?;
        path.pop();
    }
    Some(())
}

/// Returns each header with the text that it must have.
fn wanted(method: &str, params: &RawObject, mirrored: &[Mirrored]) -> Vec<(HeaderName, String)> {
    let name = match method {
        "tools/call" | "prompts/get" => params.text("name"),
        "resources/read" => params.text("uri"),
        "tasks/get" | "tasks/update" | "tasks/cancel" => params.text("taskId"),
        _ => None,
    };
    let arguments = mirrored.iter().map(|Mirrored { path, header }| (header.clone(), argument(params, path)));
    let usual = [
        (VERSION, Some(Version::SESSIONLESS.text().to_owned())),
        (METHOD, Some(method.to_owned())),
        (NAME, name),
    ];
    usual.into_iter().chain(arguments).filter_map(|(header, text)| Some((header, text?))).collect()
}

pub fn of_request(method: &str, params: &RawObject, mirrored: &[Mirrored]) -> HeaderMap {
    wanted(method, params, mirrored)
        .into_iter()
        .filter_map(|(header, text)| Some((header, encode(&text)?)))
        .collect()
}

/// Returns a header that is missing, repeated, or says something else than the body.
pub(crate) fn mismatch(
    headers: &HeaderMap,
    method: &str,
    params: &RawObject,
    mirrored: &[Mirrored],
) -> Option<HeaderName> {
    let differs = |(name, text): &(HeaderName, String)| {
        !headers.get_all(name).iter().map(decode).eq([Some(text.clone())])
    };
    wanted(method, params, mirrored).into_iter().find(differs).map(|(name, _)| name)
}

fn decode(value: &HeaderValue) -> Option<String> {
    let text = value.to_str().ok()?.trim();
    match text.strip_prefix("=?base64?").and_then(|rest| rest.strip_suffix("?=")) {
        Some(encoded) => String::from_utf8(STANDARD.decode(encoded).ok()?).ok(),
        None => Some(text.to_owned()),
    }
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
