//! Forwards requests that only a session's home node can answer, and handles those that other nodes forward.

use std::future::ready;
use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::{self, FuturesUnordered};
use http::header::{CONNECTION, CONTENT_LENGTH, HeaderName, HeaderValue, TRANSFER_ENCODING, UPGRADE};
use http::{HeaderMap, Method, Response, StatusCode, Uri};
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_mcp_protocol::json::{Message, RequestId, RpcError};
use only1mcp_mcp_runtime::{Config, Lifecycle, ms};
use only1mcp_mcp_sessions::{HEALTH, NAMED_LINKS};
use only1mcp_mcp_upstreams::HostedProcesses;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::http::Frontend;
use crate::http::answer::{Answer, empty, error};
use crate::http::delegated::DELEGATED;
use crate::http::incoming::{Incoming, IncomingBody};
use crate::http::offered_body::{FETCH_BODY, OfferedBodies};
use crate::http::routes::handle;
use crate::http::slow_json::KEEP_ALIVE;
use crate::http::stream::{Events, event_of};
use crate::metrics::Metrics;
use crate::ports::{ForwardError, Forwarded, ForwardedAnswer, HomeNodes};
use crate::shared::Shared;
use crate::tasks::RESULTS;

/// Headers that apply to a single connection and are not forwarded.
pub(super) const HOP_BY_HOP: [HeaderName; 4] = [CONNECTION, TRANSFER_ENCODING, CONTENT_LENGTH, UPGRADE];
/// Carries the virtual server in the path between nodes. That of a client is dropped.
const SERVER: HeaderName = HeaderName::from_static("x-only1mcp-server");

/// Forwards client requests to other nodes.
pub(crate) struct Forwarder {
    config: Arc<Config>,
    metrics: Arc<Metrics>,
    lifecycle: Arc<Lifecycle>,
    homes: Arc<dyn HomeNodes>,
    pub(super) bodies: OfferedBodies,
}

impl Forwarder {
    pub(crate) fn new(shared: &Shared) -> Self {
        Self {
            config: shared.config.clone(),
            metrics: shared.metrics.clone(),
            lifecycle: shared.lifecycle.clone(),
            homes: shared.homes.clone(),
            bodies: OfferedBodies::default(),
        }
    }

    /// Forwards a request, whose message has `id`. `None` if the node did not get it.
    pub(crate) async fn forward(
        &self,
        node: NodeId,
        incoming: &mut Incoming,
        body: Bytes,
        id: Option<&RequestId>,
    ) -> Option<Answer> {
        let request = self.to_forwarded(incoming, body, false);
        // The SDKs fail one call for an error that names it, but their whole session for an HTTP status.
        let status = if id.is_some() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        let failed = |problem| {
            let mut answer = error(status, &problem, id.map(|id| &*id.raw));
            answer.extensions_mut().insert(ForwardFailed);
            Some(answer)
        };
        let answer = match self.lifecycle.left.run_until_cancelled(self.homes.forward(node, request)).await {
            Some(Ok(answer)) => answer,
            Some(Err(ForwardError::Gone(_))) => return None,
            Some(Err(ForwardError::Lost(_))) if incoming.method == Method::GET => return None,
            Some(Err(ForwardError::Lost(_))) => return failed(RpcError::node_lost()),
            None => return failed(RpcError::node_leaving()),
        };
        let is_stream =
            answer.headers.iter().any(|(name, value)| name == "content-type" && value == "text/event-stream");
        let listens =
            incoming.headers.get("mcp-method").is_some_and(|method| method == "subscriptions/listen");
        let body = match id.filter(|_| !listens) {
            Some(id) if answer.status == StatusCode::OK.as_u16() => {
                ending_with_answer(answer.body, is_stream, id.clone(), self.lifecycle.left.clone())
            }
            None if is_stream && (listens || incoming.method == Method::GET) => {
                // A stream that ends is opened again by its client.
                answer
                    .body
                    .take_while(|chunk| ready(chunk.is_ok()))
                    .take_until(self.lifecycle.stop.clone().cancelled_owned())
                    .boxed()
            }
            Some(_) | None => answer.body,
        };
        let mut response = Response::new(Body::from_stream(body));
        *response.status_mut() = StatusCode::from_u16(answer.status).unwrap_or(StatusCode::BAD_GATEWAY);
        for (name, value) in answer.headers {
            let name = HeaderName::from_bytes(name.as_bytes());
            let value = HeaderValue::from_maybe_shared(value);
            match (name, value) {
                (Ok(name), Ok(value)) if !HOP_BY_HOP.contains(&name) => {
                    response.headers_mut().append(name, value);
                }
                _ => {}
            }
        }
        Some(response)
    }

