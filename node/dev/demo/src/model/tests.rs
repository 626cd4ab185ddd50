//! The demo model's answers, read as the gateway reads them.

use axum::body::Bytes;
use only1mcp_model_wire::{Endpoint, ModelRequest, SseFramer, UsageReader};
use serde_json::{Value, json};

use super::reply::{MODEL_ID, Reply};
use super::routes::answer;

/// Returns the input and output tokens.
async fn reported(endpoint: Endpoint, request: Value) -> (u64, u64) {
    let body = Bytes::from(request.to_string());
    let request = ModelRequest::parse(endpoint, body.clone()).unwrap();
    let body = axum::body::to_bytes(answer(endpoint, body).into_body(), usize::MAX).await.unwrap();
    let (mut reader, mut framer) = (UsageReader::new(&request), SseFramer::new(4_096));
    if request.stream {
        framer.push(body);
        while let Some(event) = framer.next_event().unwrap() {
            reader.event(&event);
        }
    } else {
        reader.body(&body);
    }
    let usage = reader.usage();
    assert!(reader.ended() && !usage.estimated, "{endpoint:?}");
    (usage.input_total(), usage.output_total())
}

#[tokio::test]
async fn every_api_reports_usage_and_honors_the_limit() {
    for (endpoint, input, field) in [
        (Endpoint::Chat, "messages", "max_completion_tokens"),
        (Endpoint::Responses, "input", "max_output_tokens"),
        (Endpoint::Messages, "messages", "max_tokens"),
    ] {
        for (stream, limit, output) in [(false, 99, 14), (true, 99, 14), (false, 5, 5), (true, 5, 5)] {
            let request = json!({
                "model": MODEL_ID, input: [{"role": "user", "content": "good morning"}], field: limit,
                "stream": stream, "stream_options": {"include_usage": true},
            });
            assert_eq!(reported(endpoint, request).await, (2, output), "{endpoint:?}");
        }
    }
    assert_eq!(
        reported(Endpoint::Embeddings, json!({"model": MODEL_ID, "input": ["a b", "c"]})).await,
        (3, 0)
    );
}

#[test]
fn the_reply_is_labelled_and_says_whether_it_was_cut() {
    let [whole, cut] = [13, 12].map(|limit| Reply::to(&json!({"input": "hello"}), Some(limit)));
    assert_eq!(
        whole.tokens.concat(),
        "This is the Only1MCP demo model, not a language model. You wrote: hello"
    );
    assert_eq!((whole.reached_limit, cut.reached_limit), (false, true));
}

#[test]
fn other_models_and_long_inputs_are_refused() {
    for (model, words, status) in [("other", 1, 404), (MODEL_ID, 200_000, 200), (MODEL_ID, 200_001, 400)] {
        let body = format!(r#"{{"model":"{model}","input":"{}"}}"#, "a ".repeat(words));
        assert_eq!(answer(Endpoint::Responses, body.into()).status(), status);
    }
}
