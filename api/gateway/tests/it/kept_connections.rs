//! Tests that connections to an upstream serve many calls.

use std::sync::Arc;

use axum::body::Body;
use futures_util::{StreamExt as _, stream};
use serde_json::json;
use tokio::sync::Notify;

use crate::scripted::{Scripted, sse_body, text_result};
use crate::world::{World, http};

/// The SDKs' servers answer with a stream, whose end comes a moment after the answer. Each such call cost a connection.
#[tokio::test]
async fn a_stream_that_ends_after_its_answer_keeps_its_connection() {
    const CALLS: u32 = 20;
    let answered = Arc::new(Notify::new());
    let end = answered.clone();
    let server = Scripted::new(move |message| {
        let answer = json!({"jsonrpc": "2.0", "id": message["id"], "result": text_result("ok")});
        let event = stream::iter([Ok::<_, std::io::Error>(format!("data: {answer}\n\n"))]);
        let events = event.chain(stream::pending().take_until(end.clone().notified_owned()));
        Box::pin(async { sse_body(Body::from_stream(events)) })
    })
    .await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let client = world.ann().await;
    for id in 0..CALLS {
        assert_eq!(client.call(id.into(), "up__t", json!({})).await["result"]["content"][0]["text"], "ok");
        answered.notify_waiters();
    }
    assert!(*server.connections.lock().unwrap() < CALLS / 2);
    world.shutdown().await;
}
