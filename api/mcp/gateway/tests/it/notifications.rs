//! Tests of notifications that have no meaning for the gateway, in both directions. They pass only to
//! where they are allowed.

use std::sync::atomic::Ordering;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::outcome::Effect;
use serde_json::{Value, json};

use crate::client::{Client, request};
use crate::fake::Seal;
use crate::scripted::{Scripted, always, json_body, sse_body, text_result};
use crate::world::{World, http, impatient, shared, until};

const CUSTOM: &str = "notifications/x-team/note";

async fn notify(client: &Client, text: &str) -> u16 {
    client.send(http::Method::POST, text.to_owned()).await.status
}

fn note(text: &str) -> String {
    json!({"jsonrpc": "2.0", "method": CUSTOM, "params": {"text": text}}).to_string()
}

#[tokio::test]
async fn custom_notification_reaches_only_admitted_upstreams() {
    let used = always(text_result("ok")).await;
    let (listed, all, other) =
        (always(json!({"tools": []})).await, always(text_result("ok")).await, used.clone());
    let upstreams = vec![http("listed", listed.addr), shared(http("all", all.addr)), http("used", used.addr)];
    let world = World::new(upstreams).await;
    let (client, neighbour) = (world.ann().await, world.ann().await);
    // Opens a listing connection to `listed`, on which no call is admitted.
    client.ask(1, "tools/list", json!({})).await;
    assert_eq!(notify(&client, &note("too early")).await, 202);
    client.call(2, "all__t", json!({})).await;
    client.call(3, "used__t", json!({})).await;
    neighbour.call(3, "used__t", json!({})).await;
    let text = r#"{"jsonrpc":"2.0","x-top":1.50,"method":"notifications/x-team/note","params":{"n": 1.000,"big":98765432109876543210,"_meta":{"k":1e5}},"after":[ ]}"#;
    assert_eq!(notify(&client, text).await, 202);
    // The upstream has received it once by the time it is answered: the same values in a new envelope.
    let sent = r#"{"jsonrpc":"2.0","method":"notifications/x-team/note","params":{"n":1.000,"big":98765432109876543210,"_meta":{"k":1e5}}}"#;
    assert_eq!(other.texts(CUSTOM), [sent]);
    assert_eq!(*listed.initialized.lock(), 1);
    assert!(listed.texts(CUSTOM).is_empty() && all.texts(CUSTOM).is_empty());
    world.shutdown().await;
}

#[tokio::test]
async fn custom_notification_opens_no_connection() {
    let upstream = always(text_result("ok")).await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let client = world.ann().await;
    assert_eq!(notify(&client, &note("nobody there")).await, 202);
    assert_eq!(*upstream.initialized.lock(), 0);
    world.shutdown().await;
}

#[tokio::test]
async fn runs_of_others_leave_a_session_alone() {
    let upstream = always(text_result("ok")).await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let client = world.ann().await;
    client.call(1, "up__t", json!({})).await;
    world.fake.effects.send(Effect::RunsChanged { tenant: TenantId::new("acme").unwrap() }).unwrap();
    while !world.fake.effects.is_empty() {
        tokio::task::yield_now().await;
    }
    assert_eq!(notify(&client, &note("still admitted")).await, 202);
    assert_eq!(upstream.texts(CUSTOM).len(), 1);
    world.shutdown().await;
}

#[tokio::test]
async fn policy_change_outdates_earlier_admissions() {
    let upstream = always(text_result("ok")).await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let client = world.ann().await;
    let mut stream = client.get().await;
    client.call(1, "up__t", json!({})).await;
    let moved = Effect::PolicyChanged { tenant: Some(TenantId::new("acme").unwrap()) };
    world.fake.effects.send(moved).unwrap();
    // The announcement comes after the change took effect.
    assert_eq!(stream.message().await["method"], "notifications/tools/list_changed");
    assert_eq!(notify(&client, &note("no more")).await, 202);
    assert!(upstream.texts(CUSTOM).is_empty());
    client.call(2, "up__t", json!({})).await;
    assert_eq!(notify(&client, &note("again")).await, 202);
    assert_eq!(upstream.texts(CUSTOM).len(), 1);
    world.shutdown().await;
}

#[tokio::test]
async fn notification_bytes_max_is_met_on_both_sides() {
    let upstream = always(text_result("ok")).await;
    let (short, long) = (note("x"), note("xx"));
    let world = World::with(1, vec![http("up", upstream.addr)], |config| {
        config.notification_bytes_max = short.len();
    })
    .await;
    let client = world.ann().await;
    client.call(1, "up__t", json!({})).await;
    assert_eq!(notify(&client, &short).await, 202);
    let refused = client.send(http::Method::POST, long).await;
    assert_eq!(refused.status, 413);
    assert_eq!(refused.value().await["error"]["code"], -32600);
    assert_eq!(upstream.texts(CUSTOM), [short]);
    world.shutdown().await;
}

