//! Tests that nobody waits for a slow server, and that a call lives as long as something happens.

use std::time::Duration;

use only1mcp_domain::ids::PrincipalId;
use serde_json::json;
use tokio::sync::watch;

use crate::client::request;
use crate::programs::{program, text};
use crate::real::serve;
use crate::scripted::{Scripted, always, json_body, status};
use crate::sessioned::Sessioned;
use crate::world::{World, http, until};

/// A server that lists the tool in the channel, and hangs while there is none.
async fn listing(first: &'static str) -> (Scripted, watch::Sender<Option<&'static str>>) {
    let (tool, watched) = watch::channel(Some(first));
    let server = Scripted::new(move |message| {
        let mut watched = watched.clone();
        Box::pin(async move {
            let name = *watched.wait_for(Option::is_some).await.unwrap();
            let result = json!({"tools": [{"name": name, "inputSchema": {"type": "object"}}]});
            json_body(json!({"jsonrpc": "2.0", "id": message["id"], "result": result}).to_string())
        })
    });
    (server.await, tool)
}

/// A list that waited for the one that hangs would outlast the test's patience.
#[tokio::test]
async fn a_list_over_fifty_upstreams_does_not_wait_for_one() {
    let (slow, tool) = listing("old").await;
    let quick = always(json!({"tools": [{"name": "t", "inputSchema": {"type": "object"}}]})).await;
    let upstreams = (1..50).map(|n| http(&format!("up{n}"), quick.addr)).chain([http("slow", slow.addr)]);
    let world = World::with(1, upstreams.collect(), |config| {
        (config.list_ms_max, config.known_list_ms_max, config.list_ttl_unannounced_ms) = (600_000, 10, 0)
    })
    .await;
    let first = world.ann().await.names("tools/list", "tools").await;
    assert_eq!((first.len(), &*first[0]), (50, "slow__old"));
    tool.send_replace(None);
    let client = world.ann().await;
    assert_eq!(client.names("tools/list", "tools").await, first);
    tool.send_replace(Some("new"));
    assert_eq!(client.get().await.message().await["method"], "notifications/tools/list_changed");
    assert_eq!(client.names("tools/list", "tools").await[0], "slow__new");
    world.shutdown().await;
}

/// A client would keep an empty list, and so have no tools after the next login.
#[tokio::test]
async fn a_caller_who_is_revoked_during_a_list_gets_an_error() {
    let (server, tool) = listing("t").await;
    let world = World::new(vec![http("up", server.addr)]).await;
    tool.send_replace(None);
    let client = world.ann().await;
    let revoke = async {
        until("the upstream's list", || !server.texts("tools/list").is_empty()).await;
        world.fake.barred.lock().insert(PrincipalId::new("ann").unwrap());
        tool.send_replace(Some("t"));
    };
    let (answer, ()) = tokio::join!(biased; client.ask(1, "tools/list", json!({})), revoke);
    assert_eq!(answer["error"]["data"]["code"], "principal_disabled", "{answer}");
    world.shutdown().await;
}

/// INVARIANT: P7
#[tokio::test]
async fn a_list_that_a_client_may_have_shaped_is_given_to_no_other() {
    let (server, tool) = listing("for-all").await;
    let world = World::with(1, vec![http("up", server.addr)], |config| config.known_list_ms_max = 0).await;
    world.ann().await.names("tools/list", "tools").await;
    tool.send_replace(Some("for-one"));
    let one = world.ann().await;
    one.call(1, "up__t", json!({})).await;
    while one.names("tools/list", "tools").await != ["up__for-one"] {}
    let mut special = world.client("key-bob");
    special.initialize_with("2025-11-25", json!({"experimental": {"x": {}}})).await;
    while special.names("tools/list", "tools").await != ["up__for-one"] {}
    tool.send_replace(None);
    assert_eq!(world.ann().await.names("tools/list", "tools").await, ["up__for-all"]);
    world.shutdown().await;
}

/// Servers offer some tools only to clients that can be asked, and some clients never list again.
#[tokio::test]
async fn a_list_for_other_capabilities_does_not_cut_the_wait_short() {
    let (server, tool) = listing("plain").await;
    let world = World::with(1, vec![http("up", server.addr)], |config| config.known_list_ms_max = 0).await;
    let mut plain = world.client("key-bob");
    plain.initialize_with("2025-11-25", json!({})).await;
    plain.names("tools/list", "tools").await;
    tool.send_replace(Some("asking"));
    assert_eq!(world.ann().await.names("tools/list", "tools").await, ["up__asking"]);
}

