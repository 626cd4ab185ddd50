//! Tests the reuse of connections in simulated time, against a server with a keep-alive timeout.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use http::{Request, Response};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, DuplexStream, duplex};
use tokio::time::{sleep, timeout};

use super::keep_alive::{HttpConnection, IDLE_CONNECTIONS_MAX, IdlePool};

/// The time that a response takes, and that the client takes to learn of a closed connection.
const LATENCY: Duration = Duration::from_millis(400);

struct Origin {
    pool: Arc<IdlePool<Full<Bytes>>>,
    keep_alive: Duration,
    accepted: AtomicUsize,
    /// Each open connection holds a clone.
    connections: Arc<()>,
}

impl Origin {
    fn with_keep_alive(seconds: u64) -> Self {
        let keep_alive = Duration::from_secs(seconds);
        Self { pool: Arc::default(), keep_alive, accepted: AtomicUsize::new(0), connections: Arc::default() }
    }

    fn accepted(&self) -> usize {
        self.accepted.load(Ordering::Relaxed)
    }

    async fn open(&self) -> usize {
        sleep(Duration::from_millis(1)).await;
        Arc::strong_count(&self.connections) - 1
    }

    async fn request(&self) -> Response<Incoming> {
        let connection = match self.pool.take() {
            Some(connection) => connection,
            None => {
                let (client, server) = duplex(1024);
                self.accepted.fetch_add(1, Ordering::Relaxed);
                tokio::spawn(serve(server, self.keep_alive, self.connections.clone()));
                HttpConnection::start(TokioIo::new(client), Arc::downgrade(&self.pool)).await.unwrap()
            }
        };
        let response = connection.send(Request::new(Full::default())).await;
        response.unwrap_or_else(|error| panic!("{error:?} with a timeout of {:?}", self.keep_alive))
    }

    async fn call(&self) {
        assert_eq!(self.request().await.collect().await.unwrap().to_bytes(), "ok");
    }

    /// Returns how many connections ten calls open, each after `pause_s`.
    async fn opened_by_calls_after(&self, pause_s: u64) -> usize {
        let before = self.accepted();
        for _ in 0..10 {
            sleep(Duration::from_secs(pause_s)).await;
            self.call().await;
        }
        self.accepted() - before
    }
}

async fn serve(stream: DuplexStream, keep_alive: Duration, _open: Arc<()>) -> Option<()> {
    let mut lines = BufReader::new(stream).lines();
    while let Ok(line) = timeout(keep_alive, lines.next_line()).await {
        if line.ok()??.is_empty() {
            lines.get_mut().write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n").await.ok()?;
            sleep(LATENCY).await;
            lines.get_mut().write_all(b"ok").await.ok()?;
        }
    }
    sleep(LATENCY).await;
    None
}

#[tokio::test(start_paused = true)]
async fn no_request_fails_whatever_the_pause_and_the_timeout() {
    for keep_alive_s in [2, 5, 6, 30, 59, 60, 75] {
        let (origin, pauses) = (Origin::with_keep_alive(keep_alive_s), (0..65_000_u16).step_by(250));
        for pause_ms in pauses.clone().chain(pauses.rev()) {
            origin.call().await;
            sleep(Duration::from_millis(pause_ms.into())).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn connections_are_reused_until_two_seconds_before_the_observed_timeout() {
    for (keep_alive_s, reused_after_s) in [(2, 1), (5, 3), (30, 28), (600, 58)] {
        let origin = Origin::with_keep_alive(keep_alive_s);
        origin.call().await;
        sleep(Duration::from_secs(61)).await;
        assert_eq!(origin.opened_by_calls_after(reused_after_s).await, 1);
        assert_eq!(origin.opened_by_calls_after(reused_after_s + 1).await, 10);
    }
}

#[tokio::test(start_paused = true)]
async fn a_connection_that_stays_open_shows_a_long_timeout() {
    assert_eq!(Origin::with_keep_alive(600).opened_by_calls_after(10).await, 2);
}

#[tokio::test(start_paused = true)]
async fn idle_connections_close_after_a_minute() {
    let origin = Origin::with_keep_alive(600);
    origin.opened_by_calls_after(0).await;
    sleep(Duration::from_secs(59)).await;
    assert_eq!(origin.open().await, 1);
    sleep(Duration::from_secs(1)).await;
    assert_eq!(origin.open().await, 0);
    assert!(origin.pool.is_empty());
}

#[tokio::test(start_paused = true)]
async fn idle_connections_are_bounded_and_close_with_their_pool() {
    for calls in [IDLE_CONNECTIONS_MAX, IDLE_CONNECTIONS_MAX + 1] {
        let mut origin = Origin::with_keep_alive(600);
        join_all((0..calls).map(|_| origin.call())).await;
        assert_eq!((origin.accepted(), origin.open().await), (calls, IDLE_CONNECTIONS_MAX));
        origin.pool = Arc::default();
        assert_eq!(origin.open().await, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_connection_is_neither_shared_nor_closed_while_its_response_is_unread() {
    let origin = Origin::with_keep_alive(600);
    let response = origin.request().await;
    assert!(origin.pool.take().is_none());
    sleep(Duration::from_secs(130)).await;
    assert_eq!(response.collect().await.unwrap().to_bytes(), "ok");
}

#[tokio::test(start_paused = true)]
async fn an_abandoned_response_closes_its_connection() {
    let origin = Origin::with_keep_alive(600);
    drop(origin.request().await);
    sleep(LATENCY).await;
    assert_eq!(origin.open().await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_request_for_a_closed_connection_is_returned_unsent() {
    let origin = Origin::with_keep_alive(2);
    origin.call().await;
    let connection = origin.pool.take().unwrap();
    sleep(Duration::from_secs(3)).await;
    assert!(connection.send(Request::new(Full::default())).await.unwrap_err().take_message().is_some());
}
