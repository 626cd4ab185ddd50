//! Tests of MCP Apps: an app calls its server's tools without a prefix, and the search respects their visibility.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Value, json};

use crate::client::Client;
use crate::programs::text;
use crate::scripted::status;
use crate::sessioned::Sessioned;
use crate::tools::{serve, tool};
use crate::world::{World, http};

fn with_ui(name: &str, ui: Value) -> Value {
    let mut tool = tool(name);
    tool["_meta"] = json!({"ui": ui});
    tool
}

fn app_with(tools: &[(&str, &str)]) -> Vec<Value> {
    let tools = tools.iter().map(|(name, whom)| with_ui(name, json!({"visibility": [whom]})));
    [with_ui("show", json!({"resourceUri": "ui://board/page"}))].into_iter().chain(tools).collect()
}

fn of_hosts() -> Value {
    json!({"extensions": {"io.modelcontextprotocol/ui": {"mimeTypes": ["text/html;profile=mcp-app"]}}})
}

async fn host(world: &World) -> Client {
    let mut client = world.client("key-ann");
    client.initialize_with("2025-11-25", of_hosts()).await;
    client
}

async fn three_upstreams() -> World {
    let board = serve(app_with(&[("turn", "app"), ("refresh", "app"), ("erase", "model")])).await;
    let chart = serve(app_with(&[("refresh", "app")])).await;
    let plain = serve(vec![tool("turn"), tool("sum")]).await;
    World::new(vec![http("board", board.addr), http("chart", chart.addr), http("plain", plain.addr)]).await
}

fn refusal(answer: &Value) -> &str {
    answer["error"]["data"]["code"].as_str().unwrap_or_else(|| panic!("{answer}"))
}

#[tokio::test]
async fn an_unprefixed_call_reaches_the_one_upstream_with_such_a_tool_for_apps() {
    let world = three_upstreams().await;
    let (host, turn) = (host(&world).await, json!({"name": "turn"}));
    assert_eq!(text(&host.call(1, "turn", json!({})).await), "turn");
    assert_eq!(text(&host.ask_sessionless("tools/call", turn.clone(), &of_hosts()).await), "turn");
    // Ambiguous, for the model only, and of an upstream without an app.
    for name in ["refresh", "erase", "sum"] {
        assert_eq!(refusal(&host.call(2, name, json!({})).await), "upstream_unknown", "{name}");
    }
    let other = world.ann().await;
    assert_eq!(refusal(&other.call(3, "turn", json!({})).await), "upstream_unknown");
    assert_eq!(refusal(&other.ask_sessionless("tools/call", turn, &json!({})).await), "upstream_unknown");
    world.fake.deny("board__turn");
    assert_eq!(refusal(&host.call(4, "turn", json!({})).await), "no_permission");
    assert_eq!(world.admitted(), ["board__turn"; 2]);
}

#[tokio::test]
async fn an_outage_does_not_send_a_call_to_another_upstream() {
    let (is_down, tools) = (Arc::new(AtomicBool::new(false)), app_with(&[("refresh", "app")]));
    let (chart, down) = (serve(tools.clone()).await, is_down.clone());
    let board = Sessioned::new(move |asked| match down.load(Ordering::SeqCst) {
        true => Some(status(503)),
        false => asked.is("tools/list").then(|| asked.answer(&json!({"tools": tools}))),
    })
    .await;
    let upstreams = vec![http("board", board.addr), http("chart", chart.addr)];
    let world = World::with(1, upstreams, |config| config.list_ttl_unannounced_ms = 0).await;
    assert_eq!(host(&world).await.names("tools/list", "tools").await.len(), 4);
    is_down.store(true, Ordering::SeqCst);
    assert_eq!(refusal(&host(&world).await.call(1, "refresh", json!({})).await), "upstream_unknown");
}

#[tokio::test]
async fn the_short_list_keeps_the_tools_of_apps_for_their_hosts_only() {
    let world = three_upstreams().await;
    world.enable_search();
    let of_apps = ["board__refresh", "board__show", "board__turn", "chart__refresh", "chart__show"];
    let search = ["find_tools", "call_tool"];
    assert_eq!(host(&world).await.names("tools/list", "tools").await, [&search[..], &of_apps].concat());
    assert_eq!(world.ann().await.names("tools/list", "tools").await, search);
}

#[tokio::test]
async fn the_model_neither_finds_nor_calls_a_tool_that_is_for_apps_only() {
    let world = three_upstreams().await;
    world.enable_search();
    let host = host(&world).await;
    let found = host.call(1, "find_tools", json!({"query": "turn"})).await;
    assert_eq!(serde_json::from_str::<Value>(text(&found)).unwrap()["tools"], json!([tool("plain__turn")]));
    for name in ["board__turn", "turn"] {
        let params = json!({"name": "call_tool", "arguments": {"name": name}});
        assert_eq!(refusal(&host.ask(2, "tools/call", params.clone()).await), "upstream_unknown");
        assert_eq!(
            refusal(&host.ask_sessionless("tools/call", params, &of_hosts()).await),
            "upstream_unknown"
        );
    }
    assert_eq!(text(&host.call(3, "call_tool", json!({"name": "board__erase"})).await), "erase");
    assert_eq!(text(&host.call(4, "board__turn", json!({})).await), "turn");
}
