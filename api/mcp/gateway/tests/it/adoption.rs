//! Tests that a session goes on at another node when its home leaves, dies or is cut off.

use futures_util::future::join_all;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::model::Upstream;
use only1mcp_domain::outcome::Effect;
use only1mcp_gateway::ports::Forwarded;
use serde_json::{Value, json};

use crate::client::{Client, request};
use crate::homes::three;
use crate::programs::text;
use crate::real::serve;
use crate::scripted::{Scripted, always, text_result};
use crate::world::{World, http, until};

fn at(client: &Client, world: &World) -> Client {
    let mut client = client.clone();
    client.addr = world.addr;
    client
}

fn cut_off(node: &World, others: [&World; 2]) {
    node.homes.0.lock().clear();
    for other in others {
        other.homes.0.lock().remove(&node.fake.node);
    }
}

fn node_of(answer: &Value) -> u64 {
    answer["result"]["_meta"]["only1mcp/receipt"]["node"].as_u64().unwrap_or_else(|| panic!("{answer}"))
}

fn stateful(id: &str, server: &Scripted) -> Upstream {
    let mut upstream = http(id, server.addr);
    upstream.handling.stateful = true;
    upstream
}

fn last_capabilities(server: &Scripted) -> Value {
    serde_json::from_str::<Value>(server.texts("initialize").last().unwrap()).unwrap()["params"]["capabilities"].take()
}

#[tokio::test]
async fn one_node_adopts_a_session_with_all_that_its_client_has_set() {
    let server = always(text_result("ok")).await;
    *server.capabilities.lock() = json!({"tools": {}, "logging": {}, "resources": {"subscribe": true}});
    let (home, second, third, _) = three(vec![http("up", server.addr)]).await;
    let (mut client, capabilities) =
        (home.client("key-ann"), json!({"roots": {}, "experimental": {"x": {}}}));
    client.initialize_with("2025-11-25", capabilities.clone()).await;
    for uri in ["up+file:///denied", "up+file:///ended", "up+file:///kept"] {
        client.ask(1, "resources/subscribe", json!({"uri": uri})).await;
    }
    client.ask(2, "resources/unsubscribe", json!({"uri": "up+file:///ended"})).await;
    client.ask(3, "logging/setLevel", json!({"level": "error"})).await;
    cut_off(&home, [&second, &third]);
    server.seen.lock().clear();
    let clients = [&second, &third, &second, &third].map(|world| {
        world.fake.deny("up__file:///denied");
        at(&client, world)
    });
    let answers = join_all((4..).zip(&clients).map(|(id, client)| client.call(id, "up__t", json!({})))).await;
    assert!(answers.iter().all(|answer| node_of(answer) == node_of(&answers[0])));
    until("the subscription", || !server.texts("resources/subscribe").is_empty()).await;
    assert!(
        server.texts("resources/subscribe")[0].contains("kept")
            && server.texts("logging/setLevel")[0].contains("error")
    );
    assert_eq!((server.texts("initialize").len(), last_capabilities(&server)), (1, capabilities));

    let mut resuming = at(&client, &second);
    resuming.set("last-event-id", "0-7");
    assert_eq!(resuming.get().await.message().await["method"], "notifications/tools/list_changed");
    // The first home is reached again, and gives up its own.
    second.homes.0.lock().insert(home.fake.node, home.gateway.clone());
    until("the old upstream session's end", || *server.deleted.lock() == 1).await;
}

#[tokio::test]
async fn only_a_stateful_upstream_that_was_called_fails() {
    let server = always(text_result("ok")).await;
    let (home, second, third, client) =
        three(vec![stateful("used", &server), stateful("unused", &server), http("up", server.addr)]).await;
    for id in 1..=2 {
        assert_eq!(text(&client.call(id, "used__t", json!({})).await), "ok");
    }
    cut_off(&home, [&second, &third]);
    let client = at(&client, &second);
    let lost = json!({"code": "upstream_state_lost", "upstream": "used"});
    for tool in ["unused__t", "up__t"] {
        assert_eq!(client.call(3, "used__t", json!({})).await["error"]["data"], lost);
        assert_eq!(text(&client.call(4, tool, json!({})).await), "ok");
    }
    assert_eq!(text(&second.ann().await.call(1, "used__t", json!({})).await), "ok");
}

