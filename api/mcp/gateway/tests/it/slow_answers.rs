//! Tests of the form in which slow and canceled calls end, for each kind of client, at the session's home and elsewhere.

use axum::body::Body;
use only1mcp_domain::ids::NodeId;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::client::{Answer, Client, cancellation, request};
use crate::programs::text;
use crate::scripted::{Scripted, gated, sse_body};
use crate::world::{World, http, impatient, until};

const JSON: &str = "application/json";
const STREAM: &str = "text/event-stream";
const BOTH: &str = "application/json, text/event-stream";

struct Nodes {
    home: World,
    other: World,
    upstream: Scripted,
    gate: watch::Sender<bool>,
}

impl Nodes {
    async fn new(change: fn(&mut only1mcp_gateway::Config)) -> Self {
        let (upstream, gate) = gated().await;
        let home = World::with(1, vec![http("up", upstream.addr)], change).await;
        let other = World::with(2, vec![http("up", upstream.addr)], change).await;
        other.homes.0.lock().insert(NodeId(1), home.gateway.clone());
        Self { home, other, upstream, gate }
    }

    /// Returns the clients of a new session at both nodes.
    async fn clients(&self, version: &str, accept: &str) -> [Client; 2] {
        let mut at_home = self.home.client("key-ann");
        at_home.initialize_with(version, json!({})).await;
        at_home.set("accept", accept);
        let mut elsewhere = at_home.clone();
        elsewhere.addr = self.other.addr;
        [at_home, elsewhere]
    }

    /// Checks that the response is kept alive, and lets the upstream answer.
    async fn finish(&self, mut answer: Answer) -> String {
        for _ in 0..2 {
            answer.piece().await;
        }
        self.gate.send_replace(true);
        let text = answer.text().await;
        self.gate.send_replace(false);
        text
    }

    /// Posts `message`, and cancels its request 1 when the upstream has it.
    async fn cancel(&self, client: &Client, message: &Value) -> Answer {
        let before = self.upstream.texts("tools/call").len();
        let cancel = async {
            until("the call", || self.upstream.texts("tools/call").len() > before).await;
            assert_eq!(client.post(&cancellation(1)).await.status, 202);
        };
        tokio::join!(client.post(message), cancel).0
    }
}

fn call() -> Value {
    request(1, "tools/call", json!({"name": "up__t"}))
}

fn parse(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|_| panic!("{text:?}"))
}

/// The Python SDK reads JSON of any size, but no event above 1 MiB.
#[tokio::test]
async fn slow_json_of_an_upstream_stays_json() {
    let nodes = Nodes::new(impatient).await;
    for version in ["2025-03-26", "2025-06-18", "2025-11-25"] {
        for accept in [BOTH, JSON] {
            for client in nodes.clients(version, accept).await {
                let answer = client.post(&call()).await;
                assert_eq!(answer.headers["content-type"], JSON, "{version} {accept}");
                assert_eq!(text(&parse(&nodes.finish(answer).await)), "done");
            }
        }
    }
    for client in nodes.clients("2025-03-26", JSON).await {
        let answer = client.post(&json!([call(), request(2, "ping", json!({}))])).await;
        assert_eq!(text(&parse(&nodes.finish(answer).await)[1]), "done");
    }
    for accept in [BOTH, JSON] {
        let mut client = nodes.home.client("key-ann");
        client.set("accept", accept);
        let answer = client.post_sessionless("tools/call", json!({"name": "up__t"}), &json!({})).await;
        assert_eq!(text(&parse(&nodes.finish(answer).await)), "done");
    }
}

#[tokio::test]
async fn slow_answer_is_a_named_event_if_its_client_needs_a_stream() {
    let nodes = Nodes::new(impatient).await;
    let check = async |answer: Answer| {
        assert!(answer.is_stream());
        let all = nodes.finish(answer).await;
        let event = all.split("\n\n").find(|event| event.contains("done")).unwrap();
        assert!(event.starts_with("event: message\n"), "{all}");
    };
    let with_progress = json!({"name": "up__t", "_meta": {"progressToken": 1}});
    for (accept, message) in
        [(STREAM, call()), (BOTH, request(1, "tools/call", with_progress.clone())), (BOTH, json!([call()]))]
    {
        for client in nodes.clients("2025-03-26", accept).await {
            check(client.post(&message).await).await;
        }
    }
    let client = nodes.home.ann().await;
    check(client.post_sessionless("tools/call", with_progress, &json!({})).await).await;
    // It can be asked, and reads no other stream.
    check(client.post(&call()).await).await;
    let _own_stream = client.get().await;
    assert!(!client.post(&call()).await.is_stream());
}

