//! The body that the provider gets.

use only1mcp_model_wire::Endpoint::{self, Chat, Embeddings, Messages, Responses};
use only1mcp_model_wire::{ModelRequest, Rewrite};

use crate::kit::request;

/// Returns the members after the model.
fn rewritten(endpoint: Endpoint, members: &str, rewrite: Rewrite<'_>) -> String {
    let body = request(endpoint, members).rewrite(&Rewrite { model: "m", ..rewrite }).concat();
    ModelRequest::parse(endpoint, body.clone().into()).unwrap();
    std::str::from_utf8(&body[12..body.len() - 1]).unwrap().trim_start_matches(',').to_owned()
}

#[test]
fn other_bytes_pass_unchanged_and_uncopied() {
    let body =
        " {\"new\" : [1.0E+400, \"\\u00e9\\/\\ud800\"],\n\"model\" : \"\\u0061\" , \"x\":{\"model\":1} }\n";
    let request = ModelRequest::parse(Chat, body.into()).unwrap();
    let pieces = request.rewrite(&Rewrite { model: "b\"", ..Rewrite::default() });
    assert_eq!(request.model, "a");
    assert_eq!(pieces.concat(), body.replace("\\u0061", "b\\\"").as_bytes());
    assert_eq!(pieces[0].as_ptr(), body.as_ptr());
}

/// Source: LiteLLM #27509, in which a request without a limit held a whole budget.
#[test]
fn the_output_limit_is_set_wherever_a_provider_reads_it() {
    for (endpoint, legacy_max_tokens, sent, expected) in [
        (Chat, false, "", r#""max_completion_tokens":50"#),
        (Chat, true, "", r#""max_tokens":50"#),
        (Chat, true, r#""max_tokens":null"#, r#""max_tokens":50"#),
        (Chat, false, r#""max_tokens":99"#, r#""max_tokens":50"#),
        (Chat, true, r#""max_completion_tokens":99"#, r#""max_completion_tokens":50,"max_tokens":50"#),
        (
            Chat,
            true,
            r#""max_tokens":99,"max_completion_tokens":99"#,
            r#""max_tokens":50,"max_completion_tokens":50"#,
        ),
        (Responses, true, "", r#""max_output_tokens":50"#),
        (Embeddings, true, "", ""),
    ] {
        let rewrite = Rewrite { output_limit: Some(50), legacy_max_tokens, ..Rewrite::default() };
        assert_eq!(rewritten(endpoint, sent, rewrite), expected);
    }
}

#[test]
fn the_thinking_budget_stays_below_a_lowered_limit() {
    let members =
        |limit: u64, budget: u64| format!(r#""max_tokens":{limit},"thinking":{{"budget_tokens":{budget}}}"#);
    for (sent, limit, budget) in [(9_000, 4_001, 4_000), (9_000, 4_000, 3_999), (2_000, 2_000, 4_000)] {
        let rewrite = Rewrite { output_limit: Some(limit), ..Rewrite::default() };
        assert_eq!(rewritten(Messages, &members(sent, 4_000), rewrite), members(limit, budget));
    }
}

#[test]
fn a_chat_stream_always_asks_for_usage() {
    let members = |options: &str| format!(r#""stream":true,"stream_options":{options}"#);
    let sent = |members: &str| rewritten(Chat, members, Rewrite::default());
    let expected = members(r#"{"include_usage":true}"#);
    assert_eq!(sent(r#""stream":true"#), expected);
    for options in ["null", "{}", r#"{"include_usage":false}"#, r#"{"include_usage":true}"#] {
        assert_eq!(sent(&members(options)), expected);
    }
    assert_eq!(sent(&members(r#"{"x":1}"#)), members(r#"{"x":1,"include_usage":true}"#));
}

#[test]
fn search_limits_and_stored_ids_are_written() {
    let search = r#""tools":[{"type":"web_search"}]"#;
    let rewrite = Rewrite { tool_call_limit: Some(5), ..Rewrite::default() };
    assert_eq!(rewritten(Messages, search, rewrite), r#""tools":[{"type":"web_search","max_uses":5}]"#);
    assert_eq!(rewritten(Responses, search, rewrite), format!("{search},\"max_tool_calls\":5"));
    let two = r#""tools":[{"type":"web_search","max_uses":2},{"type":"web_fetch","max_uses":9}]"#;
    assert_eq!(rewritten(Messages, two, rewrite), two.replace('9', "5"));
    let rewrite = Rewrite { previous_response_id: Some("b"), ..rewrite };
    assert_eq!(
        rewritten(Responses, r#""previous_response_id":"a""#, rewrite),
        r#""previous_response_id":"b""#
    );
}

#[test]
fn extended_a_body_of_32_mb_is_rewritten() {
    let members = format!("\"input\":\"{}\"", "a line of text\\n".repeat(2_000_000));
    let pieces = request(Responses, &members).rewrite(&Rewrite { model: "id", ..Rewrite::default() });
    assert_eq!(pieces.iter().map(|piece| piece.len()).collect::<Vec<_>>(), [9, 4, members.len() + 2]);
}

#[test]
fn vertex_gets_a_version_in_place_of_the_model() {
    use only1mcp_model_wire::{Endpoint, ModelRequest};
    for (endpoint, sent, expected) in [
        (
            Endpoint::Messages,
            r#"{"a":1, "model" : "x"}"#,
            r#"{"a":1, "anthropic_version":"vertex-2023-10-16"}"#,
        ),
        (Endpoint::Messages, r#"{"model":"x", "anthropic_version":"v"}"#, r#"{"anthropic_version":"v"}"#),
        (Endpoint::Messages, r#"{"anthropic_version":"v","model":"x"}"#, r#"{"anthropic_version":"v"}"#),
        (
            Endpoint::CountTokens,
            r#"{"model":"x"}"#,
            r#"{"model":"m","anthropic_version":"vertex-2023-10-16"}"#,
        ),
        (Endpoint::Responses, r#"{"model":"x"}"#, r#"{"model":"m"}"#),
    ] {
        let rewrite = Rewrite { model: "m", vertex_version: Some("vertex-2023-10-16"), ..Rewrite::default() };
        let body = ModelRequest::parse(endpoint, sent.into()).unwrap().rewrite(&rewrite).concat();
        assert_eq!(String::from_utf8(body).unwrap(), expected);
    }
}
