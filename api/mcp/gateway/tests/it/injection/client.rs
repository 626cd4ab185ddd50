//! A client of either era that never retries. It calls the gateway's router directly, and keeps the notifications that
//! it receives.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use http::{HeaderName, Method, Request};
use http_body_util::BodyExt as _;
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::login;
use super::server::{CAPABILITIES, SESSIONLESS, TASKS, VERSION};
use crate::client::request;

#[derive(Debug, thiserror::Error)]
pub enum Problem {
    #[error("error {0}")]
    Reported(String),
    /// The session is gone, or a `subscriptions/listen` stream has ended.
    #[error("asked to reconnect twice")]
    MustReconnect,
    #[error("asked to log in")]
    MustLogIn,
    #[error("silence instead of {0}")]
    Silence(&'static str),
    #[error("{0}")]
    Wrong(String),
}

#[derive(Default)]
pub struct Inbox {
    pub notifications: Vec<Value>,
    pub must_reconnect: bool,
}

#[derive(Clone)]
pub struct Client {
    pub version: &'static str,
    pub inbox: watch::Sender<Inbox>,
    /// Closes the client's streams.
    pub closed: CancellationToken,
    router: Router,
    session: Option<String>,
    next_id: Arc<AtomicU64>,
}

/// The messages of one response.
struct Messages {
    body: Body,
    is_stream: bool,
    session: Option<String>,
    buffer: String,
}

impl Client {
    pub fn new(router: Router, version: &'static str) -> Self {
        let (inbox, closed) = (watch::Sender::default(), CancellationToken::new());
        Self { version, inbox, closed, router, session: None, next_id: Arc::default() }
    }

    /// Does the handshake, and listens for list changes.
    pub async fn connect(&mut self) -> Result<(), Problem> {
        if self.version == SESSIONLESS {
            self.ask("server/discover", json!({})).await?;
            return self.listen(json!({"toolsListChanged": true})).await;
        }
        let params = json!({
            "protocolVersion": self.version,
            "capabilities": {"elicitation": {}},
            "clientInfo": {"name": "test", "version": "1"},
        });
        self.session = self.start("initialize", params).await?.session;
        self.send(Method::POST, &json!({"jsonrpc": "2.0", "method": "notifications/initialized"})).await?;
        self.read_in_background(self.send(Method::GET, &Value::Null).await?);
        Ok(())
    }

    pub async fn listen(&self, filter: Value) -> Result<(), Problem> {
        let mut stream = self.start("subscriptions/listen", json!({"notifications": filter})).await?;
        let first = stream.next().await.ok_or(Problem::MustReconnect)?;
        if first["params"]["notifications"] != filter {
            return Err(Problem::Reported(format!("not acknowledged: {}", first["params"]["notifications"])));
        }
        self.read_in_background(stream);
        Ok(())
    }

    /// The end of a session's stream says nothing about the session, so the client opens another.
    fn read_in_background(&self, mut stream: Messages) {
        let client = self.clone();
        tokio::spawn(self.closed.clone().run_until_cancelled_owned(async move {
            loop {
                while let Some(message) = stream.next().await {
                    client.receive(message).await;
                }
                if client.version == SESSIONLESS {
                    break;
                }
                tokio::time::sleep(std::time::Duration::from_millis(100)).await;
                match client.send(Method::GET, &Value::Null).await {
                    Ok(next) => stream = next,
                    Err(Problem::MustReconnect) => break,
                    Err(_) => return,
                }
            }
            client.inbox.send_modify(|inbox| inbox.must_reconnect = true);
        }));
    }

