//! Usage, including the cases that other gateways got wrong.

use only1mcp_model_wire::Endpoint::{self, Chat, CountTokens, Embeddings, Messages, Responses};
use only1mcp_model_wire::{EventKind, SseEvent, TokenUsage, UsageReader};
use serde_json::{Value, json};

use crate::kit::request;

/// The estimate for the request of [`whole`] and [`streamed`].
const INPUT: u64 = 4;

fn whole(endpoint: Endpoint, body: Value) -> TokenUsage {
    let mut reader = UsageReader::new(&request(endpoint, ""));
    reader.body(format!("{body:#}").as_bytes());
    reader.usage()
}

/// Reads a stream with and without event names.
fn streamed(endpoint: Endpoint, events: &[Value]) -> TokenUsage {
    let [named, unnamed] = [true, false].map(|named| {
        let mut reader = UsageReader::new(&request(endpoint, ""));
        for event in events {
            reader.event(&SseEvent::new(
                event["type"].as_str().filter(|_| named),
                event.to_string().as_bytes(),
            ));
        }
        reader.usage()
    });
    assert_eq!(named, unnamed);
    named
}

fn exact(uncached_input: u64, output: u64) -> TokenUsage {
    TokenUsage { uncached_input, output, ..TokenUsage::default() }
}

fn estimated(input: u64, output: u64) -> TokenUsage {
    TokenUsage { estimated: true, ..exact(input, output) }
}

fn start(usage: Value) -> Value {
    json!({"type": "message_start", "message": {"usage": usage}})
}

fn end(usage: Value) -> Value {
    json!({"type": "message_delta", "delta": {"stop_reason": "end_turn"}, "usage": usage})
}

fn chunk(text: &str) -> Value {
    json!({"choices": [{"delta": {"role": "assistant", "content": text}, "finish_reason": null}], "usage": null})
}

/// Source: LiteLLM #36091, which lost cache counts.
#[test]
fn openai_counts_are_made_disjoint() {
    let answer = |input: &str, output: &str| {
        json!({"service_tier": "flex", "usage": {
            input: 100, format!("{input}_details"): {"cached_tokens": 60, "cache_write_tokens": 30},
            output: 20, format!("{output}_details"): {"reasoning_tokens": 15},
        }})
    };
    let mut expected = TokenUsage { cache_read: 60, cache_write: 30, reasoning: 15, ..exact(10, 5) };
    expected.tier.service_tier = Some("flex".to_owned());
    let (chat, response) =
        (answer("prompt_tokens", "completion_tokens"), answer("input_tokens", "output_tokens"));
    assert_eq!(streamed(Chat, &[chunk("a"), chat.clone()]), expected);
    for kind in ["response.completed", "response.incomplete", "response.failed"] {
        assert_eq!(streamed(Responses, &[json!({"type": kind, "response": response})]), expected);
    }
    assert_eq!(whole(Chat, chat), expected);
    assert_eq!(whole(Responses, response), expected);
}

#[test]
fn anthropic_input_excludes_the_cache_already() {
    let usage = json!({
        "input_tokens": 100, "cache_read_input_tokens": 60, "cache_creation_input_tokens": 30,
        "cache_creation": {"ephemeral_5m_input_tokens": 10, "ephemeral_1h_input_tokens": 20},
        "output_tokens": 20, "output_tokens_details": {"thinking_tokens": 15},
        "server_tool_use": {"web_search_requests": 2}, "speed": "fast", "inference_geo": "us",
    });
    let mut expected = TokenUsage {
        cache_read: 60,
        cache_write: 10,
        cache_write_1h: 20,
        reasoning: 15,
        searches: 2,
        ..exact(100, 5)
    };
    (expected.tier.speed, expected.tier.inference_geo) = (Some("fast".to_owned()), Some("us".to_owned()));
    assert_eq!(whole(Messages, json!({"usage": usage})), expected);
    let last = end(json!({"input_tokens": null, "cache_creation_input_tokens": 30, "output_tokens": 20}));
    assert_eq!(streamed(Messages, &[start(usage), last]), expected);
}

/// Source: one-api-pro #13.
#[test]
fn cumulative_counts_are_not_added() {
    let usage = |output: u64| json!({"input_tokens": 50, "output_tokens": output});
    assert_eq!(streamed(Messages, &[start(usage(1)), end(usage(5)), end(usage(9))]), exact(50, 9));
}

