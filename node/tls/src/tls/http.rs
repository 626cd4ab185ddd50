//! Serves HTTP/1.1 and HTTP/2 on accepted connections, with resource limits and graceful shutdown.

use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::header::CONNECTION;
use axum::http::{HeaderValue, Version};
use axum::response::Response;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use tokio::sync::Semaphore;
use tokio::time::{Duration, timeout};
use tokio_stream::StreamExt as _;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::ServiceExt as _;

use super::ConnectionInfo;
use super::accept::Incoming;

/// Limits on the resources that clients of an HTTP port can use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HttpLimits {
    /// The maximum number of connections at the same time. Further ones wait.
    pub connections_max: usize,
    /// The longest time in which a request's headers must arrive. It also bounds how long a connection is idle.
    pub headers_ms_max: u64,
    /// The maximum number of streams of one HTTP/2 connection at the same time.
    pub streams_max: u32,
    /// How long open requests may continue after the port was stopped.
    pub drain_ms_max: u64,
}

impl Default for HttpLimits {
    fn default() -> Self {
        Self { connections_max: 10_000, headers_ms_max: 10_000, streams_max: 256, drain_ms_max: 10_000 }
    }
}

type Answering = Pin<Box<dyn Future<Output = Response> + Send>>;
type Answer = dyn Fn(Request, &ConnectionInfo) -> Answering + Send + Sync;

/// Answers the requests of a port.
#[derive(Clone)]
pub struct Handler(Arc<Answer>);

impl Handler {
    pub fn new(answer: impl Fn(Request, &ConnectionInfo) -> Answering + Send + Sync + 'static) -> Self {
        Self(Arc::new(answer))
    }

    pub fn answer(&self, request: Request, from: &ConnectionInfo) -> Answering {
        (self.0)(request, from)
    }
}

/// Each request carries its `ConnectionInfo` as an extension.
impl From<Router> for Handler {
    fn from(router: Router) -> Self {
        // Makes the routes' services once, and not for each request.
        let router: Router = router.with_state(());
        Self::new(move |mut request, from| {
            request.extensions_mut().insert(from.clone());
            let answer = router.clone().oneshot(request);
            Box::pin(async move { answer.await.unwrap_or_else(|never| match never {}) })
        })
    }
}

/// An extension of a response: instead of sending it, close the connection with all its requests.
#[derive(Clone, Copy, Debug)]
pub struct Disconnect;

/// The two ways to end a connection.
struct Shutdown {
    /// Takes no more requests, and finishes the open ones.
    drain: CancellationToken,
    cut: CancellationToken,
}

struct Connected {
    handler: Handler,
    info: ConnectionInfo,
    shutdown: Arc<Shutdown>,
    requests: AtomicU64,
    requests_max: Option<u32>,
}

impl hyper::service::Service<Request<hyper::body::Incoming>> for Connected {
    type Response = Response;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Response, Infallible>> + Send>>;

    fn call(&self, request: Request<hyper::body::Incoming>) -> Self::Future {
        let number = self.requests.fetch_add(1, Ordering::Relaxed) + 1;
        let is_last = self.requests_max.is_some_and(|max| number >= u64::from(max));
        let is_http2 = request.version() == Version::HTTP_2;
        if is_last && is_http2 {
            self.shutdown.drain.cancel();
        }
        let answer = self.handler.answer(request.map(Body::new), &self.info);
        let shutdown = Arc::clone(&self.shutdown);
        Box::pin(async move {
            let mut response = answer.await;
            if response.extensions().get::<Disconnect>().is_some() {
                shutdown.cut.cancel();
                std::future::pending::<()>().await;
            }
            if is_last && !is_http2 {
                response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
            }
            Ok(response)
        })
    }
}

/// Serves every connection of `incoming`. After that ends or `stop` is cancelled, waits for the open requests, but no
/// longer than the drain time.
pub fn serve_http(
    incoming: Incoming,
    handler: Handler,
    limits: HttpLimits,
    stop: CancellationToken,
) -> Pin<Box<dyn Future<Output = ()> + Send>> {
    // Boxed here, the server of HTTP/1.1 and HTTP/2 is compiled once, and not again in each crate that serves.
    Box::pin(serve(incoming, handler, limits, stop))
}

async fn serve(mut incoming: Incoming, handler: Handler, limits: HttpLimits, stop: CancellationToken) {
    let slots = Arc::new(Semaphore::new(limits.connections_max));
    let (connections, drain) = (TaskTracker::new(), CancellationToken::new());
    // Connections drain also if this future is dropped.
    let keep_serving = drain.clone().drop_guard();
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(Duration::from_millis(limits.headers_ms_max));
    builder
        .http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(limits.streams_max)
        .keep_alive_interval(Duration::from_secs(20));
    // ALPN decides between them, not the first bytes, which a client could withhold forever.
    let (http1, http2) = (builder.clone().http1_only(), builder.http2_only());
    let cut = CancellationToken::new();
    loop {
        let next = async {
            let slot = Arc::clone(&slots).acquire_owned().await;
            (slot, incoming.next().await)
        };
        let (slot, io) = tokio::select! {
            () = stop.cancelled() => break,
            next = next => match next {
                (slot, Some(Ok(io))) => (slot, io),
                (_, Some(Err(error))) => {
                    tracing::debug!(%error, "connection failed before it was served");
                    continue;
                }
                (_, None) => break,
            },
        };
        let info = io.info().clone();
        let remote = info.remote;
        let builder = if io.speaks_http2() { &http2 } else { &http1 };
        let shutdown = Arc::new(Shutdown { drain: drain.child_token(), cut: cut.child_token() });
        let service = Connected {
            handler: handler.clone(),
            info,
            shutdown: Arc::clone(&shutdown),
            requests: AtomicU64::new(0),
            requests_max: io.requests_max(),
        };
        let serving = builder.serve_connection(TokioIo::new(io), service).into_owned();
        connections.spawn(async move {
            let mut serving = pin!(serving);
            let until_drained = async {
                tokio::select! {
                    biased;
                    () = shutdown.drain.cancelled() => {}
                    ended = serving.as_mut() => return ended,
                }
                serving.as_mut().graceful_shutdown();
                serving.as_mut().await
            };
            if let Some(Err(error)) = shutdown.cut.run_until_cancelled(until_drained).await {
                tracing::debug!(%remote, %error, "connection ended with an error");
            }
            drop(slot);
        });
    }
    drop(keep_serving);
    connections.close();
    if timeout(Duration::from_millis(limits.drain_ms_max), connections.wait()).await.is_err() {
        tracing::warn!(
            drain_ms_max = limits.drain_ms_max,
            "requests were still open when the drain time was up"
        );
    }
    cut.cancel();
}
