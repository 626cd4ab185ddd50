//! What is pinned of a tool, a prompt or a server's instructions, and what clients get of one that differs from its pin.
//! Pins hold this form, so it is frozen.

use std::borrow::Cow;

use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::{ObservedTool, PinKind, Upstream};
use only1mcp_domain::{State, limits};
use only1mcp_mcp_protocol::Item;
use only1mcp_mcp_protocol::json::{RawObject, raw};
use only1mcp_mcp_protocol::older::as_object_schema;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

use super::marks::{MARKS, marks};

/// Clients can be given the approved ones.
const TEXTS: [&str; 2] = ["title", "description"];

fn members(tool: &RawObject, names: &[&str]) -> Map<String, Value> {
    names
        .iter()
        .map(|name| ((*name).to_owned(), tool.sorted(name)))
        .filter(|(_, value)| !value.is_null())
        .collect()
}

fn fits(text: &str) -> bool {
    text.len() <= limits::TOOL_DEFINITION_BYTES_MAX
}

/// Returns a definition that holds `kept`, and only a digest of `rest`.
fn shortened(mut kept: Map<String, Value>, rest: &Value) -> String {
    kept.insert("digest".to_owned(), Sha3::digest(rest.to_string().as_bytes()).to_string().into());
    Value::Object(kept).to_string()
}

/// `kind` is that of the item's list.
pub(super) fn seen(kind: PinKind, item: &Item) -> &ObservedTool {
    item.seen.get_or_init(|| {
        let mut tool = RawObject::of(&item.raw).unwrap_or_default();
        // A server may list both forms, by the version of its connection, and they need the same pin.
        if tool.object("outputSchema").is_some_and(|schema| schema.sorted("type") != "object") {
            tool.set("outputSchema", raw(&as_object_schema(tool.sorted("outputSchema"))));
        }
        let whole = Value::Object(members(&tool, &[&TEXTS[..], kind.contract()].concat()));
        // Of what is too long, a digest is kept: of the contract, or else of all.
        let with_texts =
            || shortened(members(&tool, &TEXTS), &Value::Object(members(&tool, kind.contract())));
        let definition = Some(whole.to_string())
            .filter(|text| fits(text))
            .or_else(|| Some(with_texts()).filter(|text| fits(text)))
            .unwrap_or_else(|| shortened(Map::new(), &whole));
        ObservedTool { name: item.own_name.clone(), definition, marks: marks(&item.own_name, &whole) }
    })
}

pub(super) fn seen_instructions(text: &str) -> ObservedTool {
    let whole = json!({"description": text});
    let definition =
        Some(whole.to_string()).filter(|text| fits(text)).unwrap_or_else(|| shortened(Map::new(), &whole));
    ObservedTool { name: PinKind::Instructions.name().to_owned(), definition, marks: marks("", &whole) }
}

/// Returns the definition that clients may get; `None` if there is none.
fn approved<'a>(
    state: &'a State,
    upstream: &Upstream,
    kind: PinKind,
    seen: &'a ObservedTool,
    pin_id: &RecordId,
) -> Option<&'a str> {
    let is_reviewed = || state.pin(&upstream.tenant, &upstream.id, kind, "").is_some();
    let is_held = || !seen.marks.is_empty() && state.holds_marked(&upstream.tenant, &upstream.id);
    let approved = match state.pin_by_id(&upstream.tenant, pin_id) {
        Some(pin) => &pin.approved,
        // The first review is in progress and will approve it.
        None if !is_reviewed() && !is_held() => &seen.definition,
        None => return None,
    };
    // INVARIANT: P7 (the approved text may have been meant for another caller)
    (*approved == seen.definition || !upstream.is_personal()).then_some(approved.as_str())
}

/// Returns the tool of a pinned upstream with its approved texts. `None` if it is held back.
pub(crate) fn as_approved<'i>(
    state: &State,
    upstream: &Upstream,
    item: &'i Item,
) -> Option<Cow<'i, RawValue>> {
    as_pinned(state, upstream, PinKind::Tool, item)
}

/// The same for an item of any list that is pinned.
pub(super) fn as_pinned<'i>(
    state: &State,
    upstream: &Upstream,
    kind: PinKind,
    item: &'i Item,
) -> Option<Cow<'i, RawValue>> {
    let seen = seen(kind, item);
    let pin_id = item.pin_id.get_or_init(|| kind.pin_id(&upstream.id, &seen.name));
    let approved = approved(state, upstream, kind, seen, pin_id)?;
    if approved == seen.definition && seen.marks.is_empty() {
        return Some(Cow::Borrowed(&item.raw));
    }
    let (before, now) = (RawObject::parse(approved).ok()?, RawObject::parse(seen.definition.as_str()).ok()?);
    kind.contract()
        .iter()
        .chain(&["digest"])
        .all(|name| before.source(name) == now.source(name))
        .then_some(())?;
    let mut tool = RawObject::of(&item.raw)?;
    for name in TEXTS.into_iter().filter(|name| before.source(name) != now.source(name)) {
        match before.get(name) {
            Some(text) => tool.set(name, text.to_owned()),
            None => tool.remove(name),
        }
    }
    if approved == seen.definition {
        tool.set_meta(MARKS, raw(&seen.marks));
    }
    Some(Cow::Owned(tool.to_raw()))
}

/// Returns the instructions that clients get of a pinned upstream whose own are `text`, observed as `seen`.
pub(super) fn approved_instructions(
    state: &State,
    upstream: &Upstream,
    seen: &ObservedTool,
    text: &str,
) -> Option<String> {
    let pin_id = PinKind::Instructions.pin_id(&upstream.id, &seen.name);
    match approved(state, upstream, PinKind::Instructions, seen, &pin_id)? {
        same if same == seen.definition => Some(text.to_owned()),
        other => RawObject::parse(other).ok()?.text("description"),
    }
}