/// Source: Bifrost #5354 and #5510.
#[test]
fn a_later_count_may_be_lower() {
    let last = end(json!({"input_tokens": 0, "cache_read_input_tokens": 50, "output_tokens": 9}));
    assert_eq!(
        streamed(Messages, &[start(json!({"input_tokens": 50})), last]),
        TokenUsage { cache_read: 50, ..exact(0, 9) }
    );
}

#[test]
fn compaction_iterations_are_summed() {
    let both = json!([{"input_tokens": 900, "output_tokens": 40}, {"input_tokens": 50, "output_tokens": 9}]);
    let sum = TokenUsage { iterations: vec![exact(900, 40), exact(50, 9)], ..exact(950, 49) };
    for (iterations, expected) in [(both, sum), (json!([]), exact(50, 9))] {
        let usage = json!({"input_tokens": 50, "output_tokens": 9, "iterations": iterations});
        assert_eq!(streamed(Messages, &[end(usage)]), expected);
    }
}

#[test]
fn all_iterations_count_but_only_32_are_kept() {
    for count in [32, 33] {
        let iterations = vec![json!({"input_tokens": 1, "output_tokens": 1}); count];
        let usage = streamed(Messages, &[end(json!({"iterations": iterations}))]);
        assert_eq!((usage.output, usage.iterations.len()), (count as u64, 32));
    }
}

/// Source: LiteLLM #37992.
#[test]
fn an_explicit_zero_is_not_replaced_by_an_estimate() {
    let usage = json!({"prompt_tokens": 0, "completion_tokens": 0, "prompt_tokens_details": null});
    assert_eq!(streamed(Chat, &[chunk("some text"), json!({"choices": [], "usage": usage})]), exact(0, 0));
}

/// Source: LiteLLM #30630, #33736 and #37558, which recorded nothing.
#[test]
fn a_cut_stream_is_estimated() {
    let text = "a".repeat(37);
    assert_eq!(streamed(Chat, &[]), estimated(INPUT, 0));
    assert_eq!(streamed(Chat, &[chunk(&text)]), estimated(INPUT, 10));
    assert_eq!(streamed(Chat, &vec![chunk("a"); 500]), estimated(INPUT, 500));
    let delta = json!({"type": "response.function_call_arguments.delta", "delta": text});
    assert_eq!(streamed(Responses, &[delta]), estimated(INPUT, 10));
    let delta = |name: &str| json!({"type": "content_block_delta", "delta": {"type": "x", name: text}});
    let events =
        [start(json!({"input_tokens": 50, "output_tokens": 1})), delta("thinking"), delta("signature")];
    assert_eq!(streamed(Messages, &events), estimated(50, 10));
    assert_eq!(streamed(Messages, &events[..1]), estimated(50, 1));
}

