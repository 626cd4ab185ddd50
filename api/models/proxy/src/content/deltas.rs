//! Takes the pieces of generated text out of an event, and says which texts the event ends.

use std::mem::take;

use serde_json::{Map, Value, json};

use super::openings::{Opening, openings};

/// A piece of a text.
pub(super) struct Delta {
    /// The choice, content block or output item of the text; after a `/`, the part of that item.
    pub(super) group: String,
    /// Identifies the text within its group.
    pub(super) key: String,
    /// Where the event had the piece.
    pub(super) pointer: String,
    pub(super) piece: String,
    pub(super) is_last: bool,
    /// For a piece of an opening event: a delta event of the same text, and the pointer into it.
    pub(super) continuation: Option<(Value, String)>,
}

#[derive(Default)]
pub(super) struct Deltas {
    pub(super) all: Vec<Delta>,
    /// The groups whose texts are complete.
    pub(super) ended: Vec<String>,
    pub(super) has_signature: bool,
}

/// What an event means for its stream.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Running,
    Ping,
    Last,
    Failed,
}

impl Stage {
    pub(super) fn of(event: &Value) -> Self {
        match kind(event) {
            "ping" | "keepalive" => Self::Ping,
            "message_stop" | "response.completed" | "response.incomplete" => Self::Last,
            "error" | "response.failed" => Self::Failed,
            "" if event.get("error").is_some_and(|error| !error.is_null()) => Self::Failed,
            _ => Self::Running,
        }
    }
}

