//! What is pinned of a tool, and what clients get of one that differs from its pin. Pins hold this form, so it is frozen.

use std::borrow::Cow;

use only1mcp_domain::model::{ObservedTool, Upstream};
use only1mcp_domain::{State, limits};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use super::marks::marks;
use crate::crypto::digest_of;
use crate::json::{RawObject, raw};
use crate::protocol::Item;

/// Clients can be given the approved ones.
const TEXTS: [&str; 2] = ["title", "description"];
/// With others than the approved ones, the tool is another.
const CONTRACT: [&str; 3] = ["inputSchema", "outputSchema", "annotations"];

fn members(tool: &RawObject, names: &[&str]) -> Map<String, Value> {
    names
        .iter()
        .map(|name| ((*name).to_owned(), tool.sorted(name)))
        .filter(|(_, value)| !value.is_null())
        .collect()
}

pub(super) fn seen(item: &Item) -> &ObservedTool {
    item.seen.get_or_init(|| {
        let tool = RawObject::of(&item.raw).unwrap_or_default();
        let whole = Value::Object(members(&tool, &[&TEXTS[..], &CONTRACT].concat()));
        // Of what is too long, a digest is kept: of the contract, or else of all.
        let short = |mut kept: Map<String, Value>, rest: Value| {
            kept.insert("digest".to_owned(), digest_of(rest.to_string().as_bytes()).to_string().into());
            Value::Object(kept).to_string()
        };
        let fits = |text: &String| text.len() <= limits::TOOL_DEFINITION_BYTES_MAX;
        let definition = Some(whole.to_string())
            .filter(fits)
            .or_else(|| Some(short(members(&tool, &TEXTS), members(&tool, &CONTRACT).into())).filter(fits))
            .unwrap_or_else(|| short(Map::new(), whole.clone()));
        ObservedTool { name: item.own_name.clone(), definition, marks: marks(&item.own_name, &whole) }
    })
}

/// Returns the tool of a pinned upstream with its approved texts. `None` if it is held back.
pub(crate) fn as_approved<'i>(
    state: &State,
    upstream: &Upstream,
    item: &'i Item,
) -> Option<Cow<'i, RawValue>> {
    let (pin, seen) = (|tool| state.tool_pin(&upstream.tenant, &upstream.id, tool), seen(item));
    let approved = match pin(&item.own_name) {
        Some(pin) => &pin.approved,
        // The first review is in progress and will approve it.
        None if pin("").is_none() => &seen.definition,
        None => return None,
    };
    if *approved == seen.definition && seen.marks.is_empty() {
        return Some(Cow::Borrowed(&item.raw));
    }
    // INVARIANT: P7 (the approved text may have been meant for another caller)
    (*approved == seen.definition || !upstream.is_personal()).then_some(())?;
    let (before, now) =
        (RawObject::parse(approved.as_str()).ok()?, RawObject::parse(seen.definition.as_str()).ok()?);
    CONTRACT.iter().chain(&["digest"]).all(|name| before.source(name) == now.source(name)).then_some(())?;
    let mut tool = RawObject::of(&item.raw)?;
    for name in TEXTS.into_iter().filter(|name| before.source(name) != now.source(name)) {
        match before.get(name) {
            Some(text) => tool.set(name, text.to_owned()),
            None => tool.remove(name),
        }
    }
    if *approved == seen.definition {
        tool.set_meta("only1mcp/marks", raw(&seen.marks));
    }
    Some(Cow::Owned(tool.to_raw()))
}
