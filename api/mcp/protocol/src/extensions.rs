//! The members of an upstream's message that JSON-RPC does not define. They reach the client, so they are checked too.

use bytestring::ByteString;

use crate::json::{Message, RawObject};

fn is_defined(message: &RawObject, name: &str) -> bool {
    matches!(name, "jsonrpc" | "id" | "method" | "result" | "error")
        || (name == "params" && message.source("method").is_some())
}

/// Returns the unknown members as one object; `None` if there are none.
pub fn extensions(message: &RawObject) -> Option<String> {
    message.names().find(|name| !is_defined(message, name))?;
    let mut unknown = message.clone();
    message.names().filter(|name| is_defined(message, name)).for_each(|name| unknown.remove(name));
    Some(unknown.to_raw().get().to_owned())
}

/// Returns `message` with the members of `json` in place of its unknown ones; `None` if they are not valid there.
pub fn with_extensions(message: &RawObject, json: String) -> Option<RawObject> {
    let mut changed = RawObject::parse(json).ok()?;
    if changed.names().any(|name| is_defined(message, name)) {
        return None;
    }
    for name in message.names().filter(|name| is_defined(message, name)) {
        changed.set_json(name, message.shared(name)?);
    }
    Some(changed)
}

/// Returns the JSON values of a request or notification in which data subjects are searched.
pub fn contents(message: &Message) -> Vec<String> {
    let mut all = Vec::from_iter(message.object.source("params").map(str::to_owned));
    // Clients of 2026-07-28 get all questions of a round in one message.
    let questions = message.params().and_then(|params| params.object("inputRequests")).unwrap_or_default();
    all.extend(questions.objects().filter_map(|question| question.source("params").map(str::to_owned)));
    all.extend(extensions(&message.object));
    all
}

/// Returns `message` with a masked member; `None` if that is not a valid object.
pub fn with_member(message: &RawObject, member: &str, json: String) -> Option<RawObject> {
    let (json, mut message) = (ByteString::from(json), message.clone());
    // Masked names can collide, and the gateway reads the members at the top.
    let members = RawObject::parse(json.clone()).ok()?;
    message.set_json(member, json.slice_ref(json.trim_ascii()));
    message.read_as(member, members);
    Some(message)
}
