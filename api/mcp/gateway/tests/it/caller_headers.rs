//! Tests that an upstream gets the caller's headers on its allow-list and the caller's identity, and never a credential.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::response::Response;
use futures_util::stream::{self, StreamExt as _};
use http::{HeaderMap, Method, Uri};
use only1mcp_domain::ids::{Digest, PrincipalId};
use only1mcp_domain::model::{ApiKey, RunAs, Upstream};
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_gateway::ports::{Authentication as _, Identity};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::broadcast;

use crate::client::Client;
use crate::scripted::{json_body, sse_body, status, text_result};
use crate::tools::tool;
use crate::world::{World, shared};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Protocol {
    Streamable,
    Sse,
    Sessionless,
    OpenApi,
}

const PROTOCOLS: [Protocol; 4] =
    [Protocol::Streamable, Protocol::Sse, Protocol::Sessionless, Protocol::OpenApi];

/// An upstream with one tool `t`, which records the headers of all requests.
#[derive(Clone)]
struct Recorder {
    protocol: Protocol,
    calls: Arc<Mutex<Vec<HeaderMap>>>,
    others: Arc<Mutex<Vec<HeaderMap>>>,
    events: broadcast::Sender<String>,
}

impl Recorder {
    async fn start(protocol: Protocol) -> (Self, Upstream) {
        let this = Self {
            protocol,
            calls: Arc::default(),
            others: Arc::default(),
            events: broadcast::Sender::new(16),
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (mut up, server) = (crate::world::http("up", listener.local_addr().unwrap()), this.clone());
        let app =
            axum::Router::new().fallback(move |method: Method, uri: Uri, headers: HeaderMap, body: Bytes| {
                std::future::ready(server.answer(&method, uri.path(), headers, &body))
            });
        tokio::spawn(async move { axum::serve(listener, app).await });
        up.handling.forward_headers = ["X-Team", "X-Note", "User-Agent"].map(str::to_owned).into();
        up.handling.identity_header = "X-Identity".to_owned();
        if protocol == Protocol::OpenApi {
            let parameters =
                ["X-Team", "X-Identity"].map(|name| json!({"name": name, "in": "header", "schema": {}}));
            let paths = json!({"/t": {"get": {"operationId": "t", "parameters": parameters}}});
            up.handling.openapi =
                json!({"openapi": "3.1.0", "info": {"title": "T", "version": "1"}, "paths": paths})
                    .to_string();
        }
        (this, up)
    }

    fn answer(&self, method: &Method, path: &str, headers: HeaderMap, body: &[u8]) -> Response {
        let message: Value = serde_json::from_slice(body).unwrap_or_default();
        let is_call = message["method"] == "tools/call" || self.protocol == Protocol::OpenApi;
        (if is_call { &self.calls } else { &self.others }).lock().push(headers);
        let (capabilities, info) = (json!({"tools": {}}), json!({"name": "recorder", "version": "1"}));
        let result = match (self.protocol, message["method"].as_str()) {
            (Protocol::OpenApi, _) => return json_body("{}"),
            (Protocol::Sse, _) if method == Method::GET => return self.event_stream(),
            (Protocol::Sse, _) if path != "/messages" => return status(405),
            (_, None) => return status(405),
            _ if message["id"].is_null() => return status(202),
            (Protocol::Sessionless, Some("initialize")) => return status(400),
            (Protocol::Sessionless, Some("server/discover")) => {
                json!({"supportedVersions": ["2026-07-28"], "capabilities": capabilities})
            }
            (_, Some("initialize")) => {
                json!({"protocolVersion": "2025-11-25", "capabilities": capabilities, "serverInfo": info})
            }
            (_, Some("tools/list")) => json!({"tools": [tool("t")], "nextCursor": ""}),
            (_, Some("tools/call")) => text_result("ok"),
            _ => return status(400),
        };
        let answer = json!({"jsonrpc": "2.0", "id": message["id"], "result": result}).to_string();
        if self.protocol != Protocol::Sse {
            return json_body(answer);
        }
        self.events.send(format!("data: {answer}\n\n")).unwrap();
        status(202)
    }

    fn event_stream(&self) -> Response {
        let events = stream::unfold(self.events.subscribe(), async |mut events| {
            Some((events.recv().await.ok()?, events))
        });
        let endpoint = stream::iter(["event: endpoint\ndata: /messages\n\n".to_owned()]);
        sse_body(Body::from_stream(endpoint.chain(events).map(Ok::<_, Infallible>)))
    }

    /// Calls the tool, and returns the headers that the upstream got.
    async fn call(&self, client: &Client, arguments: Value) -> HeaderMap {
        let answer = client.call(1, "up__t", arguments).await;
        self.calls.lock().pop().unwrap_or_else(|| panic!("{:?}: {answer}", self.protocol))
    }
}

fn values<'h>(headers: &'h HeaderMap, name: &str) -> Vec<&'h str> {
    headers.get_all(name).iter().map(|value| value.to_str().unwrap()).collect()
}

