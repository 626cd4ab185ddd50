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

#[tokio::test]
async fn a_shared_name_is_ambiguous_only_among_the_apps_that_the_caller_may_open() {
    let world = three_upstreams().await;
    let host = host(&world).await;
    let refused = host.call(1, "refresh", json!({})).await;
    assert!(refused["error"]["message"].as_str().unwrap().contains("a virtual server"), "{refused}");
    world.fake.deny("board__show");
    assert_eq!(text(&host.call(2, "refresh", json!({})).await), "refresh");
    assert_eq!(world.admitted(), ["chart__refresh"]);
}

#[tokio::test]
async fn the_metadata_of_chatgpt_marks_apps_too() {
    let (mut show, mut save) = (tool("show"), tool("save"));
    show["_meta"] = json!({"openai/outputTemplate": "ui://widget/page.html"});
    save["_meta"] = json!({"openai/visibility": "private"});
    let server = serve(vec![show, save, tool("other")]).await;
    let world = World::new(vec![http("up", server.addr)]).await;
    world.enable_search();
    let host = host(&world).await;
    assert_eq!(host.names("tools/list", "tools").await, ["find_tools", "call_tool", "up__save", "up__show"]);
    assert_eq!(text(&host.call(1, "save", json!({})).await), "save");
}

#[tokio::test]
async fn the_extension_is_declared_to_hosts() {
    let world = World::new(Vec::new()).await;
    let declared =
        |result: &Value| result["capabilities"]["extensions"]["io.modelcontextprotocol/ui"].clone();
    let expected = declared(&json!({"capabilities": of_hosts()}));
    for version in ["2025-06-18", "2025-11-25"] {
        assert_eq!(declared(&world.client("key-ann").initialize_with(version, of_hosts()).await), expected);
    }
    let discovered = world.client("key-ann").ask_sessionless("server/discover", json!({}), &of_hosts()).await;
    assert_eq!(declared(&discovered["result"]), expected);
    assert_eq!(
        world.client("key-ann").initialize("2025-06-18").await["capabilities"].get("extensions"),
        None
    );
}

/// Lists one page with the metadata `ui`, and the resources `SCHEME://…`.
async fn with_resources(tools: Vec<Value>, scheme: &'static str, ui: Value) -> Sessioned {
    Sessioned::new(move |asked| {
        let resource = |uri: &Value| json!({"uri": uri, "name": "page", "text": scheme, "_meta": {"ui": ui}});
        Some(asked.answer(&match asked.message["method"].as_str()? {
            "tools/list" => json!({"tools": tools}),
            "resources/list" => json!({"resources": [resource(&json!(format!("ui://{scheme}/page")))]}),
            "resources/templates/list" => {
                json!({"resourceTemplates": [{"name": "any", "uriTemplate": format!("{scheme}://{{id}}")}]})
            }
            "resources/read" => json!({"contents": [resource(&asked.message["params"]["uri"])]}),
            _ => return None,
        }))
    })
    .await
}

#[tokio::test]
async fn an_app_reads_resources_by_their_original_uris() {
    let videos = with_resources(app_with(&[]), "videos", json!({})).await;
    let maps = with_resources(app_with(&[]), "maps", json!({})).await;
    let plain = with_resources(vec![tool("t")], "notes", json!({})).await;
    let world = World::new(vec![http("a", videos.addr), http("b", maps.addr), http("c", plain.addr)]).await;
    let host = host(&world).await;
    let read = async |client: &Client, uri: &str| client.ask(1, "resources/read", json!({"uri": uri})).await;
    for (uri, source) in [("videos://1", "videos"), ("ui://maps/page", "maps")] {
        let content = &read(&host, uri).await["result"]["contents"][0];
        assert_eq!((&content["uri"], &content["text"]), (&json!(uri), &json!(source)));
    }
    // Of an upstream without an app, of none, and of either app.
    for uri in ["notes://1", "file:///a", "ui://unlisted"] {
        assert_eq!(refusal(&read(&host, uri).await), "upstream_unknown", "{uri}");
    }
    assert_eq!(refusal(&read(&world.ann().await, "videos://1").await), "upstream_unknown");
    world.fake.deny("a__videos://2");
    assert_eq!(refusal(&read(&host, "videos://2").await), "no_permission");
    world.fake.deny("b__show");
    read(&host, "ui://unlisted").await;
    assert_eq!(world.admitted(), ["a__videos://1", "b__ui://maps/page", "a__ui://unlisted"]);
}

#[tokio::test]
async fn only_a_domain_that_depends_on_the_upstreams_url_is_removed() {
    let csp = json!({"connectDomains": ["https://api.example.com"]});
    let (hashed, own) = (
        json!({"csp": csp, "domain": "0f3a.claudemcpcontent.com"}),
        json!({"domain": "https://example.com"}),
    );
    for (ui, expected) in [(hashed, json!({"csp": csp})), (own.clone(), own)] {
        let server = with_resources(app_with(&[]), "maps", ui).await;
        let world = World::new(vec![http("up", server.addr)]).await;
        world.add_server("up", |_| {});
        for path in ["/mcp", "/s/up/mcp"] {
            let mut host = world.client("key-ann");
            host.path = path.to_owned();
            host.initialize_with("2025-11-25", of_hosts()).await;
            let listed = &host.ask(1, "resources/list", json!({})).await["result"]["resources"][0];
            let read = host.ask(2, "resources/read", json!({"uri": listed["uri"]})).await;
            assert_eq!(
                [&listed["_meta"]["ui"], &read["result"]["contents"][0]["_meta"]["ui"]],
                [&expected; 2],
                "{path}"
            );
        }
    }
}