    /// Returns the result of a request, after answering the questions that it causes.
    pub async fn ask(&self, method: &str, mut params: Value) -> Result<Value, Problem> {
        let mut messages = self.start(method, params.clone()).await?;
        while let Some(mut message) = messages.next().await {
            if message.to_string().contains(login::LINK) {
                return Err(Problem::MustLogIn);
            }
            if let Some(error) = message.get("error") {
                return Err(Problem::Reported(error["message"].to_string()));
            }
            let Some(result) = message.get_mut("result").map(Value::take) else {
                self.receive(message).await;
                continue;
            };
            let Some(questions) = result["inputRequests"].as_object() else { return Ok(result) };
            params["inputResponses"] =
                questions.iter().map(|(key, one)| (key.clone(), input_for(one))).collect();
            params["requestState"] = result["requestState"].clone();
            messages = self.start(method, params.clone()).await?;
        }
        Err(Problem::Wrong(format!("the response to {method} ended without an answer")))
    }

    async fn receive(&self, message: Value) {
        if message["method"] == "elicitation/create" {
            let answer = json!({"jsonrpc": "2.0", "id": message["id"], "result": input_for(&message)});
            let _ = self.send(Method::POST, &answer).await;
        } else {
            self.inbox.send_modify(|inbox| inbox.notifications.push(message));
        }
    }

    async fn start(&self, method: &str, mut params: Value) -> Result<Messages, Problem> {
        if self.version == SESSIONLESS {
            params["_meta"][VERSION] = json!(SESSIONLESS);
            params["_meta"][CAPABILITIES] = json!({"elicitation": {}, "extensions": {TASKS: {}}});
        }
        self.send(Method::POST, &request(self.next_id.fetch_add(1, Ordering::Relaxed), method, params)).await
    }

    async fn send(&self, method: Method, message: &Value) -> Result<Messages, Problem> {
        let is_sessionless = self.version == SESSIONLESS;
        let name = ["name", "uri", "taskId"].iter().find_map(|member| message["params"][member].as_str());
        let headers = [
            ("host", Some("127.0.0.1")),
            ("authorization", Some("Bearer key-ann")),
            ("content-type", Some("application/json")),
            ("accept", Some("application/json, text/event-stream")),
            ("mcp-protocol-version", Some(self.version)),
            ("mcp-session-id", self.session.as_deref()),
            ("mcp-method", message["method"].as_str().filter(|_| is_sessionless)),
            ("mcp-name", name.filter(|_| is_sessionless)),
        ];
        let body = if message.is_null() { Body::empty() } else { message.to_string().into() };
        let mut request = Request::builder().method(method).uri("/mcp").body(body).unwrap();
        request.extensions_mut().insert(ConnectInfo(SocketAddr::from(([127, 0, 0, 1], 1))));
        for (name, value) in headers {
            request
                .headers_mut()
                .extend(value.map(|value| (HeaderName::from_static(name), value.parse().unwrap())));
        }
        let Ok(response) = TowerToHyperService::new(self.router.clone()).call(request).await;
        let (parts, body) = response.into_parts();
        if parts.status == 404 && self.session.is_some() {
            return Err(Problem::MustReconnect);
        }
        if !parts.status.is_success() && !is_sessionless {
            return Err(Problem::Wrong(format!("HTTP {}", parts.status)));
        }
        let header = |name: &str| parts.headers.get(name).map(|value| value.to_str().unwrap().to_owned());
        let is_stream = header("content-type").is_some_and(|kind| kind == "text/event-stream");
        Ok(Messages { body, is_stream, session: header("mcp-session-id"), buffer: String::new() })
    }
}

/// Answers a question with its own text.
fn input_for(question: &Value) -> Value {
    json!({"action": "accept", "content": {"ticket": question["params"]["message"]}})
}

impl Messages {
    async fn next(&mut self) -> Option<Value> {
        loop {
            while let Some(end) = self.buffer.find('\n').filter(|_| self.is_stream) {
                let line: String = self.buffer.drain(..=end).collect();
                if let Some(message) = line.strip_prefix("data:").and_then(|data| data.parse().ok()) {
                    return Some(message);
                }
            }
            let Some(Ok(frame)) = self.body.frame().await else {
                return std::mem::take(&mut self.buffer).parse().ok();
            };
            self.buffer += std::str::from_utf8(&frame.into_data().unwrap_or_default()).unwrap();
        }
    }
}
