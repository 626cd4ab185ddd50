//! A model provider with the APIs of Anthropic and OpenAI, and the bill that follows from its log alone.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::response::IntoResponse;
use axum::routing::post;
use axum::{Json, Router};
use futures_util::{StreamExt as _, stream};
use parking_lot::Mutex;
use rust_decimal::Decimal;
use serde_json::{Value, json};
use tokio::time::{Duration, sleep};

/// The provider's list: each model with its cents for a million uncached, cached and output tokens.
pub const PRICE_LIST: [(&str, [u64; 3]); 3] =
    [("big", [300, 30, 1_500]), ("mid", [250, 25, 1_000]), ("small", [100, 20, 400])];
/// A prompt with this word gets an answer that goes on until its connection ends.
pub const ENDLESS: &str = "endless";
const CHUNK_TOKENS: u64 = 12;

#[derive(Clone, Debug)]
pub struct Served {
    pub model: String,
    /// Uncached, cached and output.
    tokens: [u64; 3],
}

impl Served {
    pub fn usd(&self) -> Decimal {
        let (_, cents) = PRICE_LIST.iter().find(|(model, _)| *model == self.model).unwrap();
        let sum: u64 = self.tokens.iter().zip(cents).map(|(tokens, cents)| tokens * cents).sum();
        Decimal::new(sum.cast_signed(), 8)
    }
}

/// By the number with which the prompt begins.
pub type Log = Arc<Mutex<BTreeMap<u64, Served>>>;

/// Returns the provider's URL and its log.
pub async fn start() -> (String, Log) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (url, log) = (format!("http://{}/v1", listener.local_addr().unwrap()), Log::default());
    let routes =
        Router::new().route("/v1/messages", post(answer)).route("/v1/chat/completions", post(answer));
    let routes = routes.with_state(log.clone());
    tokio::spawn(async move { axum::serve(listener, routes).await });
    (url, log)
}

async fn answer(State(log): State<Log>, Json(request): Json<Value>) -> impl IntoResponse {
    let (model, prompt) =
        (request["model"].as_str().unwrap(), request["messages"][0]["content"].as_str().unwrap());
    let number: u64 = prompt.split(' ').next().unwrap().parse().unwrap();
    // OpenAI reports cached tokens only at the end, so nothing can tell how much of an interrupted prompt was cached.
    let (is_anthropic, is_endless) = (model == "big", prompt.contains(ENDLESS));
    let cached_tenths = number * 7 % if is_endless && !is_anthropic { 5 } else { 10 };
    let input = prompt.len() as u64 * 10 / 42;
    let cached = input * cached_tenths / 10;
    log.lock().insert(number, Served { model: model.to_owned(), tokens: [input - cached, cached, 0] });
    let chunks = if is_endless { 2_000 } else { 1 + number * 13 % 40 };
    let [first, chunk, last] = if is_anthropic {
        anthropic_events(input - cached, cached, chunks * CHUNK_TOKENS)
    } else {
        openai_events(model, input, cached, chunks * CHUNK_TOKENS)
    };
    let generated = stream::iter(0..chunks).then(move |_| {
        let (log, chunk) = (log.clone(), chunk.clone());
        async move {
            if is_endless {
                sleep(Duration::from_millis(100)).await;
            }
            log.lock().get_mut(&number).unwrap().tokens[2] += CHUNK_TOKENS;
            chunk
        }
    });
    let events = stream::iter([first]).chain(generated).chain(stream::iter([last]));
    ([("content-type", "text/event-stream")], Body::from_stream(events.map(Ok::<_, Infallible>)))
}

fn chunk_text() -> String {
    "abc ".repeat(CHUNK_TOKENS as usize)
}

/// The events before the text, with a piece of it, and after it.
fn anthropic_events(uncached: u64, cached: u64, output: u64) -> [String; 3] {
    let usage = json!({"input_tokens": uncached, "cache_read_input_tokens": cached, "output_tokens": 1});
    let message = json!({"id": "m", "type": "message", "role": "assistant", "model": "big", "content": [], "usage": usage});
    let event = |event: &Value| format!("event: {}\ndata: {event}\n\n", event["type"].as_str().unwrap());
    [
        vec![
            json!({"type": "message_start", "message": message}),
            json!({"type": "content_block_start", "index": 0, "content_block": {"type": "text", "text": ""}}),
        ],
        vec![json!({"type": "content_block_delta", "index": 0, "delta": {"type": "text_delta", "text": chunk_text()}})],
        vec![
            json!({"type": "content_block_stop", "index": 0}),
            json!({"type": "message_delta", "delta": {"stop_reason": "end_turn"}, "usage": {"output_tokens": output}}),
            json!({"type": "message_stop"}),
        ],
    ]
    .map(|events| events.iter().map(event).collect())
}

fn openai_events(model: &str, input: u64, cached: u64, output: u64) -> [String; 3] {
    let event = |choices: Value, usage: Value| {
        let chunk = json!({"id": "c", "object": "chat.completion.chunk", "model": model, "choices": choices, "usage": usage});
        format!("data: {chunk}\n\n")
    };
    let delta = |delta: Value, end: Value| {
        event(json!([{"index": 0, "delta": delta, "finish_reason": end}]), Value::Null)
    };
    let usage = json!({"prompt_tokens": input, "completion_tokens": output, "prompt_tokens_details": {"cached_tokens": cached}});
    [
        delta(json!({"role": "assistant"}), Value::Null),
        delta(json!({"content": chunk_text()}), Value::Null),
        delta(json!({}), json!("stop")) + &event(json!([]), usage) + "data: [DONE]\n\n",
    ]
}
