//! Estimates the tokens of the part of a result that a model reads.

use std::sync::LazyLock;

use memchr::memmem::Finder;
use only1mcp_pipeline::estimate_tokens;

use crate::json::RawObject;

/// Models do not read images and other binary content as base64. This is about what they take for a large image.
const BINARY_TOKENS_MAX: u64 = 1_600;
const BINARY_BYTES_PER_TOKEN: u64 = 16;
/// Shorter content is not searched for binary values.
const SEARCHED_BYTES_MIN: usize = 128;

/// Quotes within a text are escaped, so these are found only where they are members.
static BINARY_MEMBERS: LazyLock<[Finder<'static>; 2]> =
    LazyLock::new(|| [Finder::new("\"data\""), Finder::new("\"blob\"")]);

/// Returns the tokens of a tool's, resource's or prompt's result. A client passes on either the content or the structured
/// content, which usually repeat each other, so the longer one counts.
pub(crate) fn result_tokens(result: &RawObject) -> u64 {
    let content = ["content", "contents", "messages"].into_iter().find_map(|name| result.source(name));
    let (content, structured) =
        (content.unwrap_or_default(), result.source("structuredContent").unwrap_or_default());
    if structured.len() > content.len() {
        estimate_tokens(structured)
    } else {
        content_tokens(without_frame(content), &*BINARY_MEMBERS)
    }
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
        let (binary, after) = string_value(after).unwrap_or(("", after));
        tokens += content_tokens(before, others);
        tokens += (binary.len() as u64 / BINARY_BYTES_PER_TOKEN).min(BINARY_TOKENS_MAX);
        rest = after;
    }
    tokens + content_tokens(rest, others)
}

/// Splits what follows a member's name into its string and the rest.
fn string_value(json: &str) -> Option<(&str, &str)> {
    let value = json.trim_start().strip_prefix(':')?.trim_start().strip_prefix('"')?;
    value.split_at_checked(memchr::memchr(b'"', value.as_bytes())?)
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
            json!({"messages": [{"role": "user", "content": image}]}),
            json!({"contents": [{"uri": "file:///a", "blob": data}]}),
        ] {
            assert!((1_600..1_640).contains(&tokens(result)));
        }
        assert!((3_200..3_260).contains(&tokens(json!({"content": [image, image]}))));
        assert!(tokens(json!({"content": [{"type": "text", "text": image.to_string()}]})) > 400_000);
    }

    #[test]
    fn structured_content_counts_once_and_metadata_never() {
        let rows = json!({"data": vec![json!({"city": "Lisbon", "orders": 1_204}); 20]});
        let content = json!([{"type": "text", "text": rows.to_string()}]);
        let once = tokens(json!({"content": content}));
        assert_eq!(tokens(json!({"content": content, "structuredContent": rows, "_meta": rows})), once);
        assert!(once > 150 && tokens(json!({"content": [], "structuredContent": rows})).abs_diff(once) < 15);
    }
}
