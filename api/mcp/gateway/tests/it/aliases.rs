//! Tests that tools whose names clients reject are listed under aliases, and are decided under their real names.

use only1mcp_domain::limits::TOOL_NAME_BYTES_MAX;
use serde_json::{Value, json};

use crate::programs::text;
use crate::tools::{serve, tool};
use crate::world::{World, http, shared};

const DOTTED: &str = "up__a_b_6169fb0e";

async fn with_tools(id: &str, names: &[&str]) -> World {
    World::new(vec![http(id, serve(names.iter().copied().map(tool).collect()).await.addr)]).await
}

fn is_accepted(name: &str) -> bool {
    name.len() <= 64 && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c))
}

#[tokio::test]
async fn aliases_and_real_names_reach_the_same_tool() {
    let (long, longer) = ("x".repeat(61), "x".repeat(62));
    let names = ["a.b", "a/b", "größe", &long, &longer, "a_b", "b_0123abcd"];
    for id in ["up", &"u".repeat(32)] {
        let world = with_tools(id, &names).await;
        let client = world.ann().await;
        let listed = client.names("tools/list", "tools").await;
        assert_eq!(listed.len(), names.len());
        for (shown, own) in listed.iter().zip(names) {
            let real = format!("{id}__{own}");
            assert!(is_accepted(shown) && (*shown == real) == is_accepted(&real), "{shown}");
            for name in [shown, &real] {
                assert_eq!(text(&client.call(1, name, json!({})).await), own);
                assert_eq!(world.admitted().last(), Some(&real));
            }
        }
    }
}

#[tokio::test]
async fn sessionless_clients_list_and_call_aliases() {
    let up = http("up", serve(vec![tool("a.b")]).await.addr);
    for up in [up.clone(), shared(up)] {
        let world = World::new(vec![up]).await;
        let (client, none) = (world.client("key-ann"), json!({}));
        // A client may have stored the alias, so no list comes first.
        assert_eq!(text(&client.ask_sessionless("tools/call", json!({"name": DOTTED}), &none).await), "a.b");
        assert_eq!(world.admitted(), ["up__a.b"]);
        let listed = client.ask_sessionless("tools/list", json!({}), &none).await;
        assert_eq!(listed["result"]["tools"][0]["name"], DOTTED);
    }
}

#[tokio::test]
async fn policy_decides_on_the_real_name() {
    let server = serve(vec![tool("a.b")]).await;
    let world = World::new(vec![http("up", server.addr)]).await;
    world.fake.deny("up__a.b");
    let client = world.ann().await;
    assert_eq!(client.names("tools/list", "tools").await, [""; 0]);
    assert_eq!(client.call(1, DOTTED, json!({})).await["error"]["data"]["code"], "no_permission");
    assert_eq!(server.count("tools/call"), 0);
}

#[tokio::test]
async fn virtual_servers_alias_the_names_that_they_show() {
    let world = with_tools("up", &["a.b", "a/b", "plain"]).await;
    world.add_server("up", |_| {});
    world.add_server("some", |server| {
        server.upstream.clear();
        server.items = vec!["up__a/b".into(), "up__plain".into()];
        server.names = [("up__a/b".into(), "slash".into()), ("up__plain".into(), "my.plain".into())].into();
    });
    for (server, tools) in [
        ("up", &[("a_b_6169fb0e", "a.b"), ("a_b_7ffb9b06", "a/b"), ("plain", "plain")][..]),
        ("some", &[("slash", "a/b"), ("my_plain_", "plain")]),
    ] {
        let mut client = world.client("key-ann");
        client.path = format!("/s/{server}/mcp");
        client.initialize("2025-11-25").await;
        let listed = client.names("tools/list", "tools").await;
        assert_eq!(listed.len(), tools.len());
        for (shown, (start, own)) in listed.iter().zip(tools) {
            assert!(shown.starts_with(start), "{shown}");
            assert_eq!(text(&client.call(1, shown, json!({})).await), *own);
        }
        if server == "some" {
            assert_eq!(client.call(2, DOTTED, json!({})).await["error"]["data"]["code"], "upstream_unknown");
        }
    }
}

#[tokio::test]
async fn the_search_finds_and_calls_aliases() {
    let server = serve(vec![tool("a.b"), tool("other")]).await;
    let world = World::new(vec![http("up", server.addr)]).await;
    world.enable_search();
    let client = world.ann().await;
    let found = client.call(1, "find_tools", json!({"query": "b"})).await;
    assert_eq!(serde_json::from_str::<Value>(text(&found)).unwrap()["tools"][0]["name"], DOTTED);
    assert_eq!(text(&client.call(2, "call_tool", json!({"name": DOTTED})).await), "a.b");
    assert_eq!(world.admitted(), ["up__a.b"]);
    let sent = server.seen.lock().iter().find(|asked| asked.is("tools/call")).unwrap().clone();
    assert_eq!(sent.message["params"], json!({"name": "a.b", "arguments": {}}));
}

#[tokio::test]
async fn an_alias_does_not_lift_the_bound_on_names() {
    let (longest, too_long) = ("x".repeat(TOOL_NAME_BYTES_MAX), "x".repeat(TOOL_NAME_BYTES_MAX + 1));
    let world = with_tools("up", &[&longest, &too_long]).await;
    let client = world.ann().await;
    let listed = client.names("tools/list", "tools").await;
    assert_eq!(text(&client.call(1, &listed[0], json!({})).await), longest);
    assert_eq!(text(&client.call(2, &listed[1], json!({})).await), listed[1].strip_prefix("up__").unwrap());
}
