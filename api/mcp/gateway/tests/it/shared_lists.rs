//! Tests of listing connections: who shares one, who is notified, and when it ends.

use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::future::join_all;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Catalog, Flow, OAuth, Upstream};
use only1mcp_domain::outcome::Effect;
use only1mcp_domain::state::Versioned;
use serde_json::{Value, json};
use tokio::time::{Duration, sleep};

use crate::client::Client;
use crate::scripted::{Scripted, json_body, text_result};
use crate::world::{World, http, until};

const CHANGED: &str = r#"{"jsonrpc":"2.0","method":"notifications/tools/list_changed"}"#;

/// Starts a server whose only tool is named after the number of the list request, so equal lists show one request.
async fn numbering() -> Scripted {
    let lists = AtomicUsize::new(1);
    let server = Scripted::new(move |message| {
        let result = if message["method"] == "tools/list" {
            let name = lists.fetch_add(1, Ordering::SeqCst).to_string();
            json!({"tools": [{"name": name, "inputSchema": {"type": "object"}}]})
        } else {
            text_result("ok")
        };
        let text = json!({"jsonrpc": "2.0", "id": message["id"], "result": result}).to_string();
        Box::pin(async move { json_body(text) })
    })
    .await;
    *server.capabilities.lock() = json!({"tools": {"listChanged": true}, "logging": {}});
    server.listens.store(true, Ordering::SeqCst);
    server
}

fn opened(server: &Scripted) -> u32 {
    *server.initialized.lock()
}

fn closed(server: &Scripted) -> u32 {
    *server.deleted.lock()
}

async fn tool(client: &Client) -> String {
    client.names("tools/list", "tools").await.concat()
}

async fn session(world: &World, key: &str, version: &str, capabilities: Value) -> Client {
    let mut client = world.client(key);
    client.initialize_with(version, capabilities).await;
    client
}

async fn of(world: &World, key: &str) -> Client {
    session(world, key, "2025-11-25", json!({"roots": {}})).await
}

#[tokio::test]
async fn concurrent_first_lists_cause_one_request() {
    let server = numbering().await;
    let mut up = http("up", server.addr);
    // Lists carry neither.
    (up.handling.identity_header, up.handling.forward_headers) = ("x-identity".into(), vec!["x-team".into()]);
    let world = World::new(vec![up]).await;
    let clients = join_all(["key-ann", "key-bob"].repeat(10).into_iter().map(|key| of(&world, key))).await;
    assert_eq!(join_all(clients.iter().map(tool)).await, ["up__1"; 20]);
    assert_eq!((opened(&server), server.texts("tools/list").len()), (1, 1));
    world.shutdown().await;
}

/// INVARIANT: P7
#[tokio::test]
async fn a_session_that_has_called_sees_its_own_list_and_no_other_does() {
    let server = numbering().await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let (ann, bob) = (of(&world, "key-ann").await, of(&world, "key-bob").await);
    assert_eq!(tool(&ann).await, "up__1");
    ann.call(1, "up__1", json!({})).await;
    assert_eq!(opened(&server), 2, "the call used the listing connection");
    assert_eq!([tool(&ann).await, tool(&bob).await], ["up__2", "up__1"]);
    assert_eq!(tool(&of(&world, "key-ann").await).await, "up__1");
    world.shutdown().await;
}

/// INVARIANT: P7
#[tokio::test]
async fn tenants_versions_and_capabilities_share_no_list() {
    let server = numbering().await;
    let world = World::new(vec![Upstream { tenant: TenantId::system(), ..http("up", server.addr) }]).await;
    // Pins need a cluster, and their review would list too.
    let key = (TenantId::system(), RecordId::new("catalogue").unwrap());
    let value = Catalog { pin_tools: Some(false), ..Catalog::new(key.0.clone(), key.1.clone()) };
    world.fake.state.lock().plain.catalogs.insert(key, Versioned { revision: 1, value });
    let kinds = [
        ("key-ann", "2025-11-25", json!({})),
        ("key-eve", "2025-11-25", json!({})),
        ("key-ann", "2025-06-18", json!({})),
        ("key-ann", "2025-11-25", json!({"sampling": {}})),
    ];
    for _ in 0..2 {
        for (number, (key, version, capabilities)) in (1..).zip(&kinds) {
            let client = session(&world, key, version, capabilities.clone()).await;
            assert_eq!(tool(&client).await, format!("up__{number}"));
            let stated: Value = serde_json::from_str(&server.texts("initialize")[number - 1]).unwrap();
            assert_eq!(stated["params"]["protocolVersion"], *version);
            assert_eq!(stated["params"]["capabilities"], *capabilities);
        }
    }
    assert_eq!(opened(&server), 4);
    world.shutdown().await;
}