#[tokio::test]
async fn calls_carry_the_allowed_headers_and_the_identity_of_their_own_caller() {
    for protocol in PROTOCOLS {
        let (recorder, up) = Recorder::start(protocol).await;
        let world = World::new(vec![shared(up)]).await;
        for (who, teams) in [("ann", &["red", "blue"][..]), ("bob", &[])] {
            let mut client = world.client(&format!("key-{who}"));
            client.headers.extend(teams.iter().map(|team| ("x-team".to_owned(), (*team).to_owned())));
            for name in ["user-agent", "x-unlisted", "x-identity", "x-secret", "cookie"] {
                client.set(name, "mine");
            }
            client.initialize("2025-11-25").await;
            assert_eq!(client.names("tools/list", "tools").await, ["up__t"], "{protocol:?}");
            let got = recorder.call(&client, json!({})).await;
            assert_eq!(values(&got, "x-team"), teams, "{protocol:?}");
            assert_eq!(values(&got, "user-agent"), ["mine"], "{protocol:?}");
            assert_eq!(values(&got, "x-identity"), [format!("token-of-{who}")], "{protocol:?}");
            assert_eq!(values(&got, "x-secret"), ["hush"], "{protocol:?}");
            assert!(
                !["x-unlisted", "cookie", "authorization"].iter().any(|name| got.contains_key(*name)),
                "{got:?}"
            );
        }
        for got in recorder.others.lock().iter() {
            assert!(!got.contains_key("x-team") && !got.contains_key("x-identity"), "{got:?}");
        }
    }
}

#[tokio::test]
async fn a_credential_is_not_forwarded_under_an_allowed_name() {
    for protocol in PROTOCOLS {
        let (recorder, up) = Recorder::start(protocol).await;
        let world = World::new(vec![up]).await;
        // A token takes precedence over a key beside it.
        for (bearer, key) in [("key-ann", ""), ("", "key-ann"), ("eyJ.of.ann", "key-ann")] {
            let mut client = world.client(bearer);
            client.path = "/t/acme/mcp".to_owned();
            client.headers.retain(|(name, _)| name != "authorization" || !bearer.is_empty());
            client.set("x-api-key", key);
            client.set("x-team", "red");
            client.set("user-agent", "agent (key-ann)");
            client.set("x-note", &format!("Bearer {}", if bearer.is_empty() { key } else { bearer }));
            client.initialize("2025-11-25").await;
            let got = recorder.call(&client, json!({})).await;
            assert_eq!(values(&got, "x-team"), ["red"]);
            assert!(!["key-ann", "eyJ"].iter().any(|secret| format!("{got:?}").contains(secret)), "{got:?}");
        }
    }
}

#[tokio::test]
async fn an_argument_cannot_pass_for_a_header_of_the_caller() {
    let (recorder, up) = Recorder::start(Protocol::OpenApi).await;
    let world = World::new(vec![up]).await;
    let got = recorder.call(&world.ann().await, json!({"X-Team": "red", "X-Identity": "token-of-bob"})).await;
    assert_eq!((values(&got, "x-team"), values(&got, "x-identity")), (vec![], vec!["token-of-ann"]));
}

#[tokio::test]
async fn the_identity_is_a_bearer_token_in_authorization_and_is_sent_only_on_request() {
    for (header, expected) in [("Authorization", &["Bearer token-of-ann"][..]), ("", &[])] {
        let (recorder, mut up) = Recorder::start(Protocol::Streamable).await;
        up.handling.identity_header = header.to_owned();
        let world = World::new(vec![up]).await;
        let got = recorder.call(&world.ann().await, json!({})).await;
        assert_eq!(values(&got, "authorization"), expected);
        assert_eq!(format!("{got:?}").matches("token-of").count(), expected.len());
    }
}

#[tokio::test]
async fn an_impersonator_gets_no_signed_identity() {
    let (recorder, up) = Recorder::start(Protocol::Streamable).await;
    let world = World::new(vec![up]).await;
    let Identity { tenant, principal, key, .. } = world.fake.authenticate("key-ann", None).unwrap();
    let key = key.unwrap();
    let by = RunAs {
        tenant: tenant.clone(),
        principal: PrincipalId::new("bob").unwrap(),
        reason: "support".into(),
    };
    let value = ApiKey {
        id: key.clone(),
        tenant,
        principal,
        mac: Digest::default(),
        label: String::new(),
        created_at: TimestampMs(0),
        expires_at: None,
        revoked_at: None,
        projects: Vec::new(),
        tools: Vec::new(),
        last_used_at: None,
        rotated_from: None,
        token: None,
        login: None,
        run_as: Some(Box::new(by)),
        self_service: None,
        terms: None,
    };
    world.fake.state.lock().api_keys.insert(key, Versioned { revision: 1, value });
    let answer = world.ann().await.call(1, "up__t", json!({})).await;
    assert!(answer["error"]["message"].as_str().unwrap().contains("impersonation key"), "{answer}");
    assert!(recorder.calls.lock().is_empty());
}
