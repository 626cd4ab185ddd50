//! What is read from a request, and which requests are refused.

use only1mcp_model_wire::Endpoint::{self, Chat, CountTokens, Embeddings, Messages, Responses};
use only1mcp_model_wire::ModelRequest;
use proptest::prelude::*;

use crate::kit::{message, parse, request};

fn assert_refused(code: &str, cases: &[(Endpoint, &str)]) {
    for (endpoint, members) in cases {
        assert_eq!(parse(*endpoint, members).expect_err(members).code(), code, "{members}");
    }
}

#[test]
fn only_exact_paths_are_endpoints() {
    assert_eq!(Endpoint::from_path("/messages/count_tokens"), Some(CountTokens));
    assert_eq!(["messages", "/messages/", "/messages/batches"].map(Endpoint::from_path), [None; 3]);
}

#[test]
fn settings_are_read() {
    let chat = request(Chat, r#""stream":true,"n":3,"max_completion_tokens":70,"service_tier":"fast""#);
    assert_eq!((chat.stream, chat.wants_usage, chat.choices, chat.output_limit), (true, false, 3, Some(70)));
    assert_eq!(chat.tier.service_tier.unwrap(), "priority");
    let messages =
        request(Messages, r#""thinking":{"budget_tokens":2000},"speed":"fast","inference_geo":"us""#);
    assert_eq!((messages.thinking_budget, messages.output_limit_min()), (Some(2_000), 1_025));
    assert_eq!([messages.tier.speed.unwrap(), messages.tier.inference_geo.unwrap()], ["fast", "us"]);
    assert_eq!(request(Messages, r#""max_tokens":0"#).output_limit, Some(0));
    let responses = request(Responses, r#""input":[{"type":"reasoning","id":"r","encrypted_content":"x"}]"#);
    assert_eq!(responses.output_limit_min(), 16);
}

#[test]
fn ambiguous_requests_are_refused() {
    assert_refused(
        "model_request_ambiguous",
        &[
            (Chat, r#""model":"other""#),
            (Chat, r#""Model":"other""#),
            (Chat, r#""mod\u0065l":"other""#),
            (Chat, r#""model\u0000x":"other""#),
            (Chat, "\"max_to\u{212a}en\u{17f}\":9"),
            (Chat, r#""maxTokens":9"#),
            (Chat, r#""max_tokens":null,"max_tokens":9"#),
            (Chat, r#""max_tokens":1,"max_completion_tokens":9"#),
            (Chat, r#""stream":true,"stream_options":{"include_usage":true,"include_usage":false}"#),
            (Chat, r#""n_predict":-1"#),
            (Chat, r#""best_of":9"#),
            (Chat, r#""models":["other"]"#),
            (Responses, r#""max_tokens":9"#),
            (Responses, r#""n":2"#),
            (Responses, r#""tools":[{"type":"function","type":"mcp"}]"#),
            (Messages, r#""fallbacks":"default""#),
            (Messages, r#""tools":[{"type":"web_search_1"},{"type":"web_search_2"}]"#),
            (Messages, &message(r#"{"source":{"file_\u0069d":"f"}}"#)),
        ],
    );
}

#[test]
fn invalid_requests_are_refused() {
    for number in ["-0", "-1", "1.0", "1e3", "01", "+1", "\"1\"", "true", "NaN", "18446744073709551617"] {
        assert_refused("model_request_invalid", &[(Messages, &format!("\"max_tokens\":{number}"))]);
    }
    assert_refused(
        "model_request_invalid",
        &[
            (Chat, r#""max_tokens":0"#),
            (Responses, r#""max_output_tokens":0"#),
            (Chat, r#""stream":"true""#),
            (Chat, r#""service_tier":"Priority""#),
            (Chat, r#""tools":["web_search"]"#),
            (Chat, r#""\ud800":1"#),
            (Embeddings, r#""stream":true"#),
        ],
    );
    let bodies: [&[u8]; 6] =
        [b"", b"[]", b"{}", br#"{"model":1}"#, br#"{"model":"m"}{}"#, b"{\"model\":\"m\",\"x\":\"\xff\"}"];
    for body in bodies {
        assert_eq!(ModelRequest::parse(Chat, body.into()).unwrap_err().code(), "model_request_invalid");
    }
}

#[test]
fn unmetered_modes_and_stored_objects_are_refused() {
    assert_refused(
        "model_mode_unsupported",
        &[
            (Chat, r#""modalities":["text","audio"]"#),
            (Chat, r#""previous_response_id":"r""#),
            (Chat, &message(r#"{"type":"input_audio"}"#)),
            (Chat, &message(r#"{"type":"file","file":{"file_id":"f"}}"#)),
            (Responses, r#""background":true"#),
            (Responses, r#""conversation":"c""#),
            (Responses, r#""prompt":{"id":"p"}"#),
            (Responses, r#""prompt_cache_options":{"ttl":"12h"}"#),
            (Responses, r#""input":[{"type":"item_referenc\u0065","id":"i"}]"#),
            (Responses, r#""input":[{"id":"i"}]"#),
            (Responses, r#""input":[{"type":"reasoning","id":"i","summary":[]}]"#),
            (Responses, r#""input":[{"type":"function_call_output","output":[{"file_id":"f"}]}]"#),
            (Responses, r#""tools":[{"type":"file_search"}]"#),
            (Responses, r#""tools":[{"type":"image_generation"}]"#),
            (Responses, r#""tools":[{"type":"code_interpreter","container":"c"}]"#),
            (Responses, r#""tools":[{"type":"code_interpreter","container":{"file_ids":["f"]}}]"#),
            (Responses, r#""tools":[{"type":"shell","environment":{"container_id":"c"}}]"#),
            (Messages, r#""thread":{"type":"continue"}"#),
            (Messages, r#""tools":[{"type":"advisor_20260301"}]"#),
            (CountTokens, &message(r#"{"type":"tool_result","content":[{"source":{"file_id":"f"}}]}"#)),
        ],
    );
}

#[test]
fn defaults_and_the_callers_own_data_pass() {
    for members in [
        r#""background":false,"conversation":null,"modalities":["text"],"tools":null,"n":1,"best_of":null"#,
        r#""new":1,"new":2,"metadata":{"model":"x","file_id":"f"}"#,
        r#""tools":[{"name":"t","input_schema":{"properties":{"file_id":{"type":"mcp"}}}}]"#,
        r#""input":[{"type":"message","id":"i","role":"assistant","content":[]}]"#,
        &message(r#"{"type":"tool_use","id":"t","input":{"file_id":"f","Type":"audio"}}"#),
    ] {
        for endpoint in Endpoint::ALL {
            assert!(!request(endpoint, members).provider_adds_input(), "{members}");
        }
    }
}

#[test]
fn tools_that_the_provider_runs_are_found() {
    for (endpoint, members, expected) in [
        (Chat, r#""web_search_options":{},"tools":[{"type":"function"}]"#, "web_search"),
        (Chat, r#""tools":[{"googleSearch":{}},{"type":"Vendor:new"}]"#, "unknown vendor_new"),
        (Messages, r#""tools":[{"name":"web_search"},{"type":"bash_20250124"}],"mcp_servers":[ ]"#, ""),
        (Messages, r#""tools":[{"type":"web_fetch_20250910"},{"type":"mcp_toolset"}]"#, "mcp web_fetch"),
        (Messages, r#""mcp_servers":[{}]"#, "mcp"),
        (Messages, &message(r#"{"tool":{"type":"tool_definition","definition":{"type":"x_1"}}}"#), "x"),
        (Responses, r#""tools":[{"type":"web_search_preview_2025_03_11"}]"#, "web_search"),
        (Responses, r#""tools":[{"type":"shell"},{"type":"tool_search","execution":"client"}]"#, ""),
        (Responses, r#""tools":[{"type":"shell","environment":{"type":"container_auto"}}]"#, "shell"),
        (Responses, r#""tools":[{"type":"namespace","tools":[{"type":"m\u0063p"}]}]"#, "mcp"),
        (Responses, r#""input":[{"type":"additional_tools","tools":[{"type":"mcp"}]}]"#, "mcp"),
        (Responses, r#""input":[{"type":"configuration_update","tools":{"add":[{"type":"mcp"}]}}]"#, "mcp"),
    ] {
        assert_eq!(request(endpoint, members).provider_tools.join(" "), expected, "{members}");
    }
}

#[test]
fn limits_hold_on_both_sides() {
    let check = |max: usize, endpoint, members: fn(usize) -> String| {
        assert_eq!(
            [max, max + 1].map(|n| parse(endpoint, &members(n)).is_ok()),
            [true, false],
            "{}",
            members(1)
        );
    };
    check(128, Chat, |n| format!("\"n\":{n}"));
    check(2_147_483_647, Chat, |n| format!("\"max_tokens\":{n}"));
    check(32, Chat, |n| format!("\"speed\":\"{}\"", "a".repeat(n)));
    check(2_048, Responses, |n| format!("\"previous_response_id\":\"{}\"", "a".repeat(n)));
    check(127, Chat, |n| format!("\"messages\":{}1{}", "{\"content\":".repeat(n), "}".repeat(n)));
    check(128, Chat, |n| message(&format!(r#"{{"type":"{}"}}"#, "a".repeat(n))));
    check(48, Chat, |n| format!(r#""tools":[{{"type":"{}"}}]"#, "a".repeat(n)));
    check(16, Chat, |n| {
        let tools: Vec<_> = (0..n).map(|n| format!(r#"{{"type":"t{n}"}}"#)).collect();
        format!("\"tools\":[{}]", tools.join(","))
    });
    let accepts = |n| ModelRequest::parse(Chat, format!(r#"{{"model":"{}"}}"#, "a".repeat(n)).into()).is_ok();
    assert_eq!([0, 1, 256, 257].map(accepts), [false, true, true, false]);
}

fn assert_agrees_with_serde(value: &[u8]) {
    let body = [br#"{"model":"m","x":["#, value, b"]}"].concat();
    let is_json = serde_json::from_slice::<&serde_json::value::RawValue>(&body).is_ok();
    assert_eq!(ModelRequest::parse(Chat, body.into()).is_ok(), is_json, "{}", value.escape_ascii());
}

#[test]
fn every_change_of_one_byte_is_judged_as_serde_does() {
    let sample = r#"{"a":[-0.5e+1,10,true,null]},"12345678é\n\u00e9""#.as_bytes();
    for at in 0..sample.len() {
        for byte in (0..0x82).chain([0xa2, 0xdc, 0xff]) {
            assert_agrees_with_serde(&[&sample[..at], &[byte], &sample[at + 1..]].concat());
        }
    }
}

proptest! {
    #[test]
    fn random_syntax_is_judged_as_serde_does(value in r#"([\[\]{}:,"\\ 01e.-]|"a"|false){0,7}"#) {
        assert_agrees_with_serde(value.as_bytes());
    }
}

#[test]
fn tool_choice_enables_provider_tools() {
    for (endpoint, choice, expected) in [
        (Responses, r#"{"type":"web_search_preview"}"#, "web_search"),
        (Responses, r#"{"type":"allowed_tools","tools":[{"type":"function"},{"type":"mcp"}]}"#, "mcp"),
        (Chat, r#"{"type":"allowed_tools","allowed_tools":{"tools":[{"type":"new"}]}}"#, "new"),
        (Responses, r#"{"type":"apply_patch"}"#, ""),
        (Chat, r#"{"type":"function","function":{"name":"web_search"}}"#, ""),
        (Chat, r#""required""#, ""),
        (Chat, "null", ""),
        (Messages, r#"{"type":"tool","name":"f"}"#, ""),
        (Messages, r#"{"type":"any"}"#, ""),
    ] {
        let found = request(endpoint, &format!(r#""tool_choice":{choice}"#));
        assert_eq!(found.provider_tools.join(" "), expected, "{choice}");
    }
    for choice in [r#"{"type":"image_generation"}"#, r#"{"type":"auto","Type":"mcp"}"#, r#"[{"type":"mcp"}]"#]
    {
        assert!(parse(Responses, &format!(r#""tool_choice":{choice}"#)).is_err(), "{choice}");
    }
}