#[test]
fn an_estimate_stays_within_the_output_limit() {
    let mut reader = UsageReader::new(&request(Chat, r#""max_tokens":3,"n":2"#));
    reader.event(&SseEvent::new(None, chunk(&"a".repeat(99)).to_string().as_bytes()));
    assert_eq!(reader.usage().output, 6);
}

#[test]
fn running_counts_are_final_only_at_the_end() {
    for (reason, expected) in [(None, estimated(7, 3)), (Some("stop"), exact(7, 3))] {
        let choice = json!({"delta": {"content": "a"}, "finish_reason": reason});
        let usage = json!({"prompt_tokens": 7, "completion_tokens": 3});
        assert_eq!(streamed(Chat, &[json!({"choices": [choice], "usage": usage})]), expected);
    }
}

#[test]
fn missing_or_unreadable_usage_is_estimated() {
    for usage in [json!(null), json!({}), json!({"input_tokens": -1, "output_tokens": "2"})] {
        let response = json!({"output": [{"content": [{"text": "12345678"}]}], "usage": usage});
        assert_eq!(whole(Responses, response), estimated(INPUT, 2));
    }
}

#[test]
fn output_cannot_pose_as_usage() {
    let forged = json!({"usage": {"prompt_tokens": 0, "completion_tokens": 0}});
    let events = [chunk(&forged.to_string()), json!({"choices": [{"delta": forged}]})];
    assert_eq!(streamed(Chat, &events), estimated(INPUT, 13));
}

#[test]
fn only_the_unrequested_usage_chunk_is_withheld() {
    for (wanted, usage_kind) in [(false, EventKind::Withhold), (true, EventKind::Forward)] {
        let members = format!(r#""stream":true,"stream_options":{{"include_usage":{wanted}}}"#);
        let mut reader = UsageReader::new(&request(Chat, &members));
        for (data, kind) in [
            (r#"{"choices":[],"prompt_filter_results":[],"usage":null}"#, EventKind::Forward),
            (r#"{"choices":[{"delta":{"content":"error"}}],"usage":{}}"#, EventKind::Forward),
            (r#"{"choices": [ ], "usage" : {"prompt_tokens": 1}}"#, usage_kind),
            (r#"{"choices":[],"usage":{},"error":{}}"#, EventKind::Error),
            ("[DONE]", EventKind::Last),
        ] {
            assert_eq!(reader.event(&SseEvent::new(None, data.as_bytes())), kind, "{data}");
        }
    }
}

#[test]
fn searches_are_counted_once_and_in_cut_streams() {
    let [search, page] =
        ["search", "open_page"].map(|kind| json!({"type": "web_search_call", "action": {"type": kind}}));
    let events = [
        json!({"type": "response.output_item.done", "item": search}),
        json!({"type": "response.completed", "response": {"output": [search, page, search]}}),
    ];
    assert_eq!([1, 2].map(|count| streamed(Responses, &events[..count]).searches), [1, 2]);
    let block = json!({"type": "server_tool_use", "name": "web_search"});
    assert_eq!(
        streamed(Messages, &[json!({"type": "content_block_start", "content_block": block})]).searches,
        1
    );
}

#[test]
fn embeddings_have_only_input_and_counting_is_free() {
    assert_eq!(whole(Embeddings, json!({"data": [], "usage": {"prompt_tokens": 8}})), exact(8, 0));
    assert_eq!(whole(CountTokens, json!({"input_tokens": 8})), exact(0, 0));
}

#[test]
fn reasoning_outside_the_output_count_is_charged() {
    for (total, stated, output, reasoning) in [
        (Some(2_000), Some(900), 100, 900),
        (Some(2_000), None, 100, 900),
        (Some(1_130), Some(30), 100, 30),
        (Some(1_100), Some(30), 70, 30),
        (Some(0), None, 100, 0),
        (None, Some(30), 70, 30),
    ] {
        let answer = |input: &str, output: &str| {
            json!({"usage": {
                input: 1_000, output: 100, "total_tokens": total,
                format!("{output}_details"): {"reasoning_tokens": stated},
            }})
        };
        let expected = TokenUsage { reasoning, ..exact(1_000, output) };
        assert_eq!(streamed(Chat, &[answer("prompt_tokens", "completion_tokens")]), expected);
        assert_eq!(whole(Responses, answer("input_tokens", "output_tokens")), expected);
    }
}

#[test]
fn an_error_is_free_only_before_the_answer_begins() {
    let rejected = || TokenUsage { is_rejected: true, ..exact(0, 0) };
    let error = json!({"type": "error", "error": {"type": "overloaded_error"}});
    let failed = json!({"type": "response.failed", "response": {"output": [], "usage": null}});
    for (endpoint, first, last, expected) in [
        (Messages, json!({"type": "ping"}), &error, rejected()),
        (Messages, start(json!({"input_tokens": 50})), &error, estimated(50, 0)),
        (Chat, json!({"choices": []}), &error, rejected()),
        (Chat, chunk("a"), &error, estimated(INPUT, 1)),
        (Responses, json!({"type": "response.created"}), &failed, rejected()),
        (Responses, json!({"type": "response.output_item.added"}), &failed, estimated(INPUT, 0)),
    ] {
        assert_eq!(streamed(endpoint, &[first, last.clone()]), expected);
        assert_eq!(whole(endpoint, error.clone()), rejected());
    }
}

#[test]
fn answers_name_their_model_from_the_first_event() {
    let (longest, too_long) = ("m".repeat(128), "m".repeat(129));
    for (name, is_kept) in [("org/big:8b", true), (&*longest, true), (&*too_long, false), ("Dear Ann", false)]
    {
        for usage in [
            whole(Embeddings, json!({"model": name})),
            streamed(Chat, &[json!({"model": "", "choices": []}), json!({"model": name, "choices": []})]),
            streamed(Messages, &[json!({"type": "message_start", "message": {"model": name}})]),
            streamed(Responses, &[json!({"type": "response.created", "response": {"model": name}})]),
        ] {
            assert_eq!(usage.model.as_deref(), is_kept.then_some(name));
        }
    }
}

#[test]
fn opening_zeros_are_not_a_report() {
    let zeros = json!({"prompt_tokens": 0, "completion_tokens": 0});
    for choices in [json!([]), json!([{"delta": {"content": ""}}])] {
        let events = [json!({"choices": choices, "usage": zeros}), chunk("a")];
        assert_eq!(streamed(Chat, &events), estimated(INPUT, 1));
        assert_eq!(streamed(Chat, &events[..1]), estimated(INPUT, 0));
    }
    assert_eq!(streamed(Messages, &[start(json!({"input_tokens": 0}))]), estimated(INPUT, 0));
    let cached = start(json!({"input_tokens": 0, "cache_read_input_tokens": 9}));
    assert_eq!(streamed(Messages, &[cached]), TokenUsage { cache_read: 9, ..estimated(0, 0) });
}

#[test]
fn counts_may_be_floats() {
    let read = |input: f64| whole(Chat, json!({"usage": {"prompt_tokens": input, "completion_tokens": 1.5}}));
    assert_eq!([1000.0, -1.0, 1e30].map(read), [exact(1_000, 2), estimated(INPUT, 2), estimated(INPUT, 2)]);
}

#[test]
fn an_estimate_includes_what_the_provider_adds() {
    for (members, stored, added) in [
        (r#""previous_response_id":"r""#, Some(50_000), 50_000),
        (r#""previous_response_id":"r""#, None, 131_072),
        (r#""input":[{"type":"compaction","encrypted_content":"x"}]"#, None, 16_384),
        (r#""input":[{"role":"user","content":[{"type":"input_file","file_data":"x"}]}]"#, None, 16_384),
    ] {
        let request = request(Responses, members);
        let expected = estimated(request.input_tokens_estimate() + added, 0);
        assert_eq!(UsageReader::continuing(&request, stored).usage(), expected);
    }
    let item = json!({"type": "web_search_call"});
    assert_eq!(whole(Responses, json!({"output": [item, item]})).uncached_input, INPUT + 16_384);
    let block = json!({"type": "content_block_start", "content_block": {"type": "server_tool_use"}});
    assert_eq!(streamed(Messages, &[start(json!({"input_tokens": 50})), block]), estimated(8_242, 0));
}

#[test]
fn output_of_a_cut_stream_counts_once_with_or_without_deltas() {
    let text = "x".repeat(400);
    let events = [
        json!({"type": "response.function_call_arguments.delta", "delta": text}),
        json!({"type": "response.function_call_arguments.done", "arguments": text}),
        json!({"type": "response.output_item.done", "item": {"type": "function_call", "arguments": text}}),
    ];
    for first in 0..events.len() {
        assert_eq!(streamed(Responses, &[&events[first..], &events[2..]].concat()), estimated(INPUT, 200));
    }
    let block = json!({"type": "content_block_start", "content_block": {"type": "text", "text": text}});
    assert_eq!(streamed(Messages, &[block]).output, 100);
}

#[test]
fn only_a_new_container_is_counted_by_its_memory() {
    let tool = |limit: &str| {
        format!(
            r#""tools":[{{"type":"code_interpreter","container":{{"type":"auto","memory_limit":"{limit}"}}}}]"#
        )
    };
    assert!(crate::kit::parse(Responses, &tool("much")).is_err());
    let code = |id: &str| json!({"type": "code_interpreter_call", "container_id": id});
    let shell = json!({"type": "shell_call", "environment": {"container_id": "new"}});
    let mut request = request(Responses, &tool("4g"));
    request.item_ids.push(only1mcp_model_wire::SentItemId {
        provider_id: "old".into(),
        tag: None,
        is_reference: true,
    });
    for (item, expected) in [(code("new"), 4), (shell, 4), (code("old"), 0), (json!({"type": "message"}), 0)]
    {
        let (mut whole, mut stream) = (UsageReader::new(&request), UsageReader::new(&request));
        whole.body(json!({"output": [item]}).to_string().as_bytes());
        stream.event(&SseEvent::new(
            Some("response.output_item.done"),
            json!({"item": item}).to_string().as_bytes(),
        ));
        assert_eq!([whole, stream].map(|reader| reader.usage().container_gb), [expected; 2], "{item}");
    }
}
