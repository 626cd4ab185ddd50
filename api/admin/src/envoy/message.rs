//! Reads the MCP message in a request that Envoy shows. The server gets the same bytes and parses them by itself, so
//! whatever two parsers could read differently is refused.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::folded_name;
use only1mcp_domain::limits;
use only1mcp_proto::envoy::HttpRequest;
use serde::Deserialize;
use serde::de::{Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

const ENVELOPE: [&str; 6] = ["jsonrpc", "id", "method", "params", "result", "error"];
/// The members of `params` and of its `ref` that decisions depend on.
const DECIDING: [&str; 7] =
    ["name", "uri", "arguments", "ref", "type", "notifications", "resourceSubscriptions"];
/// Requests that use no item. `tasks/list` is not among them: it would show the tasks of others.
const WITHOUT_ITEM: [&str; 12] = [
    "initialize",
    "server/discover",
    "ping",
    "logging/setLevel",
    "tools/list",
    "prompts/list",
    "resources/list",
    "resources/templates/list",
    "tasks/get",
    "tasks/result",
    "tasks/update",
    "tasks/cancel",
];

type Members<'a> = BTreeMap<String, &'a RawValue>;

#[derive(Default)]
pub(super) struct Message<'a> {
    /// Of a request, which is answered.
    pub(super) id: Option<&'a RawValue>,
    pub(super) used: Option<RequestedItem<'a>>,
}

/// The item that a message uses, by the server's own name for it.
pub(super) struct RequestedItem<'a> {
    pub(super) kind: ItemKind,
    pub(super) name: String,
    pub(super) arguments: &'a str,
}

/// Returns the values of a header, joined by commas as Envoy does.
pub(super) fn header(request: &HttpRequest, name: &str) -> Option<String> {
    let raw = request.header_map.iter().flat_map(|map| &map.headers).filter(|header| header.key == name);
    let values = request.headers.get(name).into_iter().chain(raw.map(|header| &header.raw_value));
    values.map(|value| String::from_utf8_lossy(value).into_owned()).reduce(|all, one| format!("{all},{one}"))
}

/// Errors: what is wrong with the request, for its sender.
pub(super) fn read(request: &HttpRequest) -> Result<Message<'_>, &'static str> {
    let body = if request.raw_body.is_empty() { &request.body } else { &request.raw_body };
    let partial = header(request, "x-envoy-auth-partial-body");
    if header(request, "upgrade").is_some() {
        return Err("a connection cannot be upgraded: what follows could not be checked");
    }
    match request.method.as_str() {
        "GET" | "DELETE" if body.is_empty() => return Ok(Message::default()),
        "POST" => {}
        _ => return Err("an MCP request must be a POST, or a GET or DELETE without a body"),
    }
    if body.is_empty() {
        return Err("the body is missing: Envoy sends it only with `with_request_body`");
    }
    if partial.as_deref() != Some("false")
        || usize::try_from(request.size).is_ok_and(|size| size > body.len())
    {
        return Err("the body is truncated: it is longer than Envoy's `max_request_bytes`");
    }
    let content_type = header(request, "content-type").unwrap_or_default().to_ascii_lowercase();
    let content_type = content_type.replace([' ', '"'], "");
    let is_plain = matches!(&*content_type, "application/json" | "application/json;charset=utf-8");
    let text =
        std::str::from_utf8(body).ok().filter(|_| is_plain && header(request, "content-encoding").is_none());
    parse(text.ok_or("the body must be application/json in UTF-8, and not compressed")?)
}

fn parse(text: &str) -> Result<Message<'_>, &'static str> {
    if text.trim_start().starts_with('[') {
        return Err("batches are not supported: send each message separately");
    }
    serde_json::from_str::<Unambiguous>(text)
        .map_err(|_| "the body is not JSON, has a duplicate member, or is nested too deeply")?;
    let envelope: Members<'_> = serde_json::from_str(text).map_err(|_| "the body is not a JSON object")?;
    if envelope.keys().any(|name| !ENVELOPE.contains(&name.as_str())) {
        return Err("the message has a member that JSON-RPC does not define");
    }
    if !envelope.contains_key("method") {
        let is_answer = envelope.contains_key("result") || envelope.contains_key("error");
        return if is_answer { Ok(Message::default()) } else { Err("the message has no method") };
    }
    let method = string(&envelope, "method").ok_or("method must be a string")?;
    Ok(Message { id: envelope.get("id").copied(), used: used(&method, &members(&envelope, "params")?)? })
}