    /// Sends a cancellation or an answer to all other members, because only the node that runs its call knows that. Ends when
    /// a member has taken it, when all have answered, or when the time is up.
    pub(crate) fn broadcast<'a>(
        &'a self,
        incoming: &Incoming,
        message: &Message,
    ) -> impl Future<Output = ()> + Send + use<'a> {
        let body = message.object.to_line().into_bytes();
        let others = self.homes.others().into_iter();
        let mut answers: FuturesUnordered<_> = others
            .map(|node| self.homes.forward(node, self.to_forwarded(incoming, body.clone(), true)))
            .collect();
        async move {
            let until_found = async {
                while let Some(answer) = answers.next().await {
                    if answer.is_ok_and(|answer| answer.status == StatusCode::ACCEPTED.as_u16()) {
                        return;
                    }
                }
            };
            let _ = timeout(ms(self.config.cancel_broadcast_ms_max), until_found).await;
        }
    }

    fn to_forwarded(&self, incoming: &Incoming, body: Bytes, copy: bool) -> Forwarded {
        self.metrics.forwarded();
        let mut headers: Vec<(String, Bytes)> = incoming
            .headers
            .iter()
            .filter(|(name, _)| !HOP_BY_HOP.contains(name) && *name != SERVER)
            .map(|(name, value)| (name.as_str().to_owned(), Bytes::copy_from_slice(value.as_bytes())))
            .collect();
        // Over HTTP/2 the host is in the target, and the home node needs it, too.
        if let (false, Some(authority)) = (incoming.headers.contains_key("host"), incoming.uri.authority()) {
            headers.push(("host".to_owned(), Bytes::copy_from_slice(authority.as_str().as_bytes())));
        }
        headers.extend(incoming.path_server.clone().map(|name| (SERVER.to_string(), name.into())));
        let tenant = incoming.path_tenant.as_deref().and_then(|tenant| TenantId::new(tenant).ok());
        let method = incoming.method.as_str().to_owned();
        Forwarded { method, headers, body, source: incoming.source, tenant, copy }
    }
}

/// Ends the response to a call with an error if it breaks, because its client would wait for the answer. JSON can take the
/// error only while it is still kept alive.
fn ending_with_answer(body: Events, is_stream: bool, id: RequestId, left: CancellationToken) -> Events {
    let next = move |state: Option<(Events, RequestId, CancellationToken)>| async move {
        let (mut body, id, left) = state?;
        let problem = match left.run_until_cancelled(body.next()).await {
            Some(Some(Ok(chunk))) if is_stream || chunk == KEEP_ALIVE => {
                return Some((stream::iter([Ok(chunk)]).boxed(), Some((body, id, left))));
            }
            Some(Some(Ok(chunk))) => return Some((stream::iter([Ok(chunk)]).chain(body).boxed(), None)),
            Some(None) => return None,
            Some(Some(Err(_))) => RpcError::node_lost(),
            None => RpcError::node_leaving(),
        };
        let answer = problem.to_response(Some(&id.raw));
        // The blank line ends an event that broke off.
        let end = if is_stream { [b"\n\n".as_slice(), &event_of(&answer)].concat().into() } else { answer };
        Some((stream::iter([Ok(end)]).boxed(), None))
    };
    stream::unfold(Some((body, id, left)), next).flatten().boxed()
}

pub(crate) async fn handle_forwarded(frontend: Arc<Frontend>, request: Forwarded) -> ForwardedAnswer {
    if HostedProcesses::answers(&request.method) {
        let pool = &frontend.pool;
        return Box::pin(
            pool.hosted.answer(request, &pool.connector, |upstream| pool.upstream_state(upstream)),
        )
        .await;
    }
    let peer_answer = match request.method.as_str() {
        FETCH_BODY => return frontend.forwarder.bodies.answer(&request.body).into(),
        RESULTS => frontend.results.answer(&request.body),
        NAMED_LINKS => frontend.store.named_links.answer(&request.body),
        HEALTH => frontend.pool.answer_health(&request.body),
        DELEGATED => match serde_json::from_slice(&request.body) {
            Ok(delegated) => Some(Box::pin(frontend.answer_delegated(delegated, true)).await.into()),
            Err(_) => None,
        },
        _ => frontend.store.answer_node(&request),
    };
    if let Some(answer) = peer_answer {
        let body = stream::iter([Ok(answer.into())]).boxed();
        return ForwardedAnswer { status: StatusCode::OK.as_u16(), headers: Vec::new(), body };
    }
    let headers = header_map(request.headers);
    let answer = match Method::from_bytes(request.method.as_bytes()) {
        Ok(method) => {
            let incoming = Incoming {
                path_server: headers.get(SERVER).map(|name| name.to_str().unwrap_or_default().to_owned()),
                envelope: None,
                method,
                headers,
                uri: Uri::default(),
                body: IncomingBody::Whole(request.body),
                source: request.source,
                path_tenant: request.tenant.map(|tenant| tenant.to_string()),
                forwarded: true,
                copy: request.copy,
            };
            handle(frontend, incoming).await
        }
        Err(_) => empty(StatusCode::METHOD_NOT_ALLOWED),
    };
    answer.into()
}

pub(super) fn header_map(pairs: Vec<(String, Bytes)>) -> HeaderMap {
    let mut headers = HeaderMap::new();
    for (name, value) in pairs {
        let (name, value) = (HeaderName::from_bytes(name.as_bytes()), HeaderValue::from_maybe_shared(value));
        if let (Ok(name), Ok(value)) = (name, value) {
            headers.append(name, value);
        }
    }
    headers
}

/// Marks the answer to a request that was lost between nodes.
#[derive(Clone, Copy)]
pub(super) struct ForwardFailed;
