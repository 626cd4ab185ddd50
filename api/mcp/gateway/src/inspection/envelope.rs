//! The members of an upstream's message that JSON-RPC does not define. They reach the client, so they are checked too.

use crate::json::{Message, RawObject};

fn is_defined(message: &RawObject, name: &str) -> bool {
    matches!(name, "jsonrpc" | "id" | "method" | "result" | "error")
        || (name == "params" && message.source("method").is_some())
}

/// Returns the unknown members as one object; `None` if there are none.
pub(crate) fn extensions(message: &RawObject) -> Option<String> {
    message.names().find(|name| !is_defined(message, name))?;
    let mut unknown = message.clone();
    message.names().filter(|name| is_defined(message, name)).for_each(|name| unknown.remove(name));
    Some(unknown.to_raw().get().to_owned())
}

/// Returns `message` with the members of `json` in place of its unknown ones; `None` if they are not valid there.
pub(crate) fn with_extensions(message: &RawObject, json: String) -> Option<RawObject> {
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
pub(crate) fn contents(message: &Message) -> Vec<String> {
    let mut all = Vec::from_iter(message.object.source("params").map(str::to_owned));
    // Clients of 2026-07-28 get all questions of a round in one message.
    let questions = message.params().and_then(|params| params.object("inputRequests")).unwrap_or_default();
    all.extend(questions.objects().filter_map(|question| question.source("params").map(str::to_owned)));
    all.extend(extensions(&message.object));
    all
}
