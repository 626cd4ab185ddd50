//! A replica that can be killed or hung. Its tools answer with its address.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::response::Response;
use http::request::Parts;
use only1mcp_domain::model::{SessionMode, Transport, Upstream};
use only1mcp_gateway::Health;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpSocket;
use tokio::sync::{oneshot, watch};

use crate::client::Client;
use crate::scripted::{json_body, status, text_result};
use crate::world::{World, hold_port, shared, upstream};

pub struct Server {
    pub addr: SocketAddr,
    pub hangs: watch::Sender<bool>,
    /// The method and the `Cookie` header of each request.
    pub seen: Arc<Mutex<Vec<(String, String)>>>,
    running: Option<(oneshot::Sender<()>, std::thread::JoinHandle<()>)>,
    _port: TcpSocket,
}

impl Server {
    pub fn new() -> Self {
        let (port, addr) = hold_port();
        let mut server =
            Self { addr, hangs: watch::Sender::new(false), seen: Arc::default(), running: None, _port: port };
        server.start();
        server
    }

    pub fn three() -> [Self; 3] {
        [(); 3].map(|()| Self::new())
    }

    /// It has a runtime of its own, whose end closes all its sockets.
    pub fn start(&mut self) {
        let (addr, hangs, seen) = (self.addr, self.hangs.clone(), self.seen.clone());
        let app = axum::Router::new().fallback(move |head: Parts, body: Bytes| {
            let message: Value = serde_json::from_slice(&body).unwrap_or_default();
            let method = message["method"].as_str().unwrap_or(head.method.as_str());
            seen.lock().push((method.to_owned(), header(&head, "cookie").to_owned()));
            let mut hangs = hangs.subscribe();
            async move {
                if message["params"]["name"] == "work" {
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
                drop(hangs.wait_for(|hangs| !hangs && message["params"]["name"] != "slow").await);
                answer(&addr.to_string(), &head, &message)
            }
        });
        let listener = std::net::TcpListener::bind(addr).unwrap();
        listener.set_nonblocking(true).unwrap();
        let (stop, stopped) = oneshot::channel();
        let thread = std::thread::spawn(move || {
            tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
                let listener = tokio::net::TcpListener::from_std(listener).unwrap();
                tokio::select! {
                    _ = axum::serve(listener, app).into_future() => {}
                    _ = stopped => {}
                }
            });
        });
        self.running = Some((stop, thread));
    }

    pub fn kill(&mut self) {
        let (stop, thread) = self.running.take().unwrap();
        drop(stop);
        thread.join().unwrap();
    }

    pub fn count(&self, method: &str) -> usize {
        self.seen.lock().iter().filter(|(seen, _)| seen == method).count()
    }
}

fn header<'a>(head: &'a Parts, name: &str) -> &'a str {
    head.headers.get(name).map_or("", |value| value.to_str().unwrap())
}

/// `/sessions` speaks 2025-11-25, `/modern` speaks 2026-07-28, and `/api` is an HTTP API.
fn answer(own: &str, head: &Parts, message: &Value) -> Response {
    let (params, is_modern) = (&message["params"], head.uri.path() == "/modern");
    let can = json!({"tools": {}, "resources": {"subscribe": true}});
    let task =
        json!({"taskId": own, "status": "completed", "resultType": "task", "result": text_result(own)});
    let result = match (message["method"].as_str().unwrap_or_default(), params["name"].as_str()) {
        _ if head.uri.path().starts_with("/api") => return json_body(json!(own).to_string()),
        ("", _) => return status(405),
        ("initialize", _) if is_modern => return status(400),
        ("initialize", _) => json!({"protocolVersion": "2025-11-25", "capabilities": can}),
        _ if !is_modern && header(head, "mcp-session-id") != own => return status(404),
        ("server/discover", _) => json!({"supportedVersions": ["2026-07-28"], "capabilities": can}),
        ("tools/list", _) => json!({"tools": [{"name": "who", "inputSchema": {"type": "object"}}]}),
        ("tasks/get", _) if params["taskId"] == own => task,
        ("tasks/get", _) => return status(400),
        (_, Some("task")) if is_modern => task,
        (_, Some("task")) => json!({"task": task}),
        (_, Some("rounds")) if params["requestState"].is_null() => {
            json!({"resultType": "input_required", "requestState": own})
        }
        (_, Some("rounds")) if params["requestState"] != own => return status(400),
        (_, Some("status")) => return status(params["arguments"]["status"].as_u64().unwrap() as u16),
        _ if message["id"].is_null() => return status(202),
        _ => text_result(own),
    };
    let mut response =
        json_body(json!({"jsonrpc": "2.0", "id": message["id"], "result": result}).to_string());
    response.headers_mut().insert("mcp-session-id", own.parse().unwrap());
    if let Some(cookie) = params["arguments"]["cookie"].as_str() {
        response.headers_mut().insert("set-cookie", cookie.parse().unwrap());
    }
    response
}

