//! Tests that web addresses reach clients unchanged, and that only an upstream that has named one is asked for it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use serde_json::{Value, json};

use crate::client::Client;
use crate::homes::three;
use crate::masks::mask;
use crate::scripted::{Scripted, answer};
use crate::world::{World, http, shared, until};

const REPORT: &str = "https://files.example/q3.pdf?signature=a+b";
const PAGE: &str = "https://wiki.example/start";

/// An upstream that lists these URIs and templates. Its tool links to its argument, and every resource holds `name`.
async fn upstream(name: &'static str, uris: &'static [&str]) -> Scripted {
    let upstream = Scripted::new(move |message| {
        let params = &message["params"];
        let listed = |member: &str, are_templates: bool| {
            let uris = uris.iter().filter(|uri| uri.contains('{') == are_templates);
            uris.map(|uri| json!({"name": "n", member: uri})).collect::<Value>()
        };
        let result = match message["method"].as_str().unwrap() {
            "tools/list" => json!({"tools": []}),
            "tools/call" => json!({"content": [link(params["arguments"]["uri"].as_str().unwrap())]}),
            "prompts/get" => {
                let embedded = json!({"type": "resource", "resource": {"uri": REPORT, "text": ""}});
                json!({"messages": [{"role": "user", "content": embedded}]})
            }
            "resources/list" => json!({"resources": listed("uri", false)}),
            "resources/templates/list" => json!({"resourceTemplates": listed("uriTemplate", true)}),
            "resources/read" => {
                json!({"contents": [{"uri": params["uri"], "text": json!({"by": name, "pin": 1}).to_string()}]})
            }
            _ => json!({}),
        };
        Box::pin(async move { answer(&message, &result) })
    })
    .await;
    *upstream.capabilities.lock() = json!({"tools": {}, "prompts": {}, "resources": {"subscribe": true}});
    upstream.listens.store(true, Ordering::SeqCst);
    upstream
}

fn link(uri: &str) -> Value {
    json!({"type": "resource_link", "uri": uri, "name": "q3"})
}

/// Returns the resource's text; `Null` if the read is refused.
async fn read(client: &Client, uri: &str) -> Value {
    let answer = client.ask(1, "resources/read", json!({"uri": uri})).await;
    let Some(content) = answer.pointer("/result/contents/0") else { return Value::Null };
    assert_eq!(content["uri"], uri);
    serde_json::from_str(content["text"].as_str().unwrap()).unwrap()
}

async fn listed(client: &Client, method: &str, list: &str, member: &str) -> Value {
    let answer = client.ask(1, method, json!({})).await;
    answer["result"][list].as_array().unwrap().iter().map(|item| item[member].clone()).collect()
}

#[tokio::test]
async fn a_link_is_read_at_the_upstream_that_gave_it_under_its_policy() {
    let (files, other) =
        (upstream("files", &[]).await, upstream("other", &["https://files.example/{+path}"]).await);
    let world = World::new(vec![http("files", files.addr), http("other", other.addr)]).await;
    let client = world.ann().await;
    let called = client.call(1, "files__t", json!({"uri": REPORT})).await;
    assert_eq!(called["result"]["content"], json!([link(REPORT)]));
    for uri in [REPORT, &format!("files+{REPORT}")] {
        assert_eq!(read(&client, uri).await, json!({"by": "files", "pin": 1}));
    }
    *world.fake.masks.lock() = vec![Arc::new(mask(&["/pin"], &[]))];
    assert_eq!(read(&client, REPORT).await, json!({"by": "files"}));
    world.fake.deny(&format!("files__{REPORT}"));
    assert_eq!(read(&client, REPORT).await, Value::Null);
    assert_eq!((files.texts("resources/read").len(), other.texts("resources/read").len()), (3, 0));
    world.shutdown().await;
}

