//! Tests of servers that return numeric ids as text.

use std::sync::atomic::Ordering;

use serde_json::{Value, json};

use crate::client::request;
use crate::scripted::{Scripted, sse_body, text_result};
use crate::world::{World, http};

#[tokio::test]
async fn ids_returned_as_text_are_matched() {
    let upstream = Scripted::new(|message| {
        let id = message["id"].to_string();
        let answer = json!({"jsonrpc": "2.0", "id": id, "result": text_result("ok")});
        Box::pin(async move { sse_body(format!("data: {answer}\n\n").into()) })
    })
    .await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let answer = world.ann().await.call(5, "up__t", json!({})).await;
    assert_eq!(
        (answer["id"].clone(), answer["result"]["content"][0]["text"].clone()),
        (json!(5), json!("ok"))
    );
    world.shutdown().await;
}

/// Covers progress on the listening stream, and a server request that is sent with a number and cancelled by its text.
#[tokio::test]
async fn tokens_and_cancelled_ids_as_text_are_matched() {
    let upstream = Scripted::new(|_| Box::pin(std::future::pending())).await;
    upstream.listens.store(true, Ordering::SeqCst);
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let client = world.ann().await;
    let mut stream = client.get().await;
    let params = json!({"name": "up__t", "arguments": {}, "_meta": {"progressToken": "mine"}});
    let caller = client.clone();
    let call = tokio::spawn(async move {
        let mut answer = caller.post(&request(1, "tools/call", params)).await;
        (answer.message().await, answer.message().await, answer.message().await)
    });
    crate::world::until("the call", || !upstream.texts("tools/call").is_empty()).await;
    let sent: Value = serde_json::from_str(&upstream.texts("tools/call")[0]).unwrap();
    let token = sent["params"]["_meta"]["progressToken"].to_string();
    let say = async |message: Value| upstream.say(&message.to_string()).await;
    let progress = json!({"progressToken": token, "progress": 1});
    say(json!({"jsonrpc": "2.0", "method": "notifications/progress", "params": progress})).await;
    say(json!({"jsonrpc": "2.0", "id": 70, "method": "elicitation/create", "params": {"message": "?"}}))
        .await;
    let cancelled = json!({"requestId": "70"});
    say(json!({"jsonrpc": "2.0", "method": "notifications/cancelled", "params": cancelled})).await;
    let (progress, question, cancelled) = call.await.unwrap();
    assert_eq!(progress["params"]["progressToken"], "mine");
    assert_eq!(question["method"], "elicitation/create");
    assert_eq!(cancelled["params"]["requestId"], question["id"]);
    assert!(stream.is_silent(10).await);
    world.gateway.shutdown(tokio::time::Instant::now()).await;
}