#[tokio::test]
async fn the_token_alone_carries_a_session_over_a_restart() {
    let server = always(text_result("ok")).await;
    let upstreams = vec![http("up", server.addr), stateful("browser", &server)];
    let (before, after) = (World::new(upstreams.clone()).await, World::new(upstreams).await);
    let capabilities = json!({"roots": {"listChanged": true}, "elicitation": {"url": {}}, "sampling": {}});
    let mut client = before.client("key-ann");
    client.initialize_with("2025-11-25", capabilities.clone()).await;
    let client = at(&client, &after);
    *after.fake.is_cut_off.lock() = true;
    assert_eq!((client.get().await.status, after.gateway.metrics().sessions_open), (503, 0));
    *after.fake.is_cut_off.lock() = false;
    assert_eq!(text(&client.call(1, "up__t", json!({})).await), "ok");
    assert_eq!(last_capabilities(&server), capabilities);
    assert_eq!(client.call(2, "browser__t", json!({})).await["error"]["data"]["code"], "upstream_state_lost");
}

#[tokio::test]
async fn a_leaving_home_passes_new_calls_on_and_finishes_its_own() {
    let (home, second, third, client) = three(vec![http("up", serve().await.0)]).await;
    let mut asking = Vec::new();
    for (id, through) in (1..).zip([&home, &second, &third]) {
        let mut call = client.post(&request(id, "tools/call", json!({"name": "up__ask"}))).await;
        asking.push((call.message().await, call, at(&client, through)));
    }
    home.gateway.drain();
    for (question, call, through) in asking {
        assert_ne!(node_of(&through.call(9, "up__echo", json!({})).await), 1);
        through.post(&json!({"jsonrpc": "2.0", "id": question["id"], "result": {"action": "decline"}})).await;
        assert_eq!(node_of(&call.value().await), 1);
    }
    assert_ne!(node_of(&home.ann().await.call(1, "up__echo", json!({})).await), 1);
    // What it has passed on does not keep it beyond its time.
    let mut passed_on = client.post(&request(10, "tools/call", json!({"name": "up__ask"}))).await;
    passed_on.message().await;
    home.shutdown().await;
    assert_eq!(passed_on.value().await["error"]["data"]["code"], "node_leaving");
}

#[tokio::test]
async fn a_node_that_does_not_serve_the_tenant_gets_nothing() {
    let (home, second, third, client) = three(vec![http("up", serve().await.0)]).await;
    for abroad in [&second, &third] {
        *abroad.fake.sessions_refused.lock() = Some(Reason::WrongRegion);
    }
    home.gateway.drain();
    assert_eq!(client.call(1, "up__echo", json!({})).await["error"]["data"]["code"], "draining");
    assert_eq!(home.gateway.metrics().forwarded, 0);
}

/// INVARIANT: P4
#[tokio::test]
async fn a_session_that_lost_its_authority_does_not_come_back() {
    let world = World::new(Vec::new()).await;
    let client = world.ann().await;
    *world.fake.sessions_refused.lock() = Some(Reason::KeyRevoked);
    world.fake.effects.send(Effect::PolicyChanged { tenant: None }).unwrap();
    until("its end", || world.gateway.metrics().sessions_open == 0).await;
    *world.fake.sessions_refused.lock() = None;
    assert_eq!(client.get().await.status, 404);
}

/// A node that is not looking for the home would pass a 404 that names it on to its client.
#[tokio::test]
async fn a_forwarded_request_that_names_no_home_is_forwarded_again() {
    let (_home, second, _third, client) = three(Vec::new()).await;
    let headers = client.headers.into_iter().chain([("mcp-session-id".to_owned(), client.session.unwrap())]);
    let headers = headers.map(|(name, value)| (name, value.into())).collect();
    let request = Forwarded {
        method: "GET".to_owned(),
        headers,
        body: "".into(),
        source: None,
        tenant: None,
        copy: false,
    };
    assert_eq!(second.gateway.handle_forwarded(request).await.status, 200);
}
