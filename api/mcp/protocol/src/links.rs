//! Changes resource URIs in messages of an upstream to those that clients can read. Texts, structured results and
//! arguments stay unchanged, because only the upstream knows what a URI means there.

use std::borrow::Cow;

use only1mcp_domain::ids::UpstreamId;
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::json::{RawObject, raw, string};
use crate::names::{expose_link, expose_uri, web_address};

/// Members of `_meta` that name the resource with a tool's user interface. The first is the older form of
/// `ui.resourceUri`.
/// Source: MCP Apps (SEP-1865); OpenAI Apps SDK.
const UI_RESOURCES: [&str; 2] = ["ui/resourceUri", "openai/outputTemplate"];

/// The members that show whether a content block must be parsed further.
#[derive(Deserialize)]
struct Block<'a> {
    #[serde(rename = "type", borrow, default)]
    kind: Cow<'a, str>,
    #[serde(rename = "_meta", borrow)]
    meta: Option<&'a RawValue>,
}

/// Changes the URI in the member `name`. This function and those below return whether they changed anything.
fn expose_member(upstream: &UpstreamId, object: &mut RawObject, name: &str) -> bool {
    let Some(own) = object.text(name) else { return false };
    object.set(name, string(&expose_uri(upstream, &own)));
    true
}

/// Changes the URI of a link or an embedded resource.
fn expose_resource(upstream: &UpstreamId, resource: &mut RawObject) -> bool {
    let Some(own) = resource.text("uri") else { return false };
    resource.set("uri", string(&expose_link(upstream, &own)));
    true
}

/// Returns the web addresses that the links and resources of a result name. A task's result is a member of the task.
pub fn web_addresses(result: &RawObject) -> Vec<String> {
    let mut found = Vec::new();
    add_web_addresses(result, 4, &mut found);
    found
}

fn add_web_addresses(holder: &RawObject, depth: usize, found: &mut Vec<String>) {
    found.extend(holder.text("uri").and_then(|uri| web_address(&uri)));
    for name in ["result", "messages", "content", "contents", "resource"] {
        if depth > 0 && holder.outline(name).may_name_resources {
            let elements = holder.array(name).unwrap_or_default();
            for inner in elements.iter().filter_map(|one| RawObject::of(one)).chain(holder.object(name)) {
                add_web_addresses(&inner, depth - 1, found);
            }
        }
    }
}

/// Changes URIs in the `_meta` of a tool, a result or a content block.
pub fn expose_meta(upstream: &UpstreamId, object: &mut RawObject) -> bool {
    let Some(mut meta) = object.object("_meta") else { return false };
    let mut changed = false;
    if let Some(mut ui) = meta.object("ui")
        && expose_member(upstream, &mut ui, "resourceUri")
    {
        meta.set("ui", ui.to_raw());
        changed = true;
    }
    for name in UI_RESOURCES {
        changed |= expose_member(upstream, &mut meta, name);
    }
    if changed {
        object.set("_meta", meta.to_raw());
    }
    changed
}

/// Changes URIs in the member `content` of a tool's result or of a message. It holds one block or several.
pub fn expose_content(upstream: &UpstreamId, object: &mut RawObject) -> bool {
    content(upstream, object, true)
}

/// Changes URIs in the messages of a prompt, or of a request for a completion by the client's model.
pub fn expose_messages(upstream: &UpstreamId, object: &mut RawObject) -> bool {
    expose_each(object, "messages", |message| expose_content(upstream, message))
}

/// Calls `expose` for each element of the array `name`, and stores those that it changed.
pub fn expose_each(object: &mut RawObject, name: &str, expose: impl Fn(&mut RawObject) -> bool) -> bool {
    let Some(mut elements) = object.array(name) else { return false };
    let mut changed = false;
    for element in &mut elements {
        if let Some(mut one) = RawObject::of(element)
            && expose(&mut one)
        {
            *element = one.to_raw();
            changed = true;
        }
    }
    if changed {
        object.set(name, raw(&elements));
    }
    changed
}

