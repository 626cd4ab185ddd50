//! An upstream over HTTP with sessions. It loses them on demand, and answers as the test wants.

use std::collections::HashSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use http_body_util::BodyExt as _;
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::scripted::{json_body, status, text_result};

/// One received request.
#[derive(Clone, Debug)]
pub struct Asked {
    pub http: String,
    pub path: String,
    /// Whether the request's session is known, or it needs none.
    pub is_known: bool,
    pub session: String,
    pub secret: Option<String>,
    pub user_agent: Option<String>,
    /// `Null` for a request without a body.
    pub message: Value,
}

impl Asked {
    pub fn is(&self, method: &str) -> bool {
        self.message["method"] == method
    }

    pub fn answer(&self, result: &Value) -> Response {
        json_body(json!({"jsonrpc": "2.0", "id": self.message["id"], "result": result}).to_string())
    }
}

type Behavior = dyn Fn(&Asked) -> Option<Response> + Send + Sync;

#[derive(Clone)]
pub struct Sessioned {
    pub addr: SocketAddr,
    known: Arc<Mutex<HashSet<String>>>,
    begun: Arc<AtomicUsize>,
    pub seen: Arc<Mutex<Vec<Asked>>>,
}

pub fn with_status(code: u16, kind: &str, body: &str) -> Response {
    Response::builder().status(code).header("content-type", kind).body(Body::from(body.to_owned())).unwrap()
}

impl Sessioned {
    /// Starts the upstream. Requests that `behavior` does not answer are answered as the specification demands.
    pub async fn new(behavior: impl Fn(&Asked) -> Option<Response> + Send + Sync + 'static) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addr = listener.local_addr().unwrap();
        let (known, begun, seen) = (Arc::default(), Arc::default(), Arc::default());
        let this = Self { addr, known, begun, seen };
        let (server, behavior) = (this.clone(), Arc::new(behavior) as Arc<Behavior>);
        let app = axum::Router::new().fallback(move |request: Request| {
            let (server, behavior) = (server.clone(), behavior.clone());
            async move { server.answer(request, &*behavior).await }
        });
        tokio::spawn(async move { axum::serve(listener, app).await });
        this
    }

    async fn answer(&self, request: Request, behavior: &Behavior) -> Response {
        let (parts, body) = request.into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        let header = |name: &str| parts.headers.get(name).map(|value| value.to_str().unwrap().to_owned());
        let message: Value = serde_json::from_slice(&body).unwrap_or_default();
        let is_first = message["method"] == "initialize";
        let session = header("mcp-session-id").unwrap_or_default();
        let asked = Asked {
            http: parts.method.to_string(),
            path: parts.uri.to_string(),
            is_known: is_first || self.known.lock().contains(&session),
            session,
            secret: header("x-secret"),
            user_agent: header("user-agent"),
            message,
        };
        self.seen.lock().push(asked.clone());
        if let Some(answer) = behavior(&asked) {
            return answer;
        }
        match asked.message["method"].as_str() {
            Some("initialize") => {
                let session = format!("s{}", self.begun.fetch_add(1, Ordering::SeqCst));
                self.known.lock().insert(session.clone());
                let can = json!({"tools": {}, "resources": {"subscribe": true}});
                let server = json!({"name": "sessioned", "version": "1"});
                let result =
                    json!({"protocolVersion": "2025-11-25", "capabilities": can, "serverInfo": server});
                let mut answer = asked.answer(&result);
                answer.headers_mut().insert("mcp-session-id", session.parse().unwrap());
                answer
            }
            _ if asked.http != "POST" => status(405),
            _ if !asked.is_known => status(404),
            Some("tools/list") => {
                asked.answer(&json!({"tools": [{"name": "t", "inputSchema": {"type": "object"}}]}))
            }
            Some("tools/call") => asked.answer(&text_result("ok")),
            Some("ping" | "resources/subscribe") => asked.answer(&json!({})),
            _ if asked.message.get("id").is_none() => status(202),
            _ => json_body(
                json!({"jsonrpc": "2.0", "id": asked.message["id"], "error": {"code": -32601, "message": "no"}})
                    .to_string(),
            ),
        }
    }

    /// Loses all sessions, as a restart does.
    pub fn forget(&self) {
        self.known.lock().clear();
    }

    pub fn begun(&self) -> usize {
        self.begun.load(Ordering::SeqCst)
    }

    pub fn count(&self, method: &str) -> usize {
        self.seen.lock().iter().filter(|asked| asked.is(method)).count()
    }
}
