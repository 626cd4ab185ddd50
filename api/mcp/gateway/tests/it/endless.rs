//! Peers that never finish: a request's body, an upstream's stream, and a client that does not read.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::body::Body;
use bytes::Bytes;
use futures_util::stream::{StreamExt as _, pending, repeat_with};
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::client::request;
use crate::scripted::sse_body;
use crate::sessioned::Sessioned;
use crate::world::{World, http};

#[tokio::test]
async fn a_body_that_never_ends_is_refused() {
    let world = World::with(1, Vec::new(), |config| config.body_read_ms_max = 50).await;
    let mut socket = tokio::net::TcpStream::connect(world.addr).await.unwrap();
    let head = "POST /mcp HTTP/1.1\r\nhost: a\r\nx-api-key: key-ann\r\ncontent-type: application/json\r\ncontent-length: 9\r\n\r\n{";
    socket.write_all(head.as_bytes()).await.unwrap();
    let mut answer = String::new();
    socket.read_to_string(&mut answer).await.unwrap();
    assert!(answer.starts_with("HTTP/1.1 408"), "{answer}");
}

#[tokio::test]
async fn what_a_client_does_not_read_of_an_endless_stream_is_dropped() {
    const EVENT_BYTES: usize = 256 << 10;
    // More than the sockets hold.
    const EVENTS: usize = 160;
    let message = json!({"jsonrpc": "2.0", "method": "notifications/note", "params": {"text": "x".repeat(EVENT_BYTES)}});
    let (event, sent) = (Bytes::from(format!("data: {message}\n\n")), Arc::new(AtomicUsize::new(0)));
    let counted = sent.clone();
    let server = Sessioned::new(move |asked| {
        let (event, counted) = (event.clone(), counted.clone());
        let events = repeat_with(move || {
            counted.fetch_add(1, Ordering::Relaxed);
            Ok::<_, Infallible>(event.clone())
        });
        // It stays open, but leaves the thread to the client that reads afterwards.
        let events = events.take(EVENTS).chain(pending());
        asked.is("tools/call").then(|| sse_body(Body::from_stream(events)))
    })
    .await;
    let up = only1mcp_domain::model::Upstream { call_timeout_ms: 200_000, ..http("up", server.addr) };
    let world = World::with(1, vec![up], |config| config.stream_unread_bytes_max = 32 * EVENT_BYTES).await;
    let unread = world.ann().await.post(&request(1, "tools/call", json!({"name": "up__t"}))).await;
    while sent.load(Ordering::Relaxed) < EVENTS {
        tokio::time::sleep(std::time::Duration::from_millis(10)).await;
    }
    assert!(unread.is_stream());
    assert!(unread.text().await.len() < EVENTS / 2 * EVENT_BYTES);
}
