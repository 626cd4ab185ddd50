//! The ids of output items and of containers, as callers get them: the provider's id with a tag that proves who got it.
//!
//! Shape: `ID_refTAG`, where `TAG` has 32 hexadecimal digits. Clients keep ids, so this may not change.

use std::sync::LazyLock;

use bytes::Bytes;
use memchr::memmem::Finder;

use crate::SseEvent;
use crate::json::{Value, quoted};
use crate::splice::{Edit, splice};

const MARK: &str = "_ref";
const TAG_DIGITS: usize = 32;

static KEYS: LazyLock<[Finder<'static>; 4]> =
    LazyLock::new(|| ["\"item_id\"", "\"item\"", "\"output\"", "\"container\""].map(Finder::new));

/// The id of an item or a container in a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SentItemId {
    pub provider_id: String,
    /// Not verified.
    pub tag: Option<u128>,
    /// The request has only the id, and the provider would load what it names.
    pub is_reference: bool,
}

/// What an id in an answer names.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ItemOrigin {
    /// An item or container of this answer.
    Output,
    /// An item of the input, such as the request for an approval.
    Input,
}

/// Returns the tag of a provider's id, or `None` to leave it as it is.
pub type Tagger<'a> = dyn Fn(ItemOrigin, &str) -> Option<u128> + 'a;

impl SentItemId {
    pub(crate) fn parse(id: &str, is_reference: bool) -> Self {
        let tagged = id.rsplit_once(MARK).filter(|(_, tag)| {
            tag.len() == TAG_DIGITS && tag.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
        });
        Self {
            provider_id: tagged.map_or(id, |(id, _)| id).to_owned(),
            tag: tagged.and_then(|(_, tag)| u128::from_str_radix(tag, 16).ok()),
            is_reference,
        }
    }
}

/// Tags the ids of a whole answer.
pub fn tag_items_in_body(body: Bytes, tagger: &Tagger<'_>) -> Bytes {
    let edits = edits(ids_of_answer(Value::root(&body)), tagger);
    if edits.is_empty() { body } else { splice(&body, edits).concat().into() }
}

/// Tags an event's `item_id`, and the ids in the item or the part of an answer that it carries.
pub fn tag_items_in_event(event: SseEvent, tagger: &Tagger<'_>) -> SseEvent {
    if KEYS.iter().all(|key| key.find(event.bytes()).is_none()) {
        return event;
    }
    let data = Bytes::from(event.data().into_owned());
    let [response, message, delta, item, id] =
        Value::root(&data).pick(["response", "message", "delta", "item", "item_id"]);
    let of_answer = [response, message, delta].into_iter().flatten().flat_map(ids_of_answer);
    let of_item = item.into_iter().flat_map(ids_of_item).chain(id.map(|id| (ItemOrigin::Output, id)));
    let edits = edits(of_answer.chain(of_item), tagger);
    if edits.is_empty() { event } else { event.with_data(&splice(&data, edits).concat()) }
}

/// Follows only the APIs' own structure, because a model writes any id that it is asked to.
fn ids_of_answer(answer: Value<'_>) -> impl Iterator<Item = (ItemOrigin, Value<'_>)> {
    let [output, container] = answer.pick(["output", "container"]);
    let container = container.and_then(|container| container.get("id")).map(|id| (ItemOrigin::Output, id));
    output.into_iter().flat_map(Value::items).flat_map(ids_of_item).chain(container)
}

fn ids_of_item(item: Value<'_>) -> impl Iterator<Item = (ItemOrigin, Value<'_>)> {
    let [own, container, environment, approval] =
        item.pick(["id", "container_id", "environment", "approval_request_id"]);
    let hosted = environment.filter(|place| place.has("type", "container_reference"));
    let created = [own, container, hosted.and_then(|place| place.get("container_id"))].into_iter().flatten();
    created.map(|id| (ItemOrigin::Output, id)).chain(approval.map(|id| (ItemOrigin::Input, id)))
}

fn edits<'a>(ids: impl Iterator<Item = (ItemOrigin, Value<'a>)>, tagger: &Tagger<'_>) -> Vec<Edit> {
    let edit = |(origin, value): (ItemOrigin, Value<'a>)| {
        let id = value.as_str().filter(|id| !id.is_empty())?;
        Some((value.span(), quoted(&format!("{id}{MARK}{:0TAG_DIGITS$x}", tagger(origin, &id)?))))
    };
    ids.filter_map(edit).collect()
}
