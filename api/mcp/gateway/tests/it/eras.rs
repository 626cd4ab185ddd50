//! Tests that a client of 2025 reaches servers of 2026-07-28 and of HTTP+SSE, which nobody has declared as such.

use std::process::Stdio;

use only1mcp_domain::model::{Transport, Upstream};
use only1mcp_test_support::peers::{peer, peer_file};
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};

use crate::client::{Client, request};
use crate::programs::text;
use crate::scripted::{sse_body, status};
use crate::sessioned::Sessioned;
use crate::world::{World, http, upstream};

fn servers(way: &str) -> (String, Vec<String>) {
    let package = env!("CARGO_MANIFEST_DIR");
    let [kit, node] = [peer_file(""), peer("node")].map(|path| path.display().to_string());
    (node, vec![format!("{package}/tests/it/servers.mjs"), kit, way.to_owned()])
}

async fn over_http(path: &str) -> (Child, Upstream) {
    let (node, args) = servers("http");
    let mut process =
        Command::new(node).args(args).stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let port = BufReader::new(process.stdout.take().unwrap()).lines().next_line().await.unwrap().unwrap();
    (process, upstream("up", Transport::Http { url: format!("http://127.0.0.1:{port}{path}") }))
}

async fn answers_a_question(client: &Client) {
    let forged = json!({"name": "up__ask", "requestState": "forged", "inputResponses": {}});
    let mut call = client.post(&request(1, "tools/call", forged)).await;
    let question = call.message().await;
    assert_eq!(question["params"]["message"], "Who?", "{question}");
    let result = json!({"action": "accept", "content": {"name": "Ann"}});
    client.post(&json!({"jsonrpc": "2.0", "id": question["id"], "result": result})).await;
    assert_eq!(text(&call.value().await), "hello Ann");
}

async fn uses_a_modern_server(up: Upstream) {
    let world = World::with(1, vec![up], |config| config.instructions_ms_max = 15_000).await;
    let mut client = world.client("key-ann");
    let instructions = "# Tools and prompts whose names begin with up__\n\nAsk first.";
    assert_eq!(client.initialize("2025-11-25").await["instructions"], instructions);
    answers_a_question(&client).await;
    assert_eq!(world.fake.completed().len(), 1, "all rounds are one call");
    assert_eq!(client.names("tools/list", "tools").await.len(), 5);
    for city in ["Oslo", " Tromsø\n", "=?base64?QQ==?="] {
        assert_eq!(text(&client.call(2, "up__echo", json!({"city": city})).await), city);
    }

    client.ask(3, "logging/setLevel", json!({"level": "error"})).await;
    let mut slow = client
        .post(&request(4, "tools/call", json!({"name": "up__slow", "_meta": {"progressToken": "mine"}})))
        .await;
    let received = format!("{} {}", slow.message().await, slow.message().await);
    assert!(received.contains("begun") && received.contains("mine"), "{received}");
    client
        .post(&json!({"jsonrpc": "2.0", "method": "notifications/cancelled", "params": {"requestId": 4}}))
        .await;
    while text(&client.call(5, "up__cancelled", json!({})).await) != "1" {}

    let resource = json!({"uri": "up+file:///a"});
    assert_eq!(
        client.ask(6, "resources/read", resource.clone()).await["result"]["contents"][0]["text"],
        "contents"
    );
    assert!(client.ask(7, "resources/subscribe", resource).await.get("result").is_some());
    // They come with the call, or after it.
    let mut received =
        client.post(&request(8, "tools/call", json!({"name": "up__touch"}))).await.text().await;
    let mut stream = client.get().await;
    while !(received.contains("up+file:///a") && received.contains("tools/list_changed")) {
        received += &stream.message().await.to_string();
    }

    client.names("tools/list", "tools").await.iter().for_each(|tool| world.fake.deny(tool));
    assert_eq!(world.client("key-ann").initialize("2025-11-25").await.get("instructions"), None);
    world.shutdown().await;
}

#[tokio::test]
async fn a_modern_server_over_http() {
    let (_process, up) = over_http("/mcp").await;
    uses_a_modern_server(up).await;
}

#[tokio::test]
async fn a_modern_server_as_a_process() {
    let (command, args) = servers("stdio");
    uses_a_modern_server(upstream("up", Transport::Stdio { command, args, env: [].into() })).await;
}

#[tokio::test]
async fn a_server_over_http_and_sse() {
    let (_process, up) = over_http("/sse").await;
    let world = World::new(vec![up]).await;
    let client = world.ann().await;
    assert_eq!(client.names("tools/list", "tools").await, ["up__ask", "up__hang-up"]);
    assert_eq!(
        client.call(1, "up__hang-up", json!({})).await["error"]["message"],
        "upstream up closed the connection"
    );
    answers_a_question(&client).await;
    world.shutdown().await;
}

#[tokio::test]
async fn an_endpoint_of_another_origin_gets_nothing() {
    let other = Sessioned::new(|_| None).await;
    let event = format!("event: endpoint\ndata: http://{}/mcp\n\n", other.addr);
    let server = Sessioned::new(move |asked| {
        Some(if asked.http == "GET" { sse_body(event.clone().into()) } else { status(405) })
    })
    .await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let answer = world.ann().await.call(1, "up__t", json!({})).await;
    assert!(answer.to_string().contains("its own origin") && other.seen.lock().is_empty(), "{answer}");
    world.shutdown().await;
}
