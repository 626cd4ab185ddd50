//! Finds the ids of items and containers in a request, and those by which the provider would load something.

use super::RequestError;
use super::fields::Fields;
use crate::SentItemId;
use crate::json::{Value, quoted};
use crate::splice::Edit;

/// The members that can hold an item's id. Some servers use it as the id of a tool call too.
pub const ID_FIELDS: &[&str] = &["id", "approval_request_id", "call_id"];
/// More than fit into any context window. Each can cost a MAC.
const IDS_MAX: usize = 100_000;

#[derive(Default)]
pub struct Items {
    pub ids: Vec<SentItemId>,
    /// The edits that restore the provider's ids.
    pub untagged: Vec<Edit>,
}

impl Items {
    /// Reads an item of `input`. `has_container`: it names one, which the provider might also find by the item's id.
    pub fn item(&mut self, kind: &str, item: &Fields<'_>, has_container: bool) -> Result<(), RequestError> {
        let is_reference = is_reference(kind, item) || (has_container && item.get("id").is_some());
        let mut has_proof = false;
        for name in ID_FIELDS {
            if let Some(value) = item.get(name) {
                let needs_proof = is_reference && *name == "id";
                has_proof |= self.add(value, needs_proof)? && needs_proof;
            }
        }
        if is_reference && !has_proof {
            return Err(RequestError::Unsupported(
                "An item of `input` refers to stored data by an id that this gateway has not issued. Send its content \
                 instead; for reasoning, add `reasoning.encrypted_content` to `include` and send that back."
                    .to_owned(),
            ));
        }
        Ok(())
    }

    /// Reads the member `name`, which may have the id of an existing container.
    pub fn container(&mut self, fields: &Fields<'_>, name: &str) -> Result<(), RequestError> {
        match fields.get(name).filter(|value| !value.is_unset()) {
            Some(value) if !self.add(value, true)? => Err(RequestError::Unsupported(
                "The request names a container by an id that this gateway has not issued. Use a new container.".to_owned(),
            )),
            _ => Ok(()),
        }
    }

    /// Reads Anthropic's `container`: an id, or an object with one.
    pub fn request_container(&mut self, request: &Fields<'_>) -> Result<(), RequestError> {
        if !request.get("container").is_some_and(Value::is_object) {
            return self.container(request, "container");
        }
        match request.object("container", &["id", "skills"])? {
            Some(container) if container.any_set(&["skills"]).is_none() => self.container(&container, "id"),
            _ => Err(RequestError::stored("skills")),
        }
    }

    /// Returns whether the value is an id with a tag.
    fn add(&mut self, value: Value<'_>, is_reference: bool) -> Result<bool, RequestError> {
        if self.ids.len() == IDS_MAX {
            return Err(RequestError::expected("input", &format!("limited to {IDS_MAX} ids")));
        }
        let Some(id) = value.as_str().map(|text| SentItemId::parse(&text, is_reference)) else {
            return Ok(false);
        };
        let is_tagged = id.tag.is_some();
        self.untagged.extend(is_tagged.then(|| (value.span(), quoted(&id.provider_id))));
        self.ids.push(id);
        Ok(is_tagged)
    }
}

fn is_reference(kind: &str, item: &Fields<'_>) -> bool {
    let has_id = item.get("id").is_some();
    match kind {
        "item_reference" | "image_generation_call" | "file_search_call" => true,
        "" | "message" if item.get("content").is_none() => has_id,
        "" => has_id && item.any_set(&["role"]).is_none(),
        "reasoning" | "compaction" => has_id && item.any_set(&["content", "encrypted_content"]).is_none(),
        _ => false,
    }
}