#[tokio::test]
async fn quick_answers_in_a_stream_are_named() {
    let nodes = Nodes::new(|_| {}).await;
    nodes.gate.send_replace(true);
    let ping = request(2, "ping", json!({}));
    for (message, count) in [(ping.clone(), 1), (json!([ping, call()]), 2)] {
        for client in nodes.clients("2025-03-26", STREAM).await {
            let all = client.post(&message).await.text().await;
            assert_eq!(all.matches("event: message\n").count(), count, "{all}");
        }
    }
}

#[tokio::test]
async fn slow_json_ends_with_an_error_if_its_session_ends_or_its_node_leaves() {
    let nodes = Nodes::new(impatient).await;
    let [client, _] = nodes.clients("2025-11-25", BOTH).await;
    let answer = client.post(&call()).await;
    client.send(http::Method::DELETE, "").await;
    assert_eq!(answer.value().await["error"]["data"]["code"], "session_closed");

    let [_, elsewhere] = nodes.clients("2025-11-25", BOTH).await;
    let answer = elsewhere.post(&call()).await;
    nodes.other.gateway.shutdown(Instant::now()).await;
    let answer = answer.value().await;
    assert_eq!((&answer["id"], &answer["error"]["data"]["code"]), (&json!(1), &json!("node_leaving")));
}

#[tokio::test]
async fn canceled_call_gets_no_response() {
    let nodes = Nodes::new(|_| {}).await;
    let as_task = request(1, "tools/call", json!({"name": "up__t", "task": {}}));
    for (accept, status) in [(BOTH, 200), (STREAM, 200), (JSON, 202)] {
        for (version, message) in
            [("2025-11-25", call()), ("2025-11-25", as_task.clone()), ("2025-03-26", json!([call()]))]
        {
            for client in nodes.clients(version, accept).await {
                let answer = nodes.cancel(&client, &message).await;
                assert_eq!((answer.status, &*answer.text().await), (status, ""), "{accept} {message}");
            }
        }
    }
    until("all cancellations", || nodes.upstream.texts("notifications/cancelled").len() == 18).await;
    let [client, _] = nodes.clients("2025-03-26", JSON).await;
    let answer = nodes.cancel(&client, &json!([call(), request(2, "ping", json!({}))])).await;
    assert_eq!(answer.value().await, json!([{"jsonrpc": "2.0", "id": 2, "result": {}}]));
}

#[tokio::test]
async fn json_that_has_begun_ends_with_a_notification_if_it_is_canceled() {
    let nodes = Nodes::new(impatient).await;
    for client in nodes.clients("2025-11-25", BOTH).await {
        let answer = client.post(&call()).await;
        client.post(&cancellation(1)).await;
        assert_eq!(answer.value().await["method"], "notifications/cancelled");
    }
}

/// The TypeScript SDK resumes a stream that ends without a result, and would do so for ever.
#[tokio::test]
async fn stream_of_a_canceled_call_is_not_resumed() {
    let silent = || futures_util::stream::pending::<Result<String, std::io::Error>>();
    let upstream =
        Scripted::new(move |_| Box::pin(async move { sse_body(Body::from_stream(silent())) })).await;
    let world = World::with(1, vec![http("up", upstream.addr)], impatient).await;
    let mut client = world.ann().await;
    let mut answer = client.post(&call()).await;
    let primed = answer.event().await.unwrap().id.unwrap();
    client.post(&cancellation(1)).await;
    assert_eq!(answer.event().await, None);
    client.set("last-event-id", &primed);
    assert_eq!(client.get().await.status, 204);
}
