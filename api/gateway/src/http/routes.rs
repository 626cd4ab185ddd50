//! The axum routes, and the conversion of axum's requests.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::extract::{ConnectInfo, Path, Request, State};
use axum::routing::any;
use futures_util::future::BoxFuture;
use http::Method;

use crate::http::answer::{Answer, no_such_method};
use crate::http::cors::{let_read, preflight};
use crate::http::headers::accepts;
use crate::http::incoming::{Incoming, IncomingBody};
use crate::http::login::{METADATA, metadata};
use crate::http::stream::as_stream;
use crate::inner::Inner;

pub(crate) fn router(inner: Arc<Inner>) -> Router {
    // Also with a slash at the end, as other gateways expect it. A 404 would mean to the client that its session is
    // lost.
    Router::new()
        .route("/mcp", any(plain))
        .route("/mcp/", any(plain))
        .route("/t/{tenant}/mcp", any(for_tenant))
        .route("/t/{tenant}/mcp/", any(for_tenant))
        .route(&format!("{METADATA}/{{*path}}"), any(metadata))
        .with_state(inner)
}

/// Returns the tenant in the path of an MCP request, which is `None` for `/mcp`; nothing for a path that needs the router.
pub(crate) fn tenant_in(path: &str) -> Option<Option<&str>> {
    let before = path.strip_suffix('/').unwrap_or(path).strip_suffix("/mcp")?;
    if before.is_empty() {
        return Some(None);
    }
    before.strip_prefix("/t/").filter(|tenant| !tenant.is_empty() && !tenant.contains(['/', '%'])).map(Some)
}

pub(crate) fn answer(inner: Arc<Inner>, request: Request, source: IpAddr) -> BoxFuture<'static, Answer> {
    let tenant = tenant_in(request.uri().path()).flatten().map(str::to_owned);
    Box::pin(handle(inner, Incoming { source: Some(source), ..read(request, tenant) }))
}

async fn plain(State(inner): State<Arc<Inner>>, request: Request) -> Answer {
    handle(inner, read(request, None)).await
}

async fn for_tenant(State(inner): State<Arc<Inner>>, Path(tenant): Path<String>, request: Request) -> Answer {
    handle(inner, read(request, Some(tenant))).await
}

fn read(request: Request, path_tenant: Option<String>) -> Incoming {
    let (parts, body) = request.into_parts();
    let source = parts.extensions.get::<ConnectInfo<SocketAddr>>().map(|info| info.0.ip());
    Incoming {
        method: parts.method,
        headers: parts.headers,
        uri: parts.uri,
        body: IncomingBody::Streamed(body),
        source,
        path_tenant,
        forwarded: false,
        copy: false,
    }
}

pub(crate) async fn handle(inner: Arc<Inner>, incoming: Incoming) -> Answer {
    let page = inner.reading_page(&incoming);
    let takes_json = accepts(&incoming.headers, &["application/json"]);
    let answered = match incoming.method {
        Method::OPTIONS if page.is_some() => Ok(preflight(&incoming)),
        Method::POST => inner.post(incoming).await,
        Method::GET => Box::pin(inner.get(incoming)).await,
        Method::DELETE => Box::pin(inner.delete(incoming)).await,
        _ => Err(no_such_method()),
    };
    let mut answer = match answered {
        Ok(answer) if !takes_json => as_stream(answer),
        Ok(answer) | Err(answer) => answer,
    };
    if let Some(origin) = page {
        let_read(&mut answer, origin);
    }
    answer
}
