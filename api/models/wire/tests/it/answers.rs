//! Response ids, errors and model lists.

use only1mcp_model_wire::{
    ApiError, Dialect, Endpoint, ErrorKind, EventKind, ListedModel, Recovery, SseEvent, UsageReader,
    error_message, model_list, parse_model_list, replace_ids_in_body, replace_ids_in_event,
};

use crate::kit::{parse, request};

const EXHAUSTED: ApiError<'_> = ApiError { kind: ErrorKind::Budget, code: "c", message: "m", recovery: None };

#[test]
fn only_response_ids_are_replaced() {
    let response = r#"{"previous_response_id":"r0", "output":[{"id":"m","text":"r1"}],"id":"r1"}"#;
    let expected = r#"{"previous_response_id":"R0", "output":[{"id":"m","text":"r1"}],"id":"R1"}"#;
    assert_eq!(replace_ids_in_body(response.into(), &mut str::to_uppercase), expected);
    let event =
        |key: &str, value: &str| SseEvent::new(Some("e"), format!("{{\"{key}\":{value}}}").as_bytes());
    for (key, old, new) in [
        ("response", response, expected),
        ("response_id", "\"r\"", "\"R\""),
        ("delta", "\"response\"", "\"response\""),
    ] {
        assert_eq!(replace_ids_in_event(event(key, old), &mut str::to_uppercase), event(key, new), "{key}");
    }
}

#[test]
fn an_exhausted_budget_has_the_form_that_clients_display() {
    let openai = r#"{"error":{"message":"m","type":"insufficient_quota","param":null,"code":"c"}}"#;
    let anthropic = r#"{"type":"error","error":{"type":"billing_error","message":"m","code":"c"}}"#;
    assert_eq!(
        [Dialect::OpenAi, Dialect::Anthropic].map(|dialect| EXHAUSTED.body(dialect)),
        [openai, anthropic]
    );
    let handling = [ErrorKind::Budget, ErrorKind::RateLimit].map(|kind| (kind.status(), kind.should_retry()));
    assert_eq!(handling, [(429, false), (429, true)]);
}

#[test]
fn recoverable_errors_have_the_vendors_forms() {
    let thread =
        parse(Endpoint::Messages, r#""thread":{"type":"create"},"fallbacks":"default""#).unwrap_err();
    for (recovery, dialect, pointer, expected) in [
        (thread.recovery(), Dialect::Anthropic, "/error/details/error_code", "thread_unsupported_request"),
        (Some(Recovery::ShortenPrompt), Dialect::Anthropic, "/error/message", "prompt is too long: m"),
        (Some(Recovery::ShortenPrompt), Dialect::OpenAi, "/error/message", "context_length_exceeded: m"),
        (Some(Recovery::ShortenPrompt), Dialect::OpenAi, "/error/code", EXHAUSTED.code),
    ] {
        let body: serde_json::Value =
            serde_json::from_slice(&ApiError { recovery, ..EXHAUSTED }.body(dialect)).unwrap();
        assert_eq!(body.pointer(pointer).unwrap(), expected);
    }
}

#[test]
fn an_error_ends_a_stream_of_each_api() {
    for (endpoint, name) in
        [(Endpoint::Chat, None), (Endpoint::Responses, Some("error")), (Endpoint::Messages, Some("error"))]
    {
        let (event, mut reader) = (EXHAUSTED.event(endpoint), UsageReader::new(&request(endpoint, "")));
        assert_eq!((event.name(), error_message(&event.data()).as_deref()), (name, Some("m")));
        assert_eq!((reader.event(&event), reader.ended(), reader.failed()), (EventKind::Error, true, true));
    }
}

#[test]
fn a_providers_message_is_short_and_printable() {
    assert_eq!(error_message(br#"{"error":"a\u001bb"}"#).unwrap(), "a b");
    assert_eq!(
        error_message(format!(r#"{{"message":"{}"}}"#, "é".repeat(501)).as_bytes()),
        Some("é".repeat(500))
    );
    assert_eq!(error_message(b"<html>"), None);
}

#[test]
fn model_lists_are_written_and_read() {
    let models = [ListedModel { id: "a", owner: "o" }];
    let expected = r#"{"object":"list","data":[{"id":"a","object":"model","created":0,"owned_by":"o"}]}"#;
    assert_eq!(model_list(Dialect::OpenAi, &models), expected);
    assert!(
        model_list(Dialect::Anthropic, &models)
            .ends_with(br#""has_more":false,"first_id":"a","last_id":"a"}"#)
    );
    let body =
        br#"{"data":[{"id":"a","max_input_tokens":9,"max_tokens":2},{"id":"b","meta":{"n_ctx":7}},{}]}"#;
    let offered = parse_model_list(body).unwrap();
    let offered: Vec<_> =
        offered.iter().map(|model| (&*model.id, model.context_tokens, model.output_tokens)).collect();
    assert_eq!(offered, [("a", Some(9), Some(2)), ("b", Some(7), None)]);
    assert_eq!((parse_model_list(br#"{"data":null}"#), parse_model_list(b"<html>")), (Some(vec![]), None));
}