pub fn at(addresses: impl IntoIterator<Item = SocketAddr>, path: &str, is_shared: bool) -> Upstream {
    let mut urls = addresses.into_iter().map(|addr| format!("http://{addr}/{path}"));
    let mut up = upstream("up", Transport::Http { url: urls.next().unwrap() });
    up.handling.replicas = urls.collect();
    if path == "api" {
        let paths = json!({"/who": {"get": {"operationId": "who", "responses": {}}}});
        up.handling.openapi =
            json!({"openapi": "3.0.3", "info": {"title": "sample", "version": "1"}, "paths": paths})
                .to_string();
    }
    if is_shared { shared(up) } else { up }
}

pub fn over(servers: &[Server], path: &str, is_shared: bool) -> Upstream {
    at(servers.iter().map(|server| server.addr), path, is_shared)
}

pub async fn with_quick_checks(up: Upstream) -> World {
    World::with(1, vec![up], |config| {
        (config.health_check_interval_ms, config.health_check_ms_max) = (50, 1_000)
    })
    .await
}

pub fn replica_health(world: &World, position: usize) -> Health {
    world.gateway.upstream_health()[0].replicas[position].health.clone()
}

/// Returns the position of the server that answers the call.
pub async fn served_by(servers: &[Server], client: &Client, tool: &str) -> usize {
    let answer = client.call(1, tool, json!({})).await;
    let is_it = |server: &Server| answer["result"].to_string().contains(&server.addr.to_string());
    servers.iter().position(is_it).unwrap_or_else(|| panic!("{answer}"))
}

pub async fn error_code(client: &Client, tool: &str) -> Value {
    client.call(1, tool, json!({})).await["error"]["data"]["code"].clone()
}

/// Creates tasks at one node, and asks for them there and at another one. Only their own server knows them.
pub async fn assert_tasks_are_found(up: Upstream, is_modern: bool) {
    let is_shared = up.session_mode == SessionMode::SharedStateless;
    let (world, other) = (World::new(vec![up.clone()]).await, World::with(2, vec![up], |_| {}).await);
    let can = json!({"extensions": {"io.modelcontextprotocol/tasks": {}}});
    for key in ["key-ann", "key-bob", "key-ann-2"] {
        let mut clients = [world.client(key), other.client(key)];
        for client in &mut clients {
            client.initialize("2025-11-25").await;
        }
        let id = if is_modern {
            let answer = clients[0].ask_sessionless("tools/call", json!({"name": "up__task"}), &can).await;
            if is_shared {
                // On a shared connection, the gateway itself polls the task within the call.
                assert!(answer["result"]["content"][0]["text"].is_string(), "{answer}");
                continue;
            }
            answer["result"]["taskId"].clone()
        } else {
            clients[0].ask(1, "tools/call", json!({"name": "up__task", "task": {}})).await["result"]["task"]["taskId"].clone()
        };
        for client in [&clients[0], &clients[1], &clients[1]] {
            let answer = client.ask(2, "tasks/get", json!({"taskId": id})).await;
            assert_eq!(answer["result"]["status"], "completed", "{id} {answer}");
        }
    }
}
