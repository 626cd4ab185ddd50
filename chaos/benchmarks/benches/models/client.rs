//! Sends streamed chat completions on one connection, and verifies their answers.

use std::time::{Duration, Instant};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use serde_json::Value;

use super::provider::{INPUT_TOKENS, MARK, OUTPUT_TOKENS, Pace, Script};
use super::route::{Route, Server};

const DEADLINE: Duration = Duration::from_secs(180);

pub struct Client<'a> {
    route: &'a Route,
    script: &'a Script,
    sender: SendRequest<Full<Bytes>>,
}

/// An answer whose tokens have all arrived.
pub struct Answer {
    first_token: Duration,
    received: Vec<u8>,
    rest: Incoming,
}

impl<'a> Client<'a> {
    pub async fn connect(route: &'a Route, script: &'a Script) -> Self {
        let stream = tokio::net::TcpStream::connect(route.address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        let (sender, connection) = handshake(TokioIo::new(stream)).await.unwrap();
        tokio::spawn(connection);
        Self { route, script, sender }
    }

    /// Returns the time to the first token.
    pub async fn call(&mut self, body: &Bytes) -> Duration {
        let answer = self.begin(body).await;
        self.finish(answer).await
    }

    pub async fn begin(&mut self, body: &Bytes) -> Answer {
        within_deadline(self.route, self.read_tokens(body)).await
    }

    /// Reads the end of an answer and verifies all of it. Returns the time to its first token.
    pub async fn finish(&self, answer: Answer) -> Duration {
        let Answer { first_token, mut received, rest } = answer;
        received.extend_from_slice(&within_deadline(self.route, rest.collect()).await.unwrap().to_bytes());
        let received = String::from_utf8(received).unwrap();
        if matches!(self.route.server, Server::LiteLlm(_)) {
            self.verify_rewritten(&received);
        } else {
            assert!(received == self.script.events, "{} changed the answer: {received}", self.route.name);
        }
        self.route.calls.set(self.route.calls.get() + 1);
        first_token
    }

    async fn read_tokens(&mut self, body: &Bytes) -> Answer {
        let Route { name, address, key, server, .. } = self.route;
        let request = hyper::Request::post("/v1/chat/completions")
            .header("host", address.to_string())
            .header("authorization", format!("Bearer {key}"))
            .header("content-type", "application/json")
            .body(Full::new(body.clone()))
            .unwrap();
        self.sender.ready().await.unwrap();
        let started = Instant::now();
        let (head, mut rest) = self.sender.send_request(request).await.unwrap().into_parts();
        assert!(head.status.is_success(), "{name}: {:?}", rest.collect().await.unwrap().to_bytes());
        let (mut received, mut tokens, mut first_token) = (Vec::new(), 0, None);
        while tokens < self.script.tokens {
            let Some(frame) = rest.frame().await else {
                panic!("{name} ended early: {}", String::from_utf8_lossy(&received));
            };
            let data = frame.unwrap().into_data().unwrap();
            let count = memchr::memchr_iter(MARK, &data).count();
            if tokens == 0 {
                first_token = Some(started.elapsed());
            }
            if self.script.pace == Pace::Paced {
                self.script.proceed.add_permits(count);
            }
            tokens += count;
            received.extend_from_slice(&data);
        }
        if matches!(server, Server::Node(_)) {
            let receipt: Value =
                serde_json::from_slice(head.headers["x-only1mcp-receipt"].as_bytes()).unwrap();
            assert!(receipt["mode"] == "sealed" && receipt["state"] == "sealed", "{name}: {receipt}");
        }
        Answer { first_token: first_token.unwrap(), received, rest }
    }

    fn verify_rewritten(&self, received: &str) {
        let Some(events) = received.strip_suffix("data: [DONE]\n\n") else {
            panic!("no last event: {received}")
        };
        let data = events.lines().filter_map(|line| line.strip_prefix("data: "));
        let chunks: Vec<Value> = data.map(|data| serde_json::from_str(data).unwrap()).collect();
        let text: String =
            chunks.iter().filter_map(|chunk| chunk["choices"][0]["delta"]["content"].as_str()).collect();
        assert_eq!(text, self.script.text);
        let usage = &chunks.last().unwrap()["usage"];
        assert!(
            usage["prompt_tokens"] == INPUT_TOKENS && usage["completion_tokens"] == OUTPUT_TOKENS,
            "{usage}"
        );
    }
}

async fn within_deadline<T>(route: &Route, future: impl Future<Output = T>) -> T {
    tokio::time::timeout(DEADLINE, future).await.unwrap_or_else(|_| panic!("{} stalled", route.name))
}