fn used<'a>(method: &str, params: &Members<'a>) -> Result<Option<RequestedItem<'a>>, &'static str> {
    let reference = if method == "completion/complete" { members(params, "ref")? } else { Members::new() };
    let (kind, holder) = match (method, string(&reference, "type").as_deref()) {
        ("tools/call", _) => (ItemKind::Tool, params),
        ("prompts/get", _) => (ItemKind::Prompt, params),
        ("resources/read" | "resources/subscribe" | "resources/unsubscribe", _) => {
            (ItemKind::Resource, params)
        }
        (_, Some("ref/prompt")) => (ItemKind::Prompt, &reference),
        (_, Some("ref/resource")) => (ItemKind::Resource, &reference),
        ("subscriptions/listen", _)
            if !members(params, "notifications")?.contains_key("resourceSubscriptions") =>
        {
            return Ok(None);
        }
        _ if WITHOUT_ITEM.contains(&method) || method.starts_with("notifications/") => return Ok(None),
        _ => return Err("no decision can be made about this method with these parameters"),
    };
    let (member, bytes_max) = match kind {
        ItemKind::Resource => ("uri", limits::RESOURCE_URI_BYTES_MAX),
        ItemKind::Tool | ItemKind::Prompt | ItemKind::Model | ItemKind::Administration | ItemKind::ApiKey => {
            ("name", limits::TOOL_NAME_BYTES_MAX)
        }
    };
    let name = string(holder, member).filter(|name| name.len() <= bytes_max);
    let name = name.ok_or("the name or URI is missing, not a string, or too long")?;
    let has_arguments = matches!(method, "tools/call" | "prompts/get");
    let arguments =
        params.get("arguments").filter(|_| has_arguments).map_or("{}", |arguments| arguments.get());
    Ok(Some(RequestedItem { kind, name, arguments }))
}

fn string(object: &Members<'_>, name: &str) -> Option<String> {
    serde_json::from_str(object.get(name)?.get()).ok()
}

/// Returns the members of an object in `object`; none if it is absent. Some parsers ignore the case of names, Go's for
/// one, so a deciding member must be spelled exactly.
fn members<'a>(object: &Members<'a>, name: &str) -> Result<Members<'a>, &'static str> {
    let text = object.get(name).map_or("{}", |value| value.get());
    let members: Option<Members<'a>> =
        serde_json::from_str(text).map_err(|_| "parameters must be an object")?;
    let members = members.unwrap_or_default();
    let folded = |name: &str| folded_name(name).collect::<String>();
    let deciding = DECIDING.map(folded);
    if members.keys().any(|name| !DECIDING.contains(&name.as_str()) && deciding.contains(&folded(name))) {
        return Err("a parameter differs from a known one only in case");
    }
    Ok(members)
}

/// JSON in which no object names a member twice.
struct Unambiguous;

impl<'de> Deserialize<'de> for Unambiguous {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Self)
    }
}

macro_rules! scalars {
    ($($visit:ident $($value:ty)?;)*) => {$(
        fn $visit<E: Error>(self $(, _: $value)?) -> Result<Self, E> {
            Ok(self)
        }
    )*};
}

impl<'de> Visitor<'de> for Unambiguous {
    type Value = Self;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("JSON")
    }

    scalars! { visit_unit; visit_bool bool; visit_i64 i64; visit_u64 u64; visit_f64 f64; visit_str &str; }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Self, A::Error> {
        while elements.next_element::<Self>()?.is_some() {}
        Ok(self)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Self, A::Error> {
        let mut names = BTreeSet::new();
        while let Some((name, Self)) = members.next_entry::<String, Self>()? {
            if !names.insert(name) {
                return Err(A::Error::custom("a member is named twice"));
            }
        }
        Ok(self)
    }
}
