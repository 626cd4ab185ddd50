//! Inspection rules on streamed answers.

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::model::{InspectionAction, Place};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use super::calls::*;

fn prose(bytes: usize) -> String {
    "some more text. ".chars().cycle().take(bytes).collect()
}

#[test]
fn extended_any_chunking_gives_the_text_that_a_whole_answer_has() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let node = with_rule(|rule| rule.detectors = vec!["secrets".to_owned(), "payment_card".to_owned()]);
    let lines =
        noise(1_600).as_bytes().chunks(64).map(String::from_utf8_lossy).collect::<Vec<_>>().join("\n");
    let key = format!("\n-----BEGIN {0}-----\n{lines}\n-----END {0}-----\n", "PRIVATE KEY");
    let mut parts = vec![key, prose(90), prose(333), "x".repeat(700), format!("SECRET{}", " 12".repeat(200))];
    parts.extend(
        ["SECRET 1 2", "card 4532 0151 1283 0366", "größer 日本語 🙂", "\"quoted\"\n"].map(str::to_owned),
    );
    let config = ProptestConfig { cases: 128, failure_persistence: None, ..ProptestConfig::default() };
    let inputs = (
        vec(select(parts), 1..12),
        select(POINTERS.to_vec()),
        vec(1..200usize, 1..6),
        1..900usize,
        any::<bool>(),
    );
    proptest!(config, |((parts, pointer, sizes, chunk_bytes, is_json) in inputs)| {
        let text = parts.join(" and ");
        let text = if is_json { json!({"a": text}).to_string() } else { text };
        let answer = runtime.block_on(whole(&node, &json!({"text": text}).to_string())).unwrap();
        let (received, stopped) = runtime.block_on(stream(&node, &events(pointer, &text, &sizes), chunk_bytes));
        prop_assert_eq!(stopped, None);
        prop_assert_eq!(json!({"text": text_at(&received, pointer)}).to_string(), answer);
        prop_assert!(!received.contains("SECRET") && !received.contains("0151"));
    });
}

#[tokio::test]
async fn every_kind_of_text_is_masked_across_events() {
    for pointer in POINTERS {
        let (received, stopped) = stream(&masking(), &events(pointer, "a SECRET 1 2 é", &[1]), 7).await;
        assert_eq!((text_at(&received, pointer), stopped), (format!("a {MASKED} é"), None));
        assert!(!received.contains("SECRET"));
    }
}

#[tokio::test]
async fn a_text_that_starts_in_its_opening_event_is_masked_with_its_deltas() {
    let mut cases = Vec::new();
    for name in ["text", "thinking"] {
        cases.push((
            json!({"type": "content_block_start", "index": 2, "content_block": {"type": name, name: "a SEC"}}),
            json!({"type": "content_block_delta", "index": 2, "delta": {"type": format!("{name}_delta"), name: "RET"}}),
        ));
    }
    let item = |item: Value| json!({"type": "response.output_item.added", "output_index": 2, "item": item});
    let delta = |stem: &str| json!({"type": format!("response.{stem}.delta"), "output_index": 2, "item_id": "m", "delta": "RET"});
    for (kind, name) in [
        ("function_call", "arguments"),
        ("mcp_call", "arguments"),
        ("custom_tool_call", "input"),
        ("code_interpreter_call", "code"),
    ] {
        cases.push((item(json!({"id": "m", "type": kind, name: "a SEC"})), delta(&format!("{kind}_{name}"))));
    }
    for (added, list, kind, name, stem) in [
        ("content", "content", "output_text", "text", "output_text"),
        ("content", "content", "refusal", "refusal", "refusal"),
        ("content", "content", "reasoning_text", "text", "reasoning_text"),
        ("reasoning_summary", "summary", "summary_text", "text", "reasoning_summary_text"),
    ] {
        let (part, index, mut next) =
            (json!({"type": kind, name: "a SEC"}), format!("{list}_index"), delta(stem));
        next[&index] = json!(1);
        if kind == "output_text" {
            next["logprobs"] = json!([]);
        }
        cases.push((item(json!({"id": "m", list: [{}, part]})), next.clone()));
        let added = format!("response.{added}_part.added");
        cases.push((json!({"type": added, "output_index": 2, "item_id": "m", index: 1, "part": part}), next));
    }
    let (masks, observes) = (masking(), with_rule(|rule| rule.action = InspectionAction::Observe));
    for (opening, next) in cases {
        let (opening, next) = (sse(opening), sse(next));
        let with = |text: &str| next.replace("RET", text);
        for (deltas, expected) in
            [(next.as_str(), with("") + &with(&format!("a {MASKED}"))), ("", with("a SEC"))]
        {
            let sent = format!("{opening}{deltas}{DONE}");
            let (received, _) = stream(&masks, &sent, 99).await;
            assert_eq!(values_at(&received, ""), values_at(&(opening.replace("a SEC", "") + &expected), ""));
            assert_eq!(stream(&observes, &sent, 99).await, (sent.clone(), None));
        }
    }
}

