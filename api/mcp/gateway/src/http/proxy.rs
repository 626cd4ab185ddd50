//! Passes requests on to where their tenant's calls run: to its nodes, or to its cluster. INVARIANT: P7

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::net::IpAddr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::Request;
use bytes::Bytes;
use futures_util::StreamExt as _;
use http::StatusCode;
use http::header::{HOST, HeaderName, HeaderValue};
use http_body_util::BodyExt as _;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::CALL_TIMEOUT_MS_MAX;
use only1mcp_domain::model::TenantStatus;
use only1mcp_domain::placement::TenantPlacement;
use only1mcp_mcp_protocol::json::{RequestId, RpcError};
use only1mcp_mcp_upstreams::UpstreamError;
use tokio::time::{Duration, timeout};

use crate::http::Frontend;
use crate::http::access::session_refused;
use crate::http::answer::{Answer, error};
use crate::http::forward::HOP_BY_HOP;
use crate::http::headers::authority;
use crate::http::home::{HOME, unavailable};
use crate::http::incoming::{Incoming, IncomingBody};
use crate::http::proxy_permits::PROXIED_MAX;
use crate::http::routes::read;
use crate::ports::CallerInfo;

/// Marks a proxied request, so that two clusters cannot form a loop.
const PROXIED: HeaderName = HeaderName::from_static("x-only1mcp-led-on");
/// Names the client. The tenant's cluster believes it if it lists this node among its trusted proxies.
const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
/// The longest wait until the tenant's cluster begins to answer. That cluster applies the call timeout.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(CALL_TIMEOUT_MS_MAX);

/// A tenant, and the URL of its cluster.
pub struct DedicatedCluster(TenantId, String);

fn unreachable(why: &str) -> Answer {
    error(StatusCode::SERVICE_UNAVAILABLE, &RpcError::unknown("tenant_unreachable", why), None)
}

fn misdirected(why: &str) -> Answer {
    error(StatusCode::MISDIRECTED_REQUEST, &RpcError::unknown("tenant_elsewhere", why), None)
}

/// Returns the tenant in a path of MCP, of a login, or of the metadata of either.
fn tenant_in(path: &str) -> Option<&str> {
    let (before, after) = path.split_once("/t/")?;
    after.split('/').next().filter(|_| before.is_empty() || before.starts_with("/.well-known/"))
}

impl Frontend {
    /// Forwards to one of the tenant's nodes. A key always maps to the same node, which then holds its sessions.
    pub(super) async fn pass_to_own_node(
        &self,
        caller: &CallerInfo,
        incoming: &mut Incoming,
        body: Bytes,
        id: Option<&RequestId>,
    ) -> Result<Answer, Answer> {
        self.session_control.check_session(caller).map_err(|refused| session_refused(&refused))?;
        let mut nodes = match self.placement.places().get(&caller.tenant) {
            Some(TenantPlacement::Nodes(nodes)) if !incoming.forwarded => nodes.clone(),
            Some(TenantPlacement::Cluster(_)) => {
                return Err(misdirected(
                    "the tenant has its own cluster: use a key of that cluster, at /t/TENANT/mcp",
                ));
            }
            // The tenant's placement has just changed.
            Some(TenantPlacement::Nodes(_)) | None => return Err(unavailable(Reason::Stale)),
        };
        nodes.sort_by_key(|node| {
            BuildHasherDefault::<DefaultHasher>::new().hash_one((caller.identity.key_text(), node.0))
        });
        incoming.headers.remove(HOME);
        let mut last = unreachable("none of the nodes that run the tenant's calls is responding");
        for node in nodes {
            match self.forwarder.forward(node, incoming, body.clone(), id).await {
                // A request that may have had an effect gets another status.
                Some(busy) if busy.status() == StatusCode::SERVICE_UNAVAILABLE && id.is_some() => last = busy,
                Some(answer) => return Ok(answer),
                None => {}
            }
        }
        Err(last)
    }

    pub(crate) fn dedicated_cluster_of(&self, request: &Request) -> Option<DedicatedCluster> {
        let (places, path) = (self.placement.places(), request.uri().path());
        if places.is_empty() || path.starts_with("/health") || path == "/metrics" {
            return None;
        }
        let authority = authority(request.headers(), request.uri());
        let tenant = self
            .authenticator
            .tenant_named_by(tenant_in(path), request.headers(), authority.as_deref())
            .ok()??;
        let TenantPlacement::Cluster(url) = places.get(&tenant)? else { return None };
        let is_active = self.cluster.state().tenants.get(&tenant)?.value.status == TenantStatus::Active;
        is_active.then(|| DedicatedCluster(tenant, url.clone()))
    }

    /// Proxies the request with its client's address. That cluster authenticates, decides and records; this one keeps
    /// nothing.
    pub(crate) async fn proxy(
        self: Arc<Self>,
        DedicatedCluster(tenant, url): DedicatedCluster,
        request: Request,
        source: IpAddr,
    ) -> Result<Answer, Answer> {
        let mut incoming = read(request, [None, None]);
        if incoming.headers.insert(PROXIED, HeaderValue::from_static("1")).is_some() {
            return Err(misdirected(
                "the tenant's own cluster proxies the request again: make the tenant `logical` there",
            ));
        }
        let full =
            || error(StatusCode::SERVICE_UNAVAILABLE, &RpcError::overloaded("led_on", PROXIED_MAX), None);
        let permit = self.proxy_permits.acquire(tenant.clone()).ok_or_else(full)?;
        let mut onward = http::Request::new(match &mut incoming.body {
            // Too large to buffer for a caller that is not authenticated here.
            IncomingBody::Streamed(body) if only1mcp_services::model_path(incoming.uri.path()).is_some() => {
                std::mem::take(body)
            }
            _ => Body::from(self.body(&mut incoming).await?),
        });
        let Incoming { method, mut headers, uri, .. } = incoming;
        let host = authority(&headers, &uri).and_then(|host| HeaderValue::try_from(host).ok());
        for name in HOP_BY_HOP.iter().chain(&[HOST, FORWARDED_FOR]) {
            headers.remove(name);
        }
        headers.extend(host.map(|host| (HOST, host)));
        headers.extend(HeaderValue::try_from(source.to_string()).ok().map(|client| (FORWARDED_FOR, client)));
        let target = format!("{url}{}", uri.path_and_query().map_or("/", |path| path.as_str()));
        *onward.uri_mut() = target
            .parse()
            .map_err(|_| unreachable("the address of the tenant's cluster is not a valid URL"))?;
        (*onward.method_mut(), *onward.headers_mut()) = (method.clone(), headers);
        let client = self.client.as_ref().map_err(|why| unreachable(&why.0))?;
        let sent = timeout(ANSWER_TIMEOUT, client.send(onward)).await;
        let sent = sent
            .map_err(|late| late.to_string())
            .and_then(|sent| sent.map_err(|why| UpstreamError::Transport(why).to_string()));
        let mut answer =
            sent.map_err(|why| unreachable(&format!("the cluster of {tenant} does not answer: {why}")))?;
        for name in HOP_BY_HOP {
            answer.headers_mut().remove(name);
        }
        // Clients open the stream of a GET again; answers to calls are waited for.
        let ends = if method == http::Method::GET { &self.lifecycle.stop } else { &self.lifecycle.left };
        Ok(answer.map(|body| {
            let chunks = body.into_data_stream().take_until(ends.clone().cancelled_owned());
            Body::from_stream(chunks.inspect(move |_| {
                let _until_the_end = &permit;
            }))
        }))
    }
}