/// INVARIANT: P7
#[tokio::test]
async fn personal_and_stateful_upstreams_share_no_list() {
    for (flow, stateful, second) in [
        (Some(Flow::Login), false, "up__2"),
        (Some(Flow::TokenExchange), false, "up__2"),
        (None, true, "up__2"),
        (Some(Flow::ClientCredentials), false, "up__1"),
    ] {
        let server = numbering().await;
        let mut up = http("up", server.addr);
        (up.handling.oauth, up.handling.stateful) = (flow.map(|flow| Box::new(OAuth::new(flow))), stateful);
        let world = World::new(vec![up]).await;
        assert_eq!(tool(&of(&world, "key-ann").await).await, "up__1");
        assert_eq!(tool(&of(&world, "key-bob").await).await, second, "{flow:?}");
        world.shutdown().await;
    }
}

/// INVARIANT: P7
#[tokio::test]
async fn an_upstream_that_asks_for_roots_gets_a_connection_per_session() {
    let server = numbering().await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let ann = of(&world, "key-ann").await;
    let mut stream = ann.get().await;
    assert_eq!(tool(&ann).await, "up__1");
    server.say(r#"{"jsonrpc":"2.0","id":"p","method":"ping"}"#).await;
    until("the answer", || server.seen.lock().iter().any(|(message, _)| message["id"] == "p")).await;
    assert_eq!((tool(&ann).await.as_str(), opened(&server)), ("up__1", 1));

    server.say(r#"{"jsonrpc":"2.0","id":7,"method":"roots/list"}"#).await;
    assert_eq!(stream.message().await["method"], "notifications/tools/list_changed");
    until("a connection in place of the shared one", || (opened(&server), closed(&server)) == (2, 1)).await;
    assert_eq!([tool(&ann).await, tool(&of(&world, "key-bob").await).await], ["up__2", "up__3"]);
    assert_eq!(opened(&server), 3);
    world.shutdown().await;
}

#[tokio::test]
async fn changes_reach_the_sessions_that_have_listed() {
    let server = numbering().await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let [ann, bob, other] =
        [of(&world, "key-ann").await, of(&world, "key-bob").await, of(&world, "key-bob").await];
    let (mut streams, mut silent) = ([ann.get().await, bob.get().await], other.get().await);
    assert_eq!([tool(&ann).await, tool(&bob).await], ["up__1"; 2]);
    server
        .say(r#"{"jsonrpc":"2.0","method":"notifications/message","params":{"level":"error","data":1}}"#)
        .await;
    server.say(CHANGED).await;
    for stream in &mut streams {
        assert_eq!(stream.message().await.to_string(), CHANGED);
    }
    assert!(silent.is_silent(50).await);
    assert_eq!([tool(&ann).await, tool(&bob).await], ["up__2"; 2]);
    world.shutdown().await;
}

#[tokio::test]
async fn a_changed_or_removed_upstream_loses_its_listing_connection() {
    let server = numbering().await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let ann = world.ann().await;
    assert_eq!(tool(&ann).await, "up__1");
    let changed = Upstream { description: "new".into(), ..http("up", server.addr) };
    for (count, upstreams, listed) in [(1, vec![changed.into()], "up__2"), (2, Vec::new(), "")] {
        *world.fake.upstreams.lock() = upstreams;
        world.fake.effects.send(Effect::UpstreamsChanged { tenant: TenantId::new("acme").unwrap() }).unwrap();
        until("the connection's end", || closed(&server) == count).await;
        assert_eq!(tool(&ann).await, listed);
    }
    world.shutdown().await;
}

#[tokio::test]
async fn a_listing_connection_ends_when_no_session_needs_it() {
    let server = numbering().await;
    let world = World::with(1, vec![http("up", server.addr)], |config| config.listing_idle_ms = 0).await;
    let (ann, bob) = (of(&world, "key-ann").await, of(&world, "key-bob").await);
    assert_eq!([tool(&ann).await, tool(&bob).await], ["up__1"; 2]);
    ann.send(http::Method::DELETE, "").await;
    sleep(Duration::from_millis(200)).await;
    assert_eq!(closed(&server), 0);
    bob.call(1, "up__1", json!({})).await;
    until("its end", || closed(&server) == 1).await;
    world.shutdown().await;
}

#[tokio::test]
async fn idle_listings_max_is_met_on_both_sides() {
    let server = numbering().await;
    let world = World::with(1, vec![http("up", server.addr)], |config| config.idle_listings_max = 2).await;
    let list_as = async |kind: u32| {
        let client = session(&world, "key-ann", "2025-11-25", json!({"experimental": {"kind": kind}})).await;
        let listed = tool(&client).await;
        client.send(http::Method::DELETE, "").await;
        listed
    };
    for kind in [1, 2, 1, 2, 3] {
        assert_eq!(list_as(kind).await, format!("up__{kind}"));
    }
    until("the end of the least recently used", || closed(&server) == 1).await;
    assert_eq!([list_as(2).await, list_as(3).await, list_as(1).await], ["up__2", "up__3", "up__4"]);
    world.shutdown().await;
}

#[tokio::test]
async fn listing_age_ms_max_is_met_on_both_sides() {
    for (age_ms, connections) in [(600_000, 1), (0, 2)] {
        let server = numbering().await;
        let world = World::with(1, vec![http("up", server.addr)], |config| {
            (config.listing_age_ms_max, config.list_ttl_ms) = (age_ms, 0);
        })
        .await;
        let (ann, bob) = (of(&world, "key-ann").await, of(&world, "key-bob").await);
        assert_eq!([tool(&ann).await, tool(&bob).await], ["up__1", "up__2"]);
        assert_eq!(opened(&server), connections);
        if connections == 2 {
            assert_eq!(ann.get().await.message().await.to_string(), CHANGED);
            until("the old connection's end", || closed(&server) == 1).await;
        }
        world.shutdown().await;
    }
}

#[tokio::test]
async fn a_new_session_does_not_inherit_a_backoff() {
    let attempts = AtomicUsize::new(0);
    let server = crate::sessioned::Sessioned::new(move |asked| {
        (asked.is("initialize") && attempts.fetch_add(1, Ordering::SeqCst) == 0).then(|| {
            let mut busy = crate::scripted::status(503);
            busy.headers_mut().insert("retry-after", 30.into());
            busy
        })
    })
    .await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let first = world.ann().await;
    assert_eq!([tool(&first).await, tool(&first).await], [""; 2]);
    assert_eq!(tool(&world.ann().await).await, "up__t");
    world.shutdown().await;
}

#[tokio::test]
async fn the_log_level_precedes_the_first_call() {
    let server = numbering().await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let ann = world.ann().await;
    tool(&ann).await;
    ann.ask(1, "logging/setLevel", json!({"level": "debug"})).await;
    assert!(server.texts("logging/setLevel").is_empty(), "the listing connection got one session's level");
    ann.call(2, "up__1", json!({})).await;
    let seen = server.seen.lock().clone();
    let last: Vec<_> = seen.iter().rev().take(2).map(|(message, _)| &message["method"]).collect();
    assert_eq!(last, ["tools/call", "logging/setLevel"]);
    world.shutdown().await;
}

#[tokio::test]
async fn the_first_call_waits_for_the_listening_stream_up_to_listen_ms_max() {
    for listen_ms_max in [600_000, 10] {
        let server = numbering().await;
        server.holds_stream.send_replace(true);
        let world =
            World::with(1, vec![http("up", server.addr)], |config| config.listen_ms_max = listen_ms_max)
                .await;
        let ann = world.ann().await;
        let call = tokio::spawn(async move { ann.call(1, "up__1", json!({})).await });
        if listen_ms_max > 10 {
            until("the handshake", || !server.texts("notifications/initialized").is_empty()).await;
            sleep(Duration::from_millis(100)).await;
            assert!(server.texts("tools/call").is_empty());
            server.holds_stream.send_replace(false);
        }
        assert!(call.await.unwrap().get("result").is_some());
        world.shutdown().await;
    }
}

/// Without annotations, a role's condition on them fails.
#[tokio::test]
async fn a_first_call_that_connects_slowly_is_decided_with_annotations() {
    let server = numbering().await;
    let world = World::with(1, vec![http("up", server.addr)], |config| {
        (config.list_ms_max, config.listen_ms_max) = (1_000, 1_500);
    })
    .await;
    *world.fake.asks_for_hints.lock() = true;
    let ann = world.ann().await;
    assert_eq!(tool(&ann).await, "up__1");
    server.holds_stream.send_replace(true);
    ann.call(1, "up__1", json!({})).await;
    assert!(world.fake.admitted.lock()[0].hints.is_some());
    world.shutdown().await;
}
