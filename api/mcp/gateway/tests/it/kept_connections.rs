//! Tests that connections to an upstream serve many calls.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use futures_util::{StreamExt as _, stream};
use only1mcp_outbound::Outbound;
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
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
    assert!(*server.connections.lock() < CALLS / 2);
    world.shutdown().await;
}

/// Node.js and uvicorn close a connection after five idle seconds. A request that arrives at that moment is not answered.
#[tokio::test]
async fn a_connection_that_the_server_may_be_closing_is_not_reused() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(async {
                let mut lines = BufReader::new(stream).lines();
                while lines.next_line().await.unwrap().is_some_and(|line| !line.is_empty()) {}
                lines.get_mut().write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await.unwrap();
                // Closes the connection when the next request arrives.
                drop(lines.next_line().await);
            });
        }
    });
    let client = Outbound::new(Duration::from_secs(60), &[]);
    let post = || client.send(http::Request::post(&url).body(Default::default()).unwrap());
    assert_eq!(post().await.unwrap().status(), 204);
    tokio::time::pause();
    tokio::time::sleep(Duration::from_secs(5)).await;
    tokio::time::resume();
    assert_eq!(post().await.unwrap().status(), 204);
}