#[tokio::test]
async fn the_first_list_waits_for_the_start_of_the_only_upstream() {
    let world = World::with(1, vec![program("sleep 0.5", "")], |config| {
        (config.list_ms_max, config.sole_start_ms_max) = (0, 10_000);
    })
    .await;
    let first = world.client("key-ann").ask_sessionless("tools/list", json!({}), &json!({})).await;
    assert_eq!(first["result"]["tools"][0]["name"], "up__t", "{first}");
    world.shutdown().await;
}

#[tokio::test]
async fn no_cache_hides_a_resource_that_a_call_has_added() {
    let server = always(json!({"tools": [], "resources": [], "content": []})).await;
    let world =
        World::with(1, vec![http("up", server.addr)], |config| config.list_ttl_unannounced_ms = 600_000)
            .await;
    let (client, none) = (world.client("key-ann"), json!({}));
    for lists in 1..=2 {
        client.ask_sessionless("tools/call", json!({"name": "up__t"}), &none).await;
        assert_eq!(client.ask_sessionless("resources/list", json!({}), &none).await["result"]["ttlMs"], 0);
        assert_eq!(server.texts("resources/list").len(), lists);
    }
}

#[tokio::test]
async fn failed_starts_of_one_session_refuse_no_other() {
    let server =
        Sessioned::new(|asked| asked.message["params"]["capabilities"].get("roots").map(|_| status(500)))
            .await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let (mut unlucky, other) = (world.client("key-bob"), world.ann().await);
    unlucky.initialize_with("2025-11-25", json!({"roots": {}})).await;
    while !unlucky.call(1, "up__t", json!({})).await["error"].to_string().contains("failed before") {}
    assert!(other.call(1, "up__t", json!({})).await.get("result").is_some());
    world.shutdown().await;
}

#[tokio::test]
async fn a_warm_program_has_started_before_its_client_comes() {
    let file = std::env::temp_dir().join(format!("only1mcp-warm-{}", std::process::id()));
    let mut warm = program(&format!("echo $$ >> {}", file.display()), "answer $$");
    warm.handling.warm = true;
    let started =
        || std::fs::read_to_string(&file).unwrap_or_default().lines().map(str::to_owned).collect::<Vec<_>>();
    let has_ended = |pid: &String| !std::path::Path::new("/proc").join(pid).exists();
    let world = World::new(vec![warm]).await;
    // The first process only returns its lists.
    for spare in 1..=2 {
        until("a spare process", || started().len() == spare + 1).await;
        let client = world.ann().await;
        assert_eq!(text(&client.call(1, "up__t", json!({})).await), started()[spare]);
        client.send(http::Method::DELETE, "").await;
        until("its end", || has_ended(&started()[spare])).await;
    }
    world.shutdown().await;
    assert!(started().iter().all(has_ended));
    std::fs::remove_file(file).unwrap();
}

#[tokio::test]
async fn progress_keeps_a_call_alive_until_the_limit_on_the_whole() {
    let progress = r#"printf '{"jsonrpc":"2.0","method":"notifications/progress","params":{"progressToken":%s,"progress":1}}\n' "$id""#;
    let mut up = program(
        "",
        &format!("case $line in *lively*progressToken*) while :; do {progress}; sleep 0.05; done ;; esac"),
    );
    (up.handling.silence_timeout_ms, up.call_timeout_ms) = (1_500, 4_000);
    let world = World::new(vec![up]).await;
    let ended_by = async |how| {
        world.ann().await.call(1, "up__t", json!({"how": how})).await["error"]["data"]["limit"].take()
    };
    assert_eq!(
        tokio::join!(ended_by("silent"), ended_by("lively")),
        (json!("silence_timeout"), json!("call_timeout"))
    );
    world.shutdown().await;
}

#[tokio::test]
async fn an_open_question_is_no_silence() {
    let mut up = http("up", serve().await.0);
    up.handling.silence_timeout_ms = 1_000;
    let world = World::new(vec![up]).await;
    let client = world.ann().await;
    let mut call = client.post(&request(1, "tools/call", json!({"name": "up__ask"}))).await;
    let question = call.message().await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    client.post(&json!({"jsonrpc": "2.0", "id": question["id"], "result": {"action": "decline"}})).await;
    assert_eq!(text(&call.value().await), "Ok(None)");
    world.shutdown().await;
}
