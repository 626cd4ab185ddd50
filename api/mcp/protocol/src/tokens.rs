//! Estimates the tokens of the part of a result that a model reads.

use std::sync::LazyLock;

use memchr::memmem::{self, Finder};
use only1mcp_pipeline::estimate_tokens;

use crate::json::RawObject;

/// Models do not read images and other binary content as base64. This is about what they take for a large image.
const BINARY_TOKENS_MAX: u64 = 1_600;
const BINARY_BYTES_PER_TOKEN: u64 = 16;
/// Shorter content is not searched for binary values or repetition.
const SEARCHED_BYTES_MIN: usize = 128;
const PHRASES: usize = 4;
const PHRASE_BYTES_MAX: usize = 64;
const BASE64_SAMPLES: usize = 256;
/// Members for the client itself. They do not count while they are short, so polling a task uses no tokens.
const STATUS_MEMBERS: [&str; 12] = [
    "isError",
    "resultType",
    "cacheScope",
    "taskId",
    "status",
    "statusMessage",
    "createdAt",
    "lastUpdatedAt",
    "ttl",
    "ttlMs",
    "pollInterval",
    "pollIntervalMs",
];
const STATUS_BYTES_MAX: usize = 1_024;

/// Quotes within a text are escaped, so these are found only where they are members.
static BINARY_MEMBERS: LazyLock<[Finder<'static>; 2]> =
    LazyLock::new(|| [Finder::new("\"data\""), Finder::new("\"blob\"")]);

/// Returns the tokens of a tool's, resource's or prompt's result. Unknown members count as text.
pub fn result_tokens(result: &RawObject) -> u64 {
    members_tokens(result, None)
}

/// Returns the tokens of a response about a task, which is the tool's result or has it as a member.
pub fn task_tokens(result: &RawObject) -> u64 {
    members_tokens(result, result.object("result").as_ref())
}

fn members_tokens(result: &RawObject, inner: Option<&RawObject>) -> u64 {
    let blocks = |name: &str, json: &str| {
        let members: &[Finder<'_>] =
            if result.outline(name).may_have_binary { &*BINARY_MEMBERS } else { &[] };
        content_tokens(without_frame(json), members)
    };
    let content = result.source("content").unwrap_or_default();
    let of_content = blocks("content", content);
    let tokens = result.sources().map(|(name, json)| match (name, inner) {
        ("_meta", _) => 0,
        ("content", _) => of_content,
        ("contents" | "messages", _) => blocks(name, json),
        ("result", Some(inner)) => result_tokens(inner),
        ("structuredContent" | "toolResult", _) => {
            if content.len().min(json.len()) < SEARCHED_BYTES_MIN {
                estimate_tokens(json).saturating_sub(of_content)
            } else if repeats(json, content) {
                blocks(name, json).saturating_sub(of_content)
            } else {
                estimate_tokens(json)
            }
        }
        _ if json.len() <= STATUS_BYTES_MAX && STATUS_MEMBERS.contains(&name) => 0,
        _ => estimate_tokens(name) + estimate_tokens(json),
    });
    tokens.sum()
}

/// Whether half of the sampled phrases of `structured` occur in `content`, which may quote, indent and order them differently.
fn repeats(structured: &str, content: &str) -> bool {
    let occurs = |phrase: &[u8]| memmem::find(content.as_bytes(), phrase).is_some();
    let found = structured.as_bytes().chunks(structured.len() / PHRASES + 1).filter(|part| {
        let window = part.get(..PHRASE_BYTES_MAX).unwrap_or(*part);
        let phrases = window.split(u8::is_ascii_punctuation).map(<[u8]>::trim_ascii);
        let phrase = phrases.max_by_key(|phrase| phrase.len()).unwrap_or_default();
        // JSON within a text often escapes what is not ASCII.
        occurs(phrase) || (!phrase.is_ascii() && occurs(br"\\u".as_slice()))
    });
    found.take(PHRASES / 2).count() == PHRASES / 2
}

/// Removes the usual JSON around a text, which would dominate a short result.
fn without_frame(content: &str) -> &str {
    let starts = [r#"[{"type":"text","text":""#, r#"[{"type": "text", "text": ""#];
    starts.into_iter().find_map(|start| content.strip_prefix(start)?.strip_suffix("\"}]")).unwrap_or(content)
}

fn content_tokens(json: &str, members: &[Finder<'_>]) -> u64 {
    let Some((member, others)) = members.split_first().filter(|_| json.len() >= SEARCHED_BYTES_MIN) else {
        return estimate_tokens(json);
    };
    let (mut rest, mut tokens) = (json, 0);
    while let Some(at) = member.find(rest.as_bytes())
        && let Some((before, after)) = rest.split_at_checked(at + member.needle().len())
    {
        let (binary, after) = base64_value(after).unwrap_or(("", after));
        tokens += content_tokens(before, others);
        tokens += (binary.len() as u64 / BINARY_BYTES_PER_TOKEN).min(BINARY_TOKENS_MAX);
        rest = after;
    }
    tokens + content_tokens(rest, others)
}

/// Splits what follows a member's name into its string and the rest, if the string looks like base64.
fn base64_value(json: &str) -> Option<(&str, &str)> {
    let value = json.trim_start().strip_prefix(':')?.trim_start().strip_prefix('"')?;
    let (value, rest) = value.split_at_checked(memchr::memchr2(b'"', b' ', value.as_bytes())?)?;
    let encoded =
        value.strip_prefix("data:").and_then(|url| url.split_once(',')).map_or(value, |(_, data)| data);
    let mut samples = encoded.bytes().step_by(encoded.len() / BASE64_SAMPLES + 1);
    let is_base64 = samples.all(|byte| byte.is_ascii_alphanumeric() || br"+/=-_\".contains(&byte));
    (is_base64 && rest.starts_with('"')).then_some((value, rest))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn tokens(result: Value) -> u64 {
        result_tokens(&RawObject::parse(result.to_string()).unwrap())
    }

    #[test]
    fn binary_content_is_not_counted_as_text() {
        let data = "iVBORw0KGgo9".repeat(100_000);
        let image = json!({"type": "image", "data": data, "mimeType": "image/png"});
        for result in [
            json!({"content": [image]}),
            json!({"content": [image], "structuredContent": {"content": [image]}}),
            json!({"messages": [{"role": "user", "content": image}]}),
            json!({"contents": [{"uri": "file:///a", "blob": data}]}),
        ] {
            assert!((1_600..1_640).contains(&tokens(result)));
        }
        assert!((3_200..3_260).contains(&tokens(json!({"content": [image, image]}))));
        assert!(tokens(json!({"content": [{"type": "text", "text": image.to_string()}]})) > 400_000);
    }

    #[test]
    fn text_counts_wherever_it_is() {
        for text in ["some plain words here ", "some,plain,words,here,", "一些普通的文字"] {
            let text = text.repeat(2_000);
            let image = json!({"type": "image", "data": "iVBORw0KGgo9".repeat(10_000)});
            for result in [
                json!({"content": [], "toolResult": text}),
                json!({"content": [], "contents": [{"text": text}]}),
                json!({"messages": [], "description": text}),
                json!({"content": [], "status": text}),
                json!({"content": [], text.clone(): 1}),
                json!({"content": [{"type": "image", "data": text}]}),
                json!({"contents": [{"blob": text}]}),
                json!({"content": [image], "structuredContent": {"text": text}}),
            ] {
                assert!(tokens(result) > estimate_tokens(&text) * 8 / 10);
            }
        }
    }

    #[test]
    fn task_counts_its_result_and_not_its_status() {
        let task = |result: Value| task_tokens(&RawObject::parse(result.to_string()).unwrap());
        let content = json!([{"type": "text", "text": "some plain words here"}]);
        let once = tokens(json!({"content": content}));
        assert_eq!(task(json!({"taskId": "t", "status": "working", "ttl": 9})), 0);
        assert_eq!(task(json!({"taskId": "t", "result": {"content": content}})), once);
        assert_eq!(task(json!({"content": content, "result": {}})), once);
    }

    #[test]
    fn structured_content_counts_once_and_metadata_never() {
        let rows = json!({"data": vec![json!({"city": "Lisbon", "orders": 1_204}); 20]});
        let content = json!([{"type": "text", "text": rows.to_string()}]);
        let once = tokens(json!({"content": content}));
        assert!(
            tokens(json!({"content": content, "structuredContent": rows, "_meta": rows})).abs_diff(once) < 5
        );
        let other = json!({"notes": "some plain words here ".repeat(20)});
        let both = tokens(json!({"content": content, "structuredContent": other}));
        assert_eq!(both, once + estimate_tokens(&other.to_string()));
        assert!(once > 150 && tokens(json!({"content": [], "structuredContent": rows})).abs_diff(once) < 15);
    }
}
