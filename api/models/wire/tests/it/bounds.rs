//! The bounds from which a hold is computed.

use only1mcp_model_wire::Endpoint::{Chat, Embeddings, Messages, Responses};
use only1mcp_model_wire::{CacheWrite, Searches};

use crate::kit::{message, request};

const CONTEXT: u64 = 200_000;

#[test]
fn text_is_bounded_by_its_bytes_and_the_context() {
    let members = format!("\"input\":\"{}\"", "a".repeat(976));
    let text = request(Responses, &members);
    assert_eq!([CONTEXT, 500].map(|context| text.input_tokens_max(context)), [1_256, 500]);
    assert_eq!(text.input_tokens_estimate(), 250);
    assert_eq!(request(Embeddings, &members).input_tokens_max(500), 1_256);
}

#[test]
fn an_image_counts_the_same_at_any_size() {
    for data in ["A".to_owned(), "A".repeat(300_000)] {
        let image =
            request(Messages, &message(&format!(r#"{{"type":"image","source":{{"data":"{data}"}}}}"#)));
        assert_eq!(
            (image.input_tokens_max(CONTEXT), image.input_tokens_estimate()),
            (81 + 256 + 8_192, 1_521)
        );
    }
}

#[test]
fn text_cannot_be_hidden_as_media() {
    let text = "a".repeat(100_000);
    for blocks in [
        format!(r#"{{"type":"document","source":{{"type":"text","data":"{text}"}}}}"#),
        format!(r#"{{"type":"text","text":"data:image/png;base64,{text}"}}"#),
        format!(r#"{{"type":"image","source":{{"type":"image","source":"{text}"}}}},"{text}""#),
    ] {
        assert!((100_000..120_000).contains(&request(Messages, &message(&blocks)).input_tokens_max(CONTEXT)));
    }
}

#[test]
fn input_that_the_provider_adds_is_bounded_by_the_context() {
    for (endpoint, members) in [
        (Responses, r#""previous_response_id":"r""#),
        (Responses, r#""tools":[{"type":"mcp"}]"#),
        (Chat, r#""web_search_options":{}"#),
        (Responses, r#""input":[{"content":[{"type":"input_file","file_url":"u"}]}]"#),
        (Responses, r#""input":[{"type":"compaction","encrypted_content":"A"}]"#),
        (Messages, &message(r#"{"type":"document","source":{"type":"base64","data":"A"}}"#)),
    ] {
        assert_eq!(request(endpoint, members).input_tokens_max(CONTEXT), CONTEXT, "{members}");
    }
    let clearing = r#""context_management":{"edits":[{"type":"clear_thinking_20251015"}]}"#;
    assert!(!request(Messages, clearing).provider_adds_input());
}

#[test]
fn the_longest_cache_lifetime_counts() {
    for (endpoint, members, expected) in [
        (Messages, "", CacheWrite::None),
        (Embeddings, "", CacheWrite::None),
        (Chat, "", CacheWrite::Short),
        (Messages, r#""cache_control":{"type":"ephemeral"}"#, CacheWrite::Short),
        (Messages, r#""system":[{"cache_control":{"ttl":"1h"}},{"cache_control":{}}]"#, CacheWrite::Long),
        (Messages, r#""tools":[{"name":"t","cache_control":{"ttl":"1h"}}]"#, CacheWrite::Long),
    ] {
        assert_eq!(request(endpoint, members).cache_write, expected, "{members}");
    }
}

#[test]
fn searches_are_bounded_by_each_apis_own_field() {
    let both = r#""tools":[{"type":"web_search","max_uses":8}],"max_tool_calls":3"#;
    for (endpoint, members, expected) in [
        (Messages, both, Searches::AtMost(8)),
        (Responses, both, Searches::AtMost(3)),
        (Chat, r#""web_search_options":{}"#, Searches::AtMost(1)),
        (Messages, r#""tools":[{"type":"web_search_20250305"}]"#, Searches::Unlimited),
        (Responses, r#""max_tool_calls":3"#, Searches::None),
    ] {
        assert_eq!(request(endpoint, members).searches, expected, "{members}");
    }
}

#[test]
fn only_a_setting_turns_compaction_on() {
    assert!(request(Messages, r#""context_management":{"edits":[{"type":"compact_20260112"}]}"#).compacts());
    assert!(request(Responses, r#""context_management":[{"type":"compaction","content":"a"}]"#).compacts());
    assert!(!request(Messages, &message(r#"{"type":"compaction","content":"a"}"#)).compacts());
}

#[test]
fn each_tool_loop_has_a_limit_or_a_fixed_length() {
    for (endpoint, kind, expected) in [
        (Responses, "web_search", (1, 0, Some(128_000))),
        (Responses, "code_interpreter", (1, 0, None)),
        (Messages, "web_search_20250305", (1, 1, Some(128_000))),
        (Messages, "web_search_20260209", (1, 10, Some(128_000))),
        (Messages, "web_fetch_20250910", (1, 1, None)),
        (Messages, "code_execution_20250825", (0, 10, None)),
        (Chat, "web_search", (0, 0, None)),
        (Chat, "other", (0, 10, None)),
    ] {
        let tools = request(endpoint, &format!(r#""tools":[{{"type":"{kind}"}}]"#)).tool_calls.unwrap();
        assert_eq!((tools.limits, tools.extra_iterations, tools.result_tokens_max), expected, "{kind}");
    }
}