#[tokio::test]
async fn tool_arguments_stay_valid_json() {
    let arguments = |n: Value, s: &str| {
        json!({"a": prose(2_000), "n": n, "s": format!("\"\u{1}{s}\\"), "z": prose(500)}).to_string()
    };
    let (received, _) =
        stream(&masking(), &events(ARGUMENTS, &arguments(json!(-123_456_789), "SECRET"), &[50]), 999).await;
    assert_eq!(text_at(&received, ARGUMENTS), arguments(json!(MASKED), MASKED));
}

#[tokio::test]
async fn chat_texts_keep_their_order_and_interleaved_calls_stay_apart() {
    let call = |index: u32, piece: &str| {
        chat(json!({"tool_calls": [{"index": index, "function": {"arguments": piece}}]}))
    };
    let sent = [
        chat(json!({"content": "Calling"})),
        call(0, r#"{"a":"}SEC"#),
        call(1, "{}"),
        call(0, r#"RET"}"#),
        DONE.to_owned(),
    ];
    let (received, _) = stream(&masking(), &sent.concat(), 999).await;
    let rest = call(0, &json!({"a": format!("}}{MASKED}")}).to_string());
    let expected = [
        chat(json!({"content": ""})),
        sent[0].clone(),
        call(0, ""),
        call(1, ""),
        call(0, ""),
        rest,
        call(1, "{}"),
        DONE.to_owned(),
    ];
    assert_eq!(received, expected.concat());
}

#[tokio::test]
async fn responses_lose_their_logprobs_and_stay_numbered() {
    let sent = [
        json!({"type": "response.output_text.delta", "sequence_number": 4, "item_id": "m", "delta": "SECRET", "logprobs": [{"token": "SEC"}]}),
        json!({"type": "response.output_item.done", "sequence_number": 5, "item": {"id": "m"}}),
        json!({"type": "response.completed", "sequence_number": 6, "response": {"output": [{"content": [{"text": "SECRET", "logprobs": ["SEC"]}]}]}}),
    ];
    let (received, _) = stream(&masking(), &sent.map(sse).concat(), 999).await;
    assert_eq!(values_at(&received, "/sequence_number"), [4, 5, 6, 7]);
    assert_eq!(values_at(&received, "")[1]["delta"], MASKED);
    assert!(!received.contains("SEC"));
}

#[tokio::test]
async fn masked_thinking_never_gets_its_signature() {
    let signature = block(json!({"type": "signature_delta", "signature": noise(194) + "SECRET"}));
    for (thought, expected) in [("fine", None), ("SECRET", Some(Reason::InspectionFailed))] {
        let sent = block(json!({"type": "thinking_delta", "thinking": thought})) + &signature;
        let (received, stopped) = stream(&masking(), &sent, 50).await;
        assert_eq!((stopped, received.ends_with(&signature)), (expected, expected.is_none()));
    }
}

#[tokio::test]
async fn a_refusal_stops_the_stream_before_the_match_and_is_charged() {
    let node = with_rule(|rule| rule.action = InspectionAction::Refuse);
    let (received, stopped) =
        stream(&node, &events(CONTENT, &(prose(800) + "SECRET " + &prose(800)), &[11]), 99).await;
    assert_eq!((text_at(&received, CONTENT), stopped), (prose(768), Some(Reason::ContentNotAllowed)));
    let ending = node.only_completion();
    assert_eq!((ending.outcome, ending.used), (CallOutcome::Withheld, used()));
    assert_eq!(ending.masked, [("rest_of_stream".to_owned(), 1)]);
}

#[tokio::test]
async fn an_observing_rule_delays_nothing_and_counts_each_match_once() {
    let mut stream = open(&with_rule(|rule| rule.action = InspectionAction::Observe)).await.unwrap();
    for event in
        events(CONTENT, &("SECRET ".to_owned() + &prose(200)).repeat(5), &[17]).split_inclusive("\n\n")
    {
        assert_eq!(pass(&mut stream, event).await.unwrap(), event);
    }
    let findings: Vec<_> = stream
        .handle()
        .inspection()
        .unwrap()
        .answer_findings()
        .into_iter()
        .map(|one| (one.pointer, one.count))
        .collect();
    assert_eq!(findings, [("/choices/*/delta/content".to_owned(), 5)]);
}

#[tokio::test]
async fn a_checker_gets_whole_texts_while_pings_flow() {
    let node = with_checker();
    let mut stream = open(&node).await.unwrap();
    let text = |piece: &str| block(json!({"text": piece}));
    for piece in [prose(999) + "A", "nn".to_owned()] {
        let pings = sse(json!({"type": "ping"})) + ": alive\n\n";
        assert_eq!(pass(&mut stream, text(&piece) + &pings).await, Ok(text("") + &pings));
    }
    assert!(!node.logged(r#""place":"results""#));
    assert_eq!(pass(&mut stream, DONE).await, Ok(text(&(prose(999) + "X")) + DONE));
}

#[tokio::test]
async fn a_broken_stream_releases_no_half_of_a_secret() {
    let mut stream = open(&masking()).await.unwrap();
    let sent = |piece: &str, message: &str| {
        chat(json!({"content": piece})) + &sse(json!({"error": {"message": message}})) + DONE
    };
    assert_eq!(pass(&mut stream, sent("SECRE", "SECRET")).await, Ok(sent("", MASKED)));
    assert!(stream.end(CallOutcome::UpstreamError, used()).await.unwrap().is_empty());
    let mut stream = open(&masking()).await.unwrap();
    assert_eq!(pass(&mut stream, "SECRET\n\n").await.unwrap(), ":\n\n");
    assert_eq!(pass(&mut stream, "data: SECRET\n\n").await, Ok(format!("data: {MASKED}\n\n")));
    assert_eq!(pass(&mut stream, "data: more\n\n").await, Err(Reason::InspectionFailed));
}

#[tokio::test]
async fn extended_the_bounds_of_a_stream_are_met_on_both_sides() {
    for (more, expected) in [(0, None), (1, Some(Reason::InspectionFailed))] {
        let long_match =
            events(CONTENT, &format!("SECRET {} {}", "1".repeat(16_000 + 400 * more), prose(999)), &[5_000]);
        let texts = (0..512 + more)
            .map(|index| sse(json!({"choices": [{"index": index, "delta": {"content": "a"}}]})))
            .collect();
        let long_id = sse(
            json!({"type": "response.x.delta", "output_index": 0, "item_id": "a".repeat(8_000 + 200 * more), "delta": "a"}),
        );
        let buffered = chat(json!({"content": "a".repeat((4 << 20) + more)}));
        let wide = sse(json!({"usage": vec![0; 999_999 + more]}));
        for (node, sent) in [
            (masking(), long_match),
            (masking(), texts),
            (masking(), long_id),
            (masking(), wide),
            (with_checker(), buffered),
        ] {
            assert_eq!(pass(&mut open(&node).await.unwrap(), sent).await.err(), expected);
        }
    }
    let received = pass(&mut open(&masking()).await.unwrap(), chat(json!({"content": "a".repeat(20_000)})))
        .await
        .unwrap();
    assert_eq!(text_at(&received, CONTENT).len(), (16 << 10) - 256);
}

#[tokio::test]
async fn an_error_event_passes_in_any_form() {
    for data in ["busy: SECRET", "\"SECRET\"", r#"{"cut": "SECRET"#, r#"{"message":"SECRET"}"#] {
        let node = with_rule(|rule| rule.places = vec![Place::Errors]);
        let sent = format!("data: ping\n\nevent: error\ndata: {data}\n\n");
        assert_eq!(stream(&node, &sent, 9).await, (sent.replace("SECRET", MASKED), None));
    }
}

#[tokio::test]
async fn text_in_the_first_event_or_an_earlier_part_is_masked_with_its_deltas() {
    let part = |text: &str| json!({"type": "output_text", "text": text});
    let item = json!({"content": [part("a SEC"), part("")]});
    let created = sse(json!({"type": "response.created", "response": {"output": [{}, item]}}));
    let added = sse(json!({"type": "response.output_item.added", "output_index": 1, "item": item}));
    let other_part =
        sse(json!({"type": "response.content_part.done", "output_index": 1, "content_index": 1}));
    let delta = sse(
        json!({"type": "response.output_text.delta", "output_index": 1, "content_index": 0, "delta": "RET"}),
    );
    let start =
        sse(json!({"type": "message_start", "message": {"content": [{"type": "text", "text": "a SEC"}]}}));
    for (sent, pointer) in [
        (start + &block(json!({"type": "text_delta", "text": "RET"})), "/delta/text"),
        (format!("{created}{delta}"), "/delta"),
        (format!("{added}{other_part}{delta}"), "/delta"),
        (format!("{created}{added}{delta}"), "/delta"),
    ] {
        let (received, _) = stream(&masking(), &(sent + DONE), 99).await;
        assert_eq!((text_at(&received, pointer), received.contains("SEC")), (format!("a {MASKED}"), false));
    }
}

#[tokio::test]
async fn a_repeated_text_counts_once_and_a_new_one_counts() {
    for action in [InspectionAction::Observe, InspectionAction::Mask] {
        let mut stream = open(&with_rule(|rule| rule.action = action)).await.unwrap();
        let (part, other) = (json!({"text": "SECRET"}), json!({"query": "SECRET 1"}));
        let item = json!({"content": [part]});
        let sent = [
            json!({"type": "response.output_text.delta", "delta": "SECRET"}),
            json!({"type": "response.output_text.done", "text": "SECRET"}),
            json!({"type": "response.content_part.done", "part": part}),
            json!({"type": "response.output_item.done", "item": item}),
            json!({"type": "response.output_item.done", "item": other}),
            json!({"type": "response.completed", "response": {"output": [item, other]}}),
        ];
        let received = pass(&mut stream, sent.map(sse).concat()).await.unwrap();
        assert_eq!(received.contains("SECRET"), action == InspectionAction::Observe);
        let findings = stream.handle().inspection().unwrap().answer_findings();
        let counts: Vec<_> = findings.iter().map(|one| (one.pointer.as_str(), one.count)).collect();
        assert_eq!(counts, [("/delta", 1), ("/item/query", 1)]);
    }
}

#[tokio::test]
async fn escapes_in_tool_arguments_hide_no_match() {
    let patterns = [r"drop\s+table", r"\bMüller", "^/etc/shadow$", "日{150}"];
    let node = with_rule(|rule| rule.patterns = vec![patterns.join("|")]);
    let long = r"\u65e5".repeat(150);
    for value in [r"drop\ntable", r"M\u00fcller", r"\/etc\/shadow", long.as_str()] {
        for padding in [String::new(), r#"a \"b\" \\"#.repeat(150)] {
            let arguments = |value: &str| format!(r#"{{"a":"{padding}","b":"{value}","c":"{padding}"}}"#);
            let (received, _) = stream(&node, &events(ARGUMENTS, &arguments(value), &[101]), 999).await;
            assert_eq!(text_at(&received, ARGUMENTS), arguments(MASKED));
            let body = |value: &str| json!({"input": [{"arguments": arguments(value)}]}).to_string();
            assert_eq!(whole(&node, &body(value)).await, Ok(body(MASKED)));
            assert_eq!(prompt(&node, &body(value)).await, Ok(body(MASKED)));
        }
    }
}

/// Each bound is about a tenth above today's count, so that a slowdown is a decision.
#[test]
fn chunk_allocates_little() {
    const CHUNKS: usize = 1_000;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let all = events(POINTERS[0], &prose(8 * CHUNKS), &[8]);
    for (node, count_max) in [(Default::default(), 6), (masking(), 125)] {
        let relay = || assert_eq!(runtime.block_on(stream(&node, &all, all.len() / CHUNKS)).1, None);
        relay();
        let count = allocation_counter::measure(relay).count_total / CHUNKS as u64;
        assert!(count <= count_max, "{count}");
    }
}