#[tokio::test]
async fn an_address_that_nobody_gave_the_caller_goes_only_to_a_sole_upstream() {
    let (a, b) = (upstream("a", &[]).await, upstream("b", &[]).await);
    let world = World::new(vec![http("a", a.addr), http("b", b.addr)]).await;
    let (ann, mut bob) = (world.ann().await, world.client("key-bob"));
    bob.initialize("2025-11-25").await;
    let prompt = ann.ask(1, "prompts/get", json!({"name": "b__p"})).await;
    assert_eq!(prompt["result"]["messages"][0]["content"]["resource"]["uri"], REPORT);
    assert_eq!((read(&bob, REPORT).await, read(&ann, PAGE).await), (Value::Null, Value::Null));
    assert_eq!(a.texts("resources/read").len() + b.texts("resources/read").len(), 0);
    assert_eq!(read(&ann, REPORT).await["by"], "b");
    world.shutdown().await;

    let world = World::new(vec![http("a", a.addr)]).await;
    assert_eq!(read(&world.ann().await, PAGE).await["by"], "a");
    world.shutdown().await;
}

#[tokio::test]
async fn listed_addresses_keep_a_prefix_only_if_it_tells_them_apart() {
    let a =
        upstream("a", &[PAGE, "https://both.example", "https://wiki.example/{name}.md", "https://{host}/"])
            .await;
    let b = upstream("b", &["https://both.example/", "https://wiki.example/b/{name}"]).await;
    let world = World::new(vec![http("a", a.addr), http("b", b.addr)]).await;
    let client = world.ann().await;
    assert_eq!(
        listed(&client, "resources/list", "resources", "uri").await,
        json!([PAGE, "a+https://both.example", "b+https://both.example/"])
    );
    assert_eq!(
        listed(&client, "resources/templates/list", "resourceTemplates", "uriTemplate").await,
        json!(["https://wiki.example/{name}.md", "a+https://{host}/", "https://wiki.example/b/{name}"])
    );
    client.call(1, "b__t", json!({"uri": PAGE})).await;
    for (uri, by) in [
        (PAGE, Some("a")),
        ("https://wiki.example/x.md", Some("a")),
        ("https://wiki.example/b/x.md", Some("b")),
        ("https://both.example/", None),
        ("b+https://both.example/", Some("b")),
        ("https://wiki.example/x.pdf", None),
    ] {
        assert_eq!(read(&client, uri).await["by"], json!(by), "{uri}");
    }
    world.shutdown().await;
}

#[tokio::test]
async fn updates_have_the_uri_of_their_subscription() {
    let update =
        json!({"jsonrpc": "2.0", "method": "notifications/resources/updated", "params": {"uri": PAGE}});
    let (a, b) = (upstream("a", &[]).await, upstream("b", &[PAGE]).await);
    let world = World::new(vec![http("a", a.addr), http("b", b.addr)]).await;
    let client = world.ann().await;
    let mut stream = client.get().await;
    for uri in [PAGE, &format!("b+{PAGE}")] {
        assert!(client.ask(1, "resources/subscribe", json!({"uri": uri})).await["result"].is_object());
        b.say(&update.to_string()).await;
        assert_eq!(stream.message().await["params"]["uri"], uri);
        client.ask(2, "resources/unsubscribe", json!({"uri": uri})).await;
    }
    let filter = json!({"notifications": {"resourceSubscriptions": [PAGE]}});
    let mut listening = client.post_sessionless("subscriptions/listen", filter.clone(), &json!({})).await;
    assert_eq!(listening.message().await["params"]["notifications"], filter["notifications"]);
    drop(listening);
    until("the end of each subscription", || b.texts("resources/unsubscribe").len() == 3).await;
    assert!(a.texts("resources/subscribe").is_empty());
    world.shutdown().await;
}

#[tokio::test]
async fn a_link_is_read_on_another_node_also_after_its_own_has_left() {
    let (a, b) = (upstream("a", &[]).await, upstream("b", &[]).await);
    let (home, second, third, mut client) =
        three(vec![shared(http("a", a.addr)), shared(http("b", b.addr))]).await;
    client.call(1, "b__t", json!({"uri": REPORT})).await;
    client.addr = second.addr;
    assert_eq!(read(&client, REPORT).await["by"], "b");
    home.shutdown().await;
    for world in [&second, &third] {
        world.homes.0.lock().remove(&home.fake.node);
    }
    client.addr = third.addr;
    assert_eq!(read(&client, REPORT).await["by"], "b");
}
