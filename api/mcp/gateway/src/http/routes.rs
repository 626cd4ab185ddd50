//! The axum routes, and the conversion of axum's requests.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::extract::{ConnectInfo, Path, Request, State};
use axum::routing::any;
use futures_util::future::BoxFuture;
use http::Method;

use crate::http::answer::{Answer, no_such_method};
use crate::http::cors::{allow_origin, preflight};
use crate::http::headers::accepts;
use crate::http::incoming::{Incoming, IncomingBody};
use crate::http::login::{METADATA, metadata, no_registration, redirect_browser};
use crate::http::stream::as_stream;
use crate::http::{Frontend, no_login};

pub(crate) fn router(frontend: Arc<Frontend>) -> Router {
    let mut router = Router::new()
        .route(&format!("{METADATA}/{{*path}}"), any(metadata))
        .route("/register", any(no_registration));
    for tenant in ["", "/t/{tenant}"] {
        // Also with a slash at the end, as other gateways expect it. A 404 would mean to the client that its session is lost.
        for path in ["/mcp", "/mcp/", "/s/{server}/mcp", "/s/{server}/mcp/"] {
            router = router.route(&format!("{tenant}{path}"), any(routed));
        }
        router = router.route(&format!("{tenant}/v0.1/{{*path}}"), any(super::registry::serve));
    }
    router.with_state(frontend)
}

/// Returns the tenant and the virtual server in the path of an MCP request; nothing for a path that needs the router.
pub(crate) fn named_in(path: &str) -> Option<[Option<&str>; 2]> {
    let mut rest = path.strip_suffix('/').unwrap_or(path);
    let named = ["/t/", "/s/"].map(|mark| {
        let after = rest.strip_prefix(mark)?;
        let name;
        (name, rest) = after.split_at(after.find('/').filter(|end| *end > 0)?);
        Some(name)
    });
    (rest == "/mcp" && !path.contains('%')).then_some(named)
}

pub(crate) fn answer(
    frontend: Arc<Frontend>,
    request: Request,
    source: IpAddr,
) -> BoxFuture<'static, Answer> {
    let named = named_in(request.uri().path()).unwrap_or_default().map(|name| name.map(str::to_owned));
    Box::pin(handle(frontend, Incoming { source: Some(source), ..read(request, named) }))
}

async fn routed(
    State(frontend): State<Arc<Frontend>>,
    Path(mut named): Path<HashMap<String, String>>,
    request: Request,
) -> Answer {
    Box::pin(handle(frontend, read(request, ["tenant", "server"].map(|name| named.remove(name))))).await
}

pub(super) fn read(request: Request, [path_tenant, path_server]: [Option<String>; 2]) -> Incoming {
    let (parts, body) = request.into_parts();
    let source = parts.extensions.get::<ConnectInfo<SocketAddr>>().map(|info| info.0.ip());
    Incoming {
        method: parts.method,
        headers: parts.headers,
        uri: parts.uri,
        body: IncomingBody::Streamed(body),
        source,
        path_tenant,
        path_server,
        envelope: None,
        forwarded: false,
        copy: false,
    }
}

pub(crate) async fn handle(frontend: Arc<Frontend>, incoming: Incoming) -> Answer {
    if let Some(redirect) = redirect_browser(&incoming) {
        return redirect;
    }
    let page = frontend.authenticator.cors_origin(&incoming);
    let takes_json = accepts(&incoming.headers, &["application/json"]);
    let answered = match incoming.method {
        _ if let Some(text) = no_login::helper_error(&incoming, &*frontend.cluster) => {
            Ok(Box::pin(no_login::answer(incoming, text)).await)
        }
        Method::OPTIONS if page.is_some() => Ok(preflight(&incoming)),
        Method::POST => frontend.post(incoming).await,
        _ if super::sessionless::is_named_in(&incoming) => Err(no_such_method()),
        Method::GET => Box::pin(frontend.get(incoming)).await,
        Method::DELETE => Box::pin(frontend.delete(incoming)).await,
        _ => Err(no_such_method()),
    };
    let mut answer = match answered {
        Ok(answer) if !takes_json => as_stream(answer),
        Ok(answer) | Err(answer) => answer,
    };
    if let Some(origin) = page {
        allow_origin(&mut answer, origin);
    }
    answer
}
