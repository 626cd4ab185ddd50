//! When the count of one request bounds the next.

use only1mcp_model_wire::Endpoint::{Messages, Responses};
use only1mcp_model_wire::{Endpoint, ModelRequest};

use crate::kit::request;

const CONTEXT: u64 = 200_000;

fn long() -> String {
    "word ".repeat(4_000)
}

/// Returns `next`, with the count 1,000 for `first` if that is one of its prefixes.
fn continued(endpoint: Endpoint, first: &str, next: &str) -> Option<ModelRequest> {
    let (whole, mut next) = (*request(endpoint, first).prefixes().first()?, request(endpoint, next));
    let prefix = next.prefixes().into_iter().find(|prefix| prefix.digest == whole.digest)?;
    next.set_counted(prefix, 1_000);
    Some(next)
}

#[test]
fn only_what_follows_a_counted_prefix_is_bounded_by_its_bytes() {
    let (first, more) = (format!(r#"{{"role":"user","content":"{}"}}"#, long()), r#",{"content":"more"}"#);
    let next = continued(Responses, &format!(r#""input":[{first}]"#), &format!(r#""input":[{first}{more}]"#));
    assert_eq!(next.unwrap().input_tokens_max(CONTEXT), 1_000 + more.len() as u64 + 256);
}

#[test]
fn cache_markers_and_output_settings_do_not_change_a_prefix() {
    let (text, marker) = (long(), r#","cache_control":{"type":"ephemeral"}"#);
    let first = format!(
        r#""max_tokens":1,"system":[{{"text":"s"{marker}}}],"messages":[{{"content":[{{"type":"text","text":"{text}"{marker}}}]}}]"#
    );
    let next =
        format!(r#""max_tokens":2,"system":[{{"text":"s"}}],"messages":[{{"content":"{text}"}},{{}}]"#);
    assert!(continued(Messages, &first, &next).is_some());
}

#[test]
fn any_other_change_of_the_beginning_voids_the_count() {
    let messages = format!(r#""messages":[{{"content":"{}"}}]"#, long());
    assert!(continued(Messages, &messages, &messages).is_some());
    for next in [
        format!(r#""system":"s",{messages}"#),
        format!(r#"{messages},"tools":[{{"name":"t"}}]"#),
        format!(r#"{messages},"unknown":"text""#),
        messages.replacen("word", "ward", 1),
        messages.replace(r#""}]"#, r#"","name":"n"}]"#),
    ] {
        assert!(continued(Messages, &messages, &next).is_none(), "{next:.60}");
    }
}

#[test]
fn input_that_can_change_at_the_provider_is_never_counted() {
    let with = |block: &str| format!(r#""messages":[{{"content":[{{"text":"{}"}},{block}]}}]"#, long());
    let inline = with(r#"{"type":"document","source":{"type":"base64","data":"A"}}"#);
    assert_eq!(continued(Messages, &inline, &inline).unwrap().input_tokens_max(CONTEXT), 1_256);
    let remote = with(r#"{"type":"document","source":{"type":"url","url":"https://example.com/a.pdf"}}"#);
    assert!(request(Messages, &remote).prefixes().is_empty());
    let stored = format!(r#""previous_response_id":"r","input":[{{"content":"{}"}}]"#, long());
    assert!(request(Responses, &stored).prefixes().is_empty());
}

#[test]
fn unknown_fields_are_named_within_bounds() {
    let fields = |count: usize| {
        let members: Vec<String> = (0..count).map(|number| format!(r#""f{number}":1"#)).collect();
        request(Responses, &members.join(",")).unknown_fields
    };
    assert_eq!((fields(16).pop().unwrap(), fields(16).len()), ("f15".to_owned(), 16));
    assert_eq!((fields(99).pop().unwrap(), fields(99).len()), ("[other]".to_owned(), 17));
    assert_eq!(request(Responses, r#""seed":1,"ann@example.com":1"#).unknown_fields, ["[other]"]);
}
