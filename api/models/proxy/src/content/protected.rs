//! Finds the values that rules must not change. It follows only the APIs' own structure, so a name means nothing inside
//! tool arguments, schemas or metadata.

use std::borrow::Cow;

use only1mcp_content::json::valid_prefix;
use only1mcp_content::{is_binary, is_encoded_data};
use only1mcp_domain::model::Place;
use only1mcp_pipeline::{Protected, Protection};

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
const WHITE_SPACE: [char; 4] = [' ', '\t', '\n', '\r'];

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
        let children = children(value, self.values_left)?;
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

/// A value, and its name if it is a member.
type Child<'j> = (Option<Cow<'j, str>>, &'j str);

/// Returns an object's members, repeated ones included, or a list's elements that are objects or lists. `None` if there
/// are more than `max`, or `json` is neither.
fn children(json: &str, max: usize) -> Option<Vec<Child<'_>>> {
    let json = json.trim_matches(WHITE_SPACE);
    let members = json.strip_prefix('{').and_then(|rest| rest.strip_suffix('}'));
    let mut rest = members.or_else(|| json.strip_prefix('[')?.strip_suffix(']'))?;
    let (mut all, mut has_more) = (Vec::new(), !rest.trim_start_matches(WHITE_SPACE).is_empty());
    while has_more && all.len() <= max {
        let mut name = None;
        if members.is_some() {
            name = Some(text(take_value(&mut rest)?)?);
            rest = rest.strip_prefix(':')?;
        }
        let value = take_value(&mut rest)?;
        all.extend((name.is_some() || is_nested(value)).then_some((name, value)));
        has_more = !rest.is_empty();
        rest = if has_more { rest.strip_prefix(',')? } else { rest };
    }
    (all.len() <= max).then_some(all)
}

/// Takes a valid value, and the white space around it, from the start of `rest`.
fn take_value<'j>(rest: &mut &'j str) -> Option<&'j str> {
    let start = rest.trim_start_matches(WHITE_SPACE);
    let value = valid_prefix(start, &mut |_| ())?;
    *rest = start.get(value.len()..)?.trim_start_matches(WHITE_SPACE);
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_valid_objects_and_lists_have_children() {
        let found = children(" {\"\\u0061\" : 1 ,\"a\":[ {} ,2]}\n", 2).unwrap();
        assert_eq!(found, [(Some("a".into()), "1"), (Some("a".into()), "[ {} ,2]")]);
        assert_eq!(children("[ {} ,2]", 1).unwrap(), [(None, "{}")]);
        assert_eq!([children("[ ]", 0), children("{}", 0)], [Some(Vec::new()), Some(Vec::new())]);
        assert_eq!(children("[{},[]]", 1), None);
        let broken =
            ["", "1", "[", "[}", "[1,]", "[,]", "[1 2]", "[1] [2]", "{1:2}", "{\"a\"}", "{\"a\":1,}", "[01]"];
        for json in broken.into_iter().chain([r#"{"\ud800":1}"#, "[\"\n\"]", "[\u{c}]"]) {
            assert_eq!(children(json, 9), None, "{json}");
        }
    }
}
