//! Finds the values that rules must not change. It follows only the APIs' own structure, so a name means nothing inside
//! tool arguments, schemas or metadata.

use std::borrow::Cow;
use std::fmt;

use only1mcp_content::{is_binary, is_encoded_data};
use only1mcp_domain::model::Place;
use only1mcp_pipeline::{Protected, Protection};
use serde::de::{Deserializer as _, Error as _, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

/// The members and elements that are visited in one message.
const VALUES_MAX: usize = 250_000;
/// Each level reads its text again. Deeper values are fixed as a whole.
const DEPTH_MAX: usize = 12;
/// A shorter value could be a key.
const OPAQUE_BYTES_MIN: usize = 200;
/// Encrypted or compressed data uses most of the alphabet within its first bytes.
const OPAQUE_SYMBOLS_MIN: usize = 48;
const SAMPLE_BYTES: usize = 1_024;
const MEDIA_TYPE_BYTES_MAX: usize = 96;

/// Implements [`only1mcp_pipeline::FindProtected`] for requests, answers and events.
pub fn protected_values(place: Place, json: &str) -> Option<Vec<Protected>> {
    let mut search =
        Search { json, is_request: place == Place::Arguments, values_left: VALUES_MAX, found: Vec::new() };
    search.visit(json, "", "", 0)?;
    Some(search.found)
}

enum Role {
    /// Rules may change it.
    Content,
    Structure,
    Protected(Protection),
}

const FIXED: Role = Role::Protected(Protection::Fixed);
const OPAQUE: Role = Role::Protected(Protection::Opaque);

/// The object around a member.
struct Parent<'p> {
    /// The member that holds it; empty at the top.
    name: &'p str,
    kind: &'p str,
    is_signed: bool,
}

struct Search<'j> {
    json: &'j str,
    is_request: bool,
    values_left: usize,
    found: Vec<Protected>,
}

impl<'j> Search<'j> {
    fn visit(&mut self, value: &'j str, name: &str, path: &str, depth: usize) -> Option<()> {
        let mut reader = serde_json::Deserializer::from_str(value);
        let children = reader.deserialize_any(Children(self.values_left)).ok()?;
        reader.end().ok()?;
        self.values_left = self.values_left.checked_sub(children.len())?;
        let member = |wanted: &str| {
            children.iter().rfind(|(name, _)| name.as_deref() == Some(wanted)).map(|(_, value)| *value)
        };
        let kind = member("type").and_then(text).unwrap_or_default();
        let has_signature = matches!(&*kind, "thinking" | "signature_delta" | "reasoning.text");
        let is_signed = has_signature && member("signature").is_some_and(|value| value != "\"\"");
        let parent = Parent { name, kind: &kind, is_signed };
        for (index, (member, value)) in children.iter().enumerate() {
            let path =
                || member.as_ref().map_or_else(|| format!("{path}/{index}"), |name| format!("{path}/{name}"));
            let protection =
                match member.as_ref().map_or(Role::Structure, |name| self.role(&parent, name, value)) {
                    Role::Protected(protection) => protection,
                    Role::Structure if is_nested(value) && depth == DEPTH_MAX => Protection::Fixed,
                    Role::Structure if is_nested(value) => {
                        self.visit(value, member.as_deref().unwrap_or(name), &path(), depth + 1)?;
                        continue;
                    }
                    Role::Structure | Role::Content => continue,
                };
            let start = value.as_ptr().addr() - self.json.as_ptr().addr();
            self.found.push(Protected { path: path(), range: start..start + value.len(), protection });
        }
        Some(())
    }

    fn role(&self, parent: &Parent<'_>, name: &str, value: &str) -> Role {
        if self.is_request && parent.name.is_empty() {
            return of_request_member(name, value);
        }
        if holds_data(parent, name) && !is_nested(value) {
            return if text(value).is_some_and(|text| is_opaque(&text)) { OPAQUE } else { FIXED };
        }
        let is_answer = !self.is_request;
        // A request is the caller's, so even its ids are inspected.
        let of_protocol = if is_answer { OPAQUE } else { FIXED };
        match name {
            "logprobs" | "prompt_logprobs" | "token_ids" | "completion_probabilities" | "__verbose"
                if is_answer =>
            {
                Role::Protected(Protection::Derived)
            }
            "id"
            | "item_id"
            | "call_id"
            | "tool_call_id"
            | "tool_use_id"
            | "response_id"
            | "previous_response_id"
            | "model" => of_protocol,
            "system_fingerprint" | "obfuscation" | "usage" | "timings" | "embedding" if is_answer => OPAQUE,
            _ if !value.starts_with(['"', '{', '[']) => of_protocol,
            "type" | "role" | "media_type" | "cache_control" => FIXED,
            "name" if parent.name != "messages" => FIXED,
            "object" | "status" | "finish_reason" | "stop_reason" | "service_tier" if !is_nested(value) => {
                FIXED
            }
            "thinking" | "text" if parent.is_signed && self.is_request => Role::Protected(Protection::Signed),
            "thinking" | "text" if parent.is_signed => FIXED,
            "content" | "source" | "output" | "summary" | "citations" | "citation" | "image_url"
            | "input_audio" | "audio" | "file" | "tool_calls" | "function" | "thinking_blocks"
            | "reasoning_details" | "extra_content" | "google" => Role::Structure,
            "choices" | "message" | "delta" | "content_block" | "response" | "item" | "part" | "data"
                if is_answer =>
            {
                Role::Structure
            }
            _ => Role::Content,
        }
    }
}