pub(super) fn has_ended(ended: &[String], group: &str) -> bool {
    ended
        .iter()
        .filter_map(|one| group.strip_prefix(one.as_str()))
        .any(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Whether the APIs have generated text under this name.
pub(super) fn is_text_member(name: &str) -> bool {
    matches!(
        name,
        "content"
            | "text"
            | "refusal"
            | "transcript"
            | "thinking"
            | "reasoning"
            | "reasoning_content"
            | "summary"
            | "arguments"
            | "input"
            | "partial_json"
    )
}

impl Deltas {
    /// Leaves an empty string in the place of each piece.
    pub(super) fn take(event: &mut Value) -> Self {
        let mut found = Self::default();
        let kind = kind(event).to_owned();
        if kind.starts_with("response.") {
            found.of_response(&kind, event);
        } else if kind.starts_with("content_block_") {
            found.of_block(&kind, event);
        } else if kind == "message_start" {
            let mut blocks =
                event.pointer("/message/content").and_then(Value::as_array).into_iter().flatten();
            found.has_signature = blocks.any(|block| block.get("signature").is_some_and(is_filled));
        } else if let Some(Value::Array(choices)) = event.get_mut("choices") {
            choices.iter_mut().enumerate().for_each(|(at, choice)| found.of_choice(at, choice));
        }
        found.all.extend(openings(&kind, event).into_iter().filter_map(|one| Delta::opening(one, event)));
        for delta in &mut found.all {
            delta.is_last |= has_ended(&found.ended, &delta.group);
        }
        found
    }

    fn of_response(&mut self, kind: &str, event: &mut Value) {
        let group =
            ["/output_index", "/item_id", "/item/id"].iter().find_map(|pointer| event.pointer(pointer));
        let item = group.map(Value::to_string).unwrap_or_default();
        let part = ["summary_index", "content_index"].into_iter().find(|name| event.get(name).is_some());
        let index = part.unwrap_or("content_index");
        let (group, key) = (format!("{item}/{index} {}", number(event, index)), kind.to_owned());
        if kind.ends_with(".done") {
            self.ended.push(if part.is_some() { group } else { item });
        } else if let Some(Value::String(piece)) =
            event.get_mut("delta").filter(|_| !kind.ends_with("audio.delta"))
        {
            self.all.push(Delta {
                group,
                key,
                pointer: "/delta".to_owned(),
                piece: take(piece),
                is_last: false,
                continuation: None,
            });
        }
    }

    fn of_block(&mut self, kind: &str, event: &mut Value) {
        let group = number(event, "index").to_string();
        if let Some(delta) = event.get_mut("delta") {
            self.collect(&group, "", "/delta", delta);
        }
        // A compaction's delta replaces the block's content instead of extending it.
        let is_whole = event.pointer("/delta/type").is_some_and(|kind| kind == "compaction_delta");
        if kind == "content_block_stop" || self.has_signature || is_whole {
            self.ended.push(group);
        }
        self.has_signature |= event.pointer("/content_block/signature").is_some_and(is_filled);
    }

    fn of_choice(&mut self, at: usize, choice: &mut Value) {
        let group = number(choice, "index").to_string();
        if let Some(delta) = choice.get_mut("delta") {
            self.collect(&group, "", &format!("/choices/{at}/delta"), delta);
        }
        if choice.get("finish_reason").is_some_and(is_filled) {
            self.ended.push(group);
        }
    }

    /// `key` is empty for the `delta` itself, whose unknown strings count as text.
    fn collect(&mut self, group: &str, key: &str, pointer: &str, value: &mut Value) {
        if let Value::Array(all) = value {
            for (at, element) in all.iter_mut().enumerate() {
                let (known, is_whole) = (self.all.len(), is_whole_call(element));
                self.collect(
                    group,
                    &format!("{key}/{}", number(element, "index")),
                    &format!("{pointer}/{at}"),
                    element,
                );
                self.all.iter_mut().skip(known).for_each(|delta| delta.is_last |= is_whole);
            }
        }
        for (name, member) in value.as_object_mut().into_iter().flatten() {
            self.has_signature |= name == "signature" && is_filled(member);
            let is_protocol = matches!(
                name.as_str(),
                "type" | "role" | "name" | "id" | "channel" | "signature" | "encrypted_content"
            );
            if is_protocol || matches!(name.as_str(), "citation" | "annotations") || name.contains(['/', '~'])
            {
                continue;
            }
            let is_text = key.is_empty() || is_text_member(name);
            let (key, pointer) = (format!("{key}/{name}"), format!("{pointer}/{name}"));
            match member {
                Value::String(piece) if is_text => {
                    self.all.push(Delta {
                        group: group.to_owned(),
                        key,
                        pointer,
                        piece: take(piece),
                        is_last: false,
                        continuation: None,
                    });
                }
                _ => self.collect(group, &key, &pointer, member),
            }
        }
    }
}

impl Delta {
    /// Takes the start of a text, under the group and key of its later pieces.
    fn opening(Opening { pointer, mut continuation }: Opening, event: &mut Value) -> Option<Self> {
        let Value::String(piece) = event.pointer_mut(&pointer).filter(|piece| is_filled(piece))? else {
            return None;
        };
        let later = Deltas::take(&mut continuation).all.pop()?;
        Some(Self { pointer, piece: take(piece), continuation: Some((continuation, later.pointer)), ..later })
    }

    /// Returns the pointer for findings, which has only the APIs' own names.
    pub(super) fn finding_pointer(&self) -> String {
        let is_known = |step: &str| {
            is_text_member(step) || matches!(step, "" | "choices" | "delta" | "tool_calls" | "function")
        };
        self.continuation
            .as_ref()
            .map_or(&self.pointer, |(_, pointer)| pointer)
            .split('/')
            .map(|step| if is_known(step) { step } else { "*" })
            .collect::<Vec<_>>()
            .join("/")
    }

    /// Returns an event that can carry more of this text and repeats nothing else of `event`, and the pointer into it.
    pub(super) fn template(&self, event: &Value) -> Option<(Value, String)> {
        if self.continuation.is_some() {
            return self.continuation.clone();
        }
        let mut pointer = String::new();
        let mut template = only_path(event, &mut self.pointer.split('/').skip(1), &mut pointer)?;
        if let Some(Value::Object(choice)) = template.pointer_mut("/choices/0") {
            choice.insert("finish_reason".to_owned(), Value::Null);
        }
        Some((template, pointer))
    }
}

/// Copies the path to one value, with the members that identify it.
fn only_path(value: &Value, steps: &mut dyn Iterator<Item = &str>, pointer: &mut String) -> Option<Value> {
    let Some(step) = steps.next() else { return Some(Value::Null) };
    if let Value::Array(all) = value {
        pointer.push_str("/0");
        let element = only_path(all.get(step.parse::<usize>().ok()?)?, steps, pointer)?;
        return Some(json!([element]));
    }
    let is_top = pointer.is_empty();
    let identifies = |name: &str| match name {
        "type" | "index" => true,
        "id" | "object" | "created" | "model" | "item_id" | "sequence_number" | "logprobs" => is_top,
        _ => is_top && name.ends_with("_index"),
    };
    let kept = value.as_object()?.iter().filter(|(name, _)| identifies(name));
    let mut members: Map<String, Value> = kept.map(|(name, value)| (name.clone(), value.clone())).collect();
    pointer.extend(["/", step]);
    members.insert(step.to_owned(), only_path(value.get(step)?, steps, pointer)?);
    Some(members.into())
}

/// Some compatible servers send each tool call in one piece, and all with the same index.
fn is_whole_call(call: &Value) -> bool {
    let arguments = call.pointer("/function/arguments").and_then(Value::as_str);
    call.pointer("/function/name").is_some_and(is_filled)
        && arguments.is_some_and(|json| serde_json::from_str::<Map<String, Value>>(json).is_ok())
}

pub(super) fn kind(event: &Value) -> &str {
    event.get("type").and_then(Value::as_str).unwrap_or_default()
}

fn number(object: &Value, name: &str) -> u64 {
    object.get(name).and_then(Value::as_u64).unwrap_or(0)
}

fn is_filled(value: &Value) -> bool {
    value.as_str().is_some_and(|text| !text.is_empty())
}
