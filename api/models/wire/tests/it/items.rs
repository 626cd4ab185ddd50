//! The ids of stored items, in answers and in requests.

use only1mcp_model_wire::Endpoint::{Chat, InputTokens, Messages, Responses};
use only1mcp_model_wire::{ItemOrigin, Rewrite, SentItemId, SseEvent, tag_items_in_body, tag_items_in_event};

use crate::kit::{parse, request};

const TAG: &str = "_ref000000000000000000000000000000ab";

/// Writes the tag for each `+`.
fn tagged(json: &str) -> String {
    json.replace('+', TAG)
}

fn input(items: &str) -> String {
    tagged(&format!(r#""input":[{items}]"#))
}

#[test]
fn only_the_ids_of_output_items_are_tagged() {
    let tagger = |origin, id: &str| (origin == ItemOrigin::Output || id == "own").then_some(0xab);
    let response =
        r#"{"id":"r","metadata":{"id":"x"},"output":[{"call_id":"c","id":"a+","content":[{"id":"x"}]},
        {"id":"b+","approval_request_id":"own+"},{"id":null,"approval_request_id":"other"}]}"#
            .replace('\n', "");
    assert_eq!(tag_items_in_body(response.replace('+', "").into(), &tagger), tagged(&response));
    let event = |data: String| SseEvent::new(Some("e"), data.as_bytes());
    for data in [
        &format!(r#"{{"response":{response}}}"#),
        r#"{"item":{"id":"a+"}}"#,
        r#"{"item_id":"a+","delta":"a"}"#,
    ] {
        assert_eq!(tag_items_in_event(event(data.replace('+', "")), &tagger), event(tagged(data)), "{data}");
    }
}

#[test]
fn a_reference_needs_a_tag_and_can_fill_the_context() {
    for item in [
        r#"{"type":"item_reference","id":"a+"}"#,
        r#"{"id":"a+"}"#,
        r#"{"type":"message","role":"assistant","id":"a+"}"#,
        r#"{"type":"reasoning","id":"a+","summary":[],"content":[]}"#,
        r#"{"type":"compaction","id":"a+"}"#,
    ] {
        let found = request(Responses, &input(item));
        let id = SentItemId { provider_id: "a".to_owned(), tag: Some(0xab), is_reference: true };
        assert_eq!((found.input_tokens_max(200_000), found.may_have_media()), (200_000, true), "{item}");
        assert_eq!(found.item_ids, [id], "{item}");
        assert!(request(InputTokens, &input(item)).has_references(), "{item}");
        assert!(parse(Chat, &input(item)).is_err(), "{item}");
        for other in ["\"a\"", "\"a+0\"", "1", r#""a","call_id":"c+""#] {
            let error = parse(Responses, &input(&item.replace("\"a+\"", other))).unwrap_err();
            assert_eq!(error.code(), "model_mode_unsupported", "{item} {other}");
        }
    }
}

#[test]
fn a_container_is_tagged_and_needs_its_tag() {
    for data in [
        r#"{"message":{"container":{"id":"c+"},"content":[{"input":{"container":{"id":"x"}}}]}}"#,
        r#"{"delta":{"container":{"id":"c+"}}}"#,
        r#"{"item":{"container_id":"c+"}}"#,
        r#"{"item":{"environment":{"type":"container_reference","container_id":"c+"}}}"#,
    ] {
        let event = |data: String| SseEvent::new(None, data.as_bytes());
        assert_eq!(tag_items_in_event(event(data.replace('+', "")), &|_, _| Some(0xab)), event(tagged(data)));
    }
    for (endpoint, members) in [
        (Messages, r#""container":"c+""#),
        (Messages, r#""container":{"id":"c+"}"#),
        (Responses, r#""tools":[{"type":"code_interpreter","container":"c+"}]"#),
        (Responses, r#""tools":[{"type":"shell","environment":{"container_id":"c+"}}]"#),
        (Responses, r#""input":[{"type":"code_interpreter_call","id":"a+","container_id":"c+"}]"#),
        (Responses, r#""input":[{"type":"shell_call","id":"a+","environment":{"container_id":"c+"}}]"#),
    ] {
        let found = request(endpoint, &tagged(members));
        assert!(found.item_ids.iter().all(|id| id.is_reference) && found.has_references(), "{members}");
        let sent = found.rewrite(&Rewrite { model: "m", ..Rewrite::default() }).concat();
        assert_eq!(sent, format!(r#"{{"model":"m",{}}}"#, members.replace('+', "")).as_bytes());
        for untagged in [members.replacen('+', "", 1), members.replace("c+", "c")] {
            assert!(parse(endpoint, &tagged(&untagged)).is_err(), "{untagged}");
        }
    }
    assert!(parse(Messages, &tagged(r#""container":{"id":"c+","skills":[{}]}"#)).is_err());
}

#[test]
fn the_provider_gets_its_own_ids() {
    let whole = r#"{"type":"reasoning","id":"a+","encrypted_content":"x"},{"type":"x","call_id":"b+","id":"c_ref1"},
        {"type":"mcp_approval_response","approval_request_id":"d+"}"#;
    assert!(!request(Responses, &input(whole)).has_references());
    let items = format!(r#"{whole},{{"id":"e+"}}"#);
    let sent = request(Responses, &input(&items)).rewrite(&Rewrite { model: "m", ..Rewrite::default() });
    let expected = format!(r#"{{"model":"m",{}}}"#, input(&items.replace('+', "")));
    assert_eq!(String::from_utf8(sent.concat()).unwrap(), expected);
}

#[test]
fn a_request_has_a_bounded_number_of_ids() {
    let accepts =
        |count| parse(Responses, &input(&vec![r#"{"type":"x","id":"a"}"#; count].join(","))).is_ok();
    assert_eq!([100_000, 100_001].map(accepts), [true, false]);
}