/// The call is decided and priced by its settings, so every member that is not known to be content is protected.
fn of_request_member(name: &str, value: &str) -> Role {
    match name {
        "messages" | "system" | "input" | "tools" => Role::Structure,
        "instructions" | "prediction" | "metadata" | "user" | "safety_identifier" => Role::Content,
        // The gateway replaces it with the id of a declared model.
        "model" => OPAQUE,
        "max_tokens" | "max_completion_tokens" | "max_output_tokens" if value.parse::<u32>().is_ok() => {
            OPAQUE
        }
        _ => FIXED,
    }
}

/// Whether an API has a signature, ciphertext or media here.
fn holds_data(parent: &Parent<'_>, name: &str) -> bool {
    match name {
        "signature" => parent.is_signed,
        "thought_signature" => parent.name == "google",
        "encrypted_content" | "encrypted_index" | "encrypted_stdout" | "file_data" | "image_url"
        | "partial_image_b64" => true,
        "data" => {
            matches!(parent.kind, "base64" | "redacted_thinking" | "reasoning.encrypted")
                || matches!(parent.name, "input_audio" | "audio")
        }
        "url" => parent.name == "image_url",
        "result" => parent.kind == "image_generation_call",
        "delta" => parent.kind.ends_with("audio.delta"),
        _ => false,
    }
}

/// Whether the text is base64 of binary data, in which any match would be chance.
fn is_opaque(text: &str) -> bool {
    let is_media_type = |kind: &str| {
        kind.len() <= MEDIA_TYPE_BYTES_MAX
            && kind.bytes().filter(u8::is_ascii_digit).count() <= 2
            && kind.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'/' | b'.' | b'+' | b'-'))
    };
    let uri = text.strip_prefix("data:").and_then(|rest| rest.split_once(";base64,"));
    let data = uri.filter(|(kind, _)| is_media_type(kind)).map_or(text, |(_, data)| data);
    let symbols = data.bytes().take(SAMPLE_BYTES).fold(0u128, |seen, byte| seen | (1 << (byte & 127)));
    let is_random = data.len() >= OPAQUE_BYTES_MIN && symbols.count_ones() as usize >= OPAQUE_SYMBOLS_MIN;
    if is_random { is_encoded_data(data) } else { is_binary(data) }
}

fn is_nested(json: &str) -> bool {
    json.starts_with(['{', '['])
}

fn text(json: &str) -> Option<Cow<'_, str>> {
    let content = json.strip_prefix('"')?.strip_suffix('"')?;
    if content.contains('\\') {
        serde_json::from_str::<String>(json).ok().map(Cow::Owned)
    } else {
        Some(content.into())
    }
}

/// Reads at most this many members, repeated ones included, or elements that are objects or lists.
struct Children(usize);

impl<'j> Visitor<'j> for Children {
    type Value = Vec<(Option<String>, &'j str)>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or a list")
    }

    fn visit_map<A: MapAccess<'j>>(self, mut members: A) -> Result<Self::Value, A::Error> {
        let mut all = Vec::new();
        while let Some((name, value)) = members.next_entry::<String, &'j RawValue>()? {
            all.push((Some(name), value.get()));
            if all.len() > self.0 {
                return Err(A::Error::custom("too many members"));
            }
        }
        Ok(all)
    }

    fn visit_seq<A: SeqAccess<'j>>(self, mut elements: A) -> Result<Self::Value, A::Error> {
        let mut all = Vec::new();
        while let Some(value) = elements.next_element::<&'j RawValue>()? {
            all.extend(is_nested(value.get()).then_some((None, value.get())));
            if all.len() > self.0 {
                return Err(A::Error::custom("too many elements"));
            }
        }
        Ok(all)
    }
}
