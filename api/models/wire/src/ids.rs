//! Replaces the ids of stored responses in answers of the Responses API.

use std::sync::LazyLock;

use bytes::Bytes;
use memchr::memmem::Finder;

use crate::SseEvent;
use crate::json::{Value, quoted};
use crate::splice::{Edit, splice};

static KEYS: LazyLock<[Finder<'static>; 2]> =
    LazyLock::new(|| [Finder::new("\"response\""), Finder::new("\"response_id\"")]);

/// Replaces `id` and `previous_response_id` of a response object.
pub fn replace_ids_in_body(body: Bytes, replace: &mut dyn FnMut(&str) -> String) -> Bytes {
    let edits = edits(ids_of(Value::root(&body)), replace);
    if edits.is_empty() { body } else { splice(&body, edits).concat().into() }
}

/// Replaces an event's `response_id`, and the ids of the response object that it carries.
pub fn replace_ids_in_event(event: SseEvent, replace: &mut dyn FnMut(&str) -> String) -> SseEvent {
    if KEYS.iter().all(|key| key.find(event.bytes()).is_none()) {
        return event;
    }
    let data = Bytes::from(event.data().into_owned());
    let [response, id] = Value::root(&data).pick(["response", "response_id"]);
    let edits = edits(response.into_iter().flat_map(ids_of).chain(id), replace);
    if edits.is_empty() { event } else { event.with_data(&splice(&data, edits).concat()) }
}

fn ids_of(response: Value<'_>) -> impl Iterator<Item = Value<'_>> {
    response.pick(["id", "previous_response_id"]).into_iter().flatten()
}

fn edits<'a>(ids: impl Iterator<Item = Value<'a>>, replace: &mut dyn FnMut(&str) -> String) -> Vec<Edit> {
    ids.filter_map(|id| Some((id.span(), quoted(&replace(&id.as_str()?))))).collect()
}
