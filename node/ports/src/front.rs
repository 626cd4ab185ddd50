//! The request path from a listener to its handler, and the threads on which it runs.

use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::body::{Body, HttpBody as _};
use axum::extract::{ConnectInfo, Request};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use http_body_util::{BodyExt as _, StreamBody};
use only1mcp_gateway::Gateway;
use only1mcp_models::ModelProxy;
use only1mcp_tls::tls::Handler;
use tokio::sync::mpsc;
use tokio_util::task::AbortOnDropHandle;
use tower::ServiceExt as _;

use crate::threads::{Threads, run_on};

/// What is served once the node is a member: MCP, the model APIs, and all routes.
pub type DeferredRoutes = Arc<OnceLock<(Gateway, ModelProxy, Router)>>;

/// The HTTP port. Health is served from the start, and until `later` is there, `why_not` says what the node waits for. MCP,
/// models and readiness are answered in place, the rest in the background.
pub fn http_port(
    health: Router,
    why_not: impl Fn() -> String + Clone + Send + Sync + 'static,
    later: DeferredRoutes,
    threads: Threads,
) -> Handler {
    let mcp = later.clone();
    let member = move |request: Request<Body>| {
        let (later, why_not) = (later.clone(), why_not.clone());
        async move {
            match later.get() {
                // The router's service cannot fail.
                Some((_, _, router)) => router.clone().oneshot(request).await.into_response(),
                None => (StatusCode::SERVICE_UNAVAILABLE, why_not()).into_response(),
            }
        }
    };
    let routes = Handler::from(health.fallback(member));
    Handler::new(move |mut request, from| match mcp.get() {
        Some((gateway, ..)) if let Some(cluster) = gateway.dedicated_cluster_of(&request) => {
            gateway.proxy(cluster, request, from.remote.ip())
        }
        Some((gateway, ..)) if Gateway::answers(request.uri().path()) => {
            gateway.answer(request, from.remote.ip())
        }
        Some((_, models, _)) if ModelProxy::answers(request.uri().path()) => {
            models.answer(request, from.remote.ip())
        }
        // Background threads may be waiting for a stalled disk, which readiness has to report.
        _ if matches!(request.uri().path(), "/health" | "/health/ready") => routes.answer(request, from),
        _ => {
            request.extensions_mut().insert(ConnectInfo(from.remote));
            Box::pin(run_on(threads.background.clone(), routes.answer(request, from)))
        }
    })
}

/// The peer port, which is served on the thread of consensus. Only Raft's short messages are answered there.
pub fn peer_port(routes: Router, threads: Threads) -> Handler {
    let routes = Handler::from(routes);
    Handler::new(move |request, from| {
        let runtime = match request.uri().path().rsplit('/').next().unwrap_or_default() {
            "AppendEntries" | "AppendStream" | "Vote" | "PreVote" | "TransferLeader" | "Propose"
            | "ReadIndex" => {
                return routes.answer(request, from);
            }
            "ForwardMcp" => &threads.calls,
            _ => &threads.background,
        };
        let answer = routes.answer(request, from);
        Box::pin(run_on(runtime.clone(), async { with_body_made_here(answer.await) }))
    })
}

/// Makes the body on the current runtime, whichever thread sends it: gRPC encodes, and reads streams, only then.
fn with_body_made_here(answer: Response) -> Response {
    if answer.is_end_stream() {
        return answer;
    }
    answer.map(|mut body| {
        let (sender, frames) = mpsc::channel(2);
        let making = AbortOnDropHandle::new(tokio::spawn(async move {
            while let Some(frame) = body.frame().await
                && sender.send(frame).await.is_ok()
            {}
        }));
        let frames = futures_util::stream::unfold((frames, making), |(mut frames, making)| async move {
            Some((frames.recv().await?, (frames, making)))
        });
        Body::new(StreamBody::new(futures_util::StreamExt::fuse(frames)))
    })
}