#[tokio::test]
async fn notifications_per_second_max_is_met_on_both_sides() {
    let upstream = always(text_result("ok")).await;
    let world = World::with(1, vec![http("up", upstream.addr)], |config| {
        config.notifications_per_second_max = 3;
    })
    .await;
    let client = world.ann().await;
    client.call(1, "up__t", json!({})).await;
    let mut statuses = Vec::new();
    // Even on a slow machine, one of many seconds has more than three notifications.
    while statuses.last() != Some(&429) {
        statuses.push(notify(&client, &note("x")).await);
        assert!(statuses.len() < 10_000);
    }
    let taken = statuses.len() - 1;
    assert!(taken >= 3 && statuses[..taken].iter().all(|status| *status == 202), "{statuses:?}");
    assert_eq!(upstream.texts(CUSTOM).len(), taken);
    // Other messages are not counted.
    assert_eq!(client.ask(2, "ping", json!({})).await["result"], json!({}));
    world.shutdown().await;
}

#[tokio::test]
async fn unknown_notifications_and_fields_reach_the_client() {
    const SAID: &str = r#"{"jsonrpc":"2.0","zz":1.0e2,"method":"notifications/x-team/said","params":{"n":1.50,"_meta":{"b":2,"a":1}},"huge":12345678901234567890123}"#;
    let upstream = Scripted::new(|message| {
        let progress = json!({"jsonrpc": "2.0", "method": "notifications/progress",
            "params": {"progressToken": message["params"]["_meta"]["progressToken"], "progress": 1, "x-new": [1.5]}});
        let answer = json!({"jsonrpc": "2.0", "id": message["id"], "result": text_result("ok")});
        Box::pin(async move { sse_body(format!("data: {SAID}\n\ndata: {progress}\n\ndata: {answer}\n\n").into()) })
    })
    .await;
    upstream.listens.store(true, Ordering::SeqCst);
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let mut client = world.client("key-ann");
    client.initialize("2025-06-18").await;
    let mut stream = client.get().await;
    let params = json!({"name": "up__t", "_meta": {"progressToken": "mine"}});
    let text = client.post(&request(1, "tools/call", params)).await.text().await;
    let mut events = text.lines().filter_map(|line| line.strip_prefix("data: "));
    assert_eq!(events.next(), Some(SAID));
    let progress: Value = serde_json::from_str(events.next().unwrap()).unwrap();
    assert_eq!(progress["params"], json!({"progressToken": "mine", "progress": 1, "x-new": [1.5]}));
    upstream.say(SAID).await;
    let said = stream.event().await.unwrap().data;
    assert_eq!(said.to_string(), serde_json::from_str::<Value>(SAID).unwrap().to_string());
    world.shutdown().await;
}

#[tokio::test]
async fn progress_on_the_listening_stream_reaches_its_call() {
    let upstream = Scripted::new(|_| Box::pin(std::future::pending())).await;
    upstream.listens.store(true, Ordering::SeqCst);
    let world = World::with(1, vec![http("up", upstream.addr)], impatient).await;
    let client = world.ann().await;
    world.fake.seal.send_replace(Seal::Shut);
    let params = json!({"name": "up__t", "_meta": {"progressToken": "mine"}});
    let mut answer = client.post(&request(1, "tools/call", params)).await;
    until("the call at the upstream", || !upstream.texts("tools/call").is_empty()).await;
    let sent: Value = serde_json::from_str(&upstream.texts("tools/call")[0]).unwrap();
    let progress = json!({"jsonrpc": "2.0", "method": "notifications/progress",
        "params": {"progressToken": sent["params"]["_meta"]["progressToken"], "progress": 4}});
    upstream.say(&progress.to_string()).await;
    assert!(answer.is_silent(300).await, "a message left before the seal");
    world.fake.seal.send_replace(Seal::Open);
    let message = answer.message().await;
    assert_eq!(message["params"], json!({"progressToken": "mine", "progress": 4}));
    world.gateway.shutdown(tokio::time::Instant::now()).await;
}

#[tokio::test]
async fn changed_shared_lists_are_announced_after_the_seal() {
    let upstream = Scripted::new(|message| {
        let slow = message["method"] == "tools/call";
        let text = json!({"jsonrpc": "2.0", "id": message["id"], "result": {"tools": []}}).to_string();
        Box::pin(async move { if slow { std::future::pending().await } else { json_body(text) } })
    })
    .await;
    upstream.listens.store(true, Ordering::SeqCst);
    let world = World::new(vec![shared(http("all", upstream.addr))]).await;
    let (caller, neighbour) = (world.ann().await, world.ann().await);
    world.fake.seal.send_replace(Seal::Shut);
    let call = tokio::spawn(async move { caller.call(1, "all__t", json!({})).await });
    until("the call at the upstream", || !upstream.texts("tools/call").is_empty()).await;
    let mut stream = neighbour.get().await;
    upstream
        .say(r#"{"jsonrpc":"2.0","method":"notifications/tools/list_changed","params":{"by":"ann"}}"#)
        .await;
    assert!(stream.is_silent(300).await, "announced before the call in flight was sealed");
    world.fake.seal.send_replace(Seal::Open);
    assert_eq!(
        stream.message().await,
        json!({"jsonrpc": "2.0", "method": "notifications/tools/list_changed"})
    );
    call.abort();
    world.gateway.shutdown(tokio::time::Instant::now()).await;
}