/// Changes URIs in content blocks. `results` says whether a block may hold a tool's result, which has blocks of its
/// own. Those blocks hold no further results.
fn content(upstream: &UpstreamId, object: &mut RawObject, results: bool) -> bool {
    if !object.outline("content").may_name_resources {
        return false;
    }
    let Some(value) = object.get("content") else { return false };
    if let Ok(blocks) = serde_json::from_str::<Vec<&RawValue>>(value.get()) {
        let exposed: Vec<Option<Box<RawValue>>> =
            blocks.iter().map(|one| block(upstream, one, results)).collect();
        if exposed.iter().all(Option::is_none) {
            return false;
        }
        let all: Vec<&RawValue> =
            blocks.iter().zip(&exposed).map(|(own, exposed)| exposed.as_deref().unwrap_or(own)).collect();
        let all = raw(&all);
        object.set("content", all);
        return true;
    }
    let Some(exposed) = block(upstream, value, results) else { return false };
    object.set("content", exposed);
    true
}

/// Returns the changed block. `None` if it stays unchanged, which avoids copying an image.
fn block(upstream: &UpstreamId, value: &RawValue, results: bool) -> Option<Box<RawValue>> {
    let Block { kind, meta } = serde_json::from_str(value.get()).ok()?;
    let names = match &*kind {
        "resource_link" | "resource" => true,
        "tool_result" => results,
        _ => false,
    };
    if !names && meta.is_none() {
        return None;
    }
    let mut object = RawObject::of(value)?;
    let mut changed = expose_meta(upstream, &mut object);
    changed |= match &*kind {
        "resource_link" => expose_resource(upstream, &mut object),
        "resource" => embedded(upstream, &mut object),
        "tool_result" if results => content(upstream, &mut object, false),
        _ => false,
    };
    changed.then(|| object.to_raw())
}

fn embedded(upstream: &UpstreamId, block: &mut RawObject) -> bool {
    let Some(mut resource) = block.object("resource") else { return false };
    let changed = expose_resource(upstream, &mut resource);
    if changed {
        block.set("resource", resource.to_raw());
    }
    changed
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(text: &str, expose: impl Fn(&UpstreamId, &mut RawObject) -> bool) -> Option<String> {
        let mut object = RawObject::parse(text).unwrap();
        expose(&UpstreamId::new("up").unwrap(), &mut object).then(|| object.to_raw().get().to_owned())
    }

    #[test]
    fn only_content_blocks_with_resources_are_changed() {
        let text = r#"{"content":[{"type":"text","text":"a:b","x": 1.0},{"type":"resource_link","uri":"a:b","n": 2.0},{"type":"resource","resource":{"uri":"a:c","text":""}}]}"#;
        let exposed = r#"{"content":[{"type":"text","text":"a:b","x": 1.0},{"type":"resource_link","uri":"up+a:b","n":2.0},{"type":"resource","resource":{"uri":"up+a:c","text":""}}]}"#;
        assert_eq!(after(text, expose_content).as_deref(), Some(exposed));
        for untouched in [
            r#"{"content":[{"type":"text","text":"a:b","uri":"a:b"}]}"#,
            r#"{"content":"a:b","structuredContent":{"uri":"a:b"}}"#,
            r#"{"content":[1,null,{"type":7,"uri":"a:b"},{"uri":"a:b"}]}"#,
            r#"{"content":{"type":"resource_link","uri":7}}"#,
            "{}",
        ] {
            assert_eq!(after(untouched, expose_content), None, "{untouched}");
        }
    }

    #[test]
    fn nested_tool_results_are_changed_one_level_deep() {
        let link = r#"{"type":"resource_link","uri":"a:b"}"#;
        let within = |inner: &str| format!(r#"{{"type":"tool_result","content":[{inner}]}}"#);
        let message = |block: &str| format!(r#"{{"messages":[{{"role":"user","content":{block}}}]}}"#);
        let exposed = message(&within(r#"{"type":"resource_link","uri":"up+a:b"}"#));
        assert_eq!(after(&message(&within(link)), expose_messages), Some(exposed));
        assert_eq!(after(&message(&within(&within(link))), expose_messages), None);
    }

    #[test]
    fn every_uri_of_a_tools_interface_is_changed() {
        let text = r#"{"_meta":{"ui":{"resourceUri":"ui://a","visibility":["app"]},"ui/resourceUri":"ui://a","openai/outputTemplate":"ui://b","k":"ui://c"}}"#;
        let exposed = r#"{"_meta":{"ui":{"resourceUri":"ui://up+a","visibility":["app"]},"ui/resourceUri":"ui://up+a","openai/outputTemplate":"ui://up+b","k":"ui://c"}}"#;
        assert_eq!(after(text, expose_meta).as_deref(), Some(exposed));
        assert_eq!(after(r#"{"_meta":{"ui":{},"ui/resourceUri":null}}"#, expose_meta), None);
    }
}
