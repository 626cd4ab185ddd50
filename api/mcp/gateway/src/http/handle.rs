//! What the model APIs share with MCP: authentication, placement, the pipeline, shutdown, metrics and traces.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::hmac;
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::model::Upstream;
use only1mcp_mcp_protocol::json::RpcError;
use only1mcp_mcp_upstreams::ModelCircuits;
use only1mcp_outbound::{Outbound, SettingsError};
use only1mcp_pipeline::{Call, NeedsApproval, Pipeline};
use only1mcp_services::{GatewayServices, ModelCircuit, ModelUsage, Rejection, Tracer, model_path};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::http::Frontend;
use crate::http::forward::{ForwardFailed, header_map};
use crate::http::headers::without_credential;
use crate::http::incoming::{Incoming, IncomingBody};
use crate::http::offered_body::BodyReference;
use crate::metrics::Names;
use crate::ports::{
    CallPolicy, CallerInfo, Challenge, ClusterView, Forwarded, NoToken, Refused, TokenRequest,
};
use crate::shared::Shared;
use crate::waiting::park_without_waiting;

/// The method of a model request between nodes. MCP forwards no request of a client with it.
const FORWARDED_METHOD: &str = "MODEL";
/// The same, with a [`BodyReference`] in place of the body.
const OFFERED_METHOD: &str = "MODEL-OFFER";
/// A larger body is offered instead of sent.
const SENT_BYTES_MAX: usize = 1 << 20;
/// Carries the path and query of such a request.
const TARGET: &str = "x-only1mcp-target";

fn rejection(status: StatusCode, error: RpcError) -> Rejection {
    let code = error.data.as_ref().and_then(|data| data.get("code")?.as_str());
    Rejection {
        status,
        code: code.unwrap_or(Reason::InvalidRequest.code()).to_owned(),
        message: error.message,
    }
}

/// The parts of a [`crate::Gateway`] that do not depend on MCP. Cheap to clone.
#[derive(Clone)]
pub struct GatewayHandle {
    pub(crate) shared: Arc<Shared>,
    pub(crate) frontend: Arc<Frontend>,
    pub(crate) models: Arc<ModelCircuits>,
}

impl GatewayHandle {
    /// Restores a request of [`GatewayServices::forward`]. `None` for any other request.
    pub fn model_request(&self, forwarded: &Forwarded) -> Option<Request> {
        let body = match forwarded.method.as_str() {
            FORWARDED_METHOD => Body::from(forwarded.body.clone()),
            OFFERED_METHOD => serde_json::from_slice::<BodyReference>(&forwarded.body)
                .ok()?
                .into_body(self.shared.homes.clone()),
            _ => return None,
        };
        let mut headers = header_map(forwarded.headers.clone());
        let uri = headers.remove(TARGET).and_then(|target| target.to_str().ok()?.parse().ok());
        let mut request = Request::new(body);
        *request.method_mut() = Method::POST;
        *request.uri_mut() = uri.unwrap_or_default();
        *request.headers_mut() = headers;
        Some(request)
    }
}

impl GatewayServices for GatewayHandle {
    fn pipeline(&self) -> &Pipeline {
        &self.shared.pipeline
    }

    fn policy(&self) -> &dyn CallPolicy {
        &*self.shared.policy
    }

    fn cluster(&self) -> &dyn ClusterView {
        &*self.shared.cluster
    }

    fn tracer(&self) -> &Tracer {
        &self.shared.tracer
    }

    fn authenticate<'a>(
        &'a self,
        head: &'a Parts,
        source: Option<IpAddr>,
    ) -> BoxFuture<'a, Result<CallerInfo, Rejection>> {
        Box::pin(async move {
            let (authenticator, mut incoming) = (&self.frontend.authenticator, incoming(head, source));
            let found = authenticator.find_caller(&mut incoming).await;
            found.map_err(|answer| {
                let mut answer = authenticator.add_help(&incoming, answer);
                let error = answer.extensions_mut().remove::<RpcError>();
                rejection(answer.status(), error.unwrap_or_else(|| RpcError::reason(Reason::KeyUnknown)))
            })
        })
    }

    fn without_credential(&self, headers: &HeaderMap, body: &[u8]) -> Option<Vec<u8>> {
        without_credential(headers, body)
    }

    fn check_caller(&self, caller: &CallerInfo) -> Result<(), Reason> {
        self.shared.session_control.evaluate_session(caller)
    }

    fn check_network(&self, caller: &CallerInfo) -> Result<(), Refused> {
        self.shared.session_control.check_network(caller)
    }

    fn runs_here(&self, tenant: &TenantId) -> bool {
        self.frontend.placement.runs_here(tenant)
    }

    fn other_nodes(&self, tenant: &TenantId) -> Vec<NodeId> {
        let (homes, own) = (&self.shared.homes, self.shared.cluster.node());
        let mut nodes = if self.runs_here(tenant) { homes.in_region_of(own) } else { homes.others() };
        nodes.retain(|node| *node != own && self.frontend.placement.runs_on(tenant, *node));
        nodes.sort_by_cached_key(|_| rand::random::<u32>());
        nodes
    }

    fn forward<'a>(
        &'a self,
        node: NodeId,
        head: &'a Parts,
        source: Option<IpAddr>,
        body: Bytes,
    ) -> BoxFuture<'a, Option<Result<Response, Rejection>>> {
        Box::pin(async move {
            let mut incoming = incoming(head, source);
            let offer = (body.len() > SENT_BYTES_MAX)
                .then(|| self.frontend.forwarder.bodies.offer(self.shared.cluster.node(), body.clone()));
            let (method, body) = match &offer {
                Some(offer) => (OFFERED_METHOD, Bytes::from(serde_json::to_vec(&offer.reference).ok()?)),
                None => (FORWARDED_METHOD, body),
            };
            incoming.method = Method::from_bytes(method.as_bytes()).ok()?;
            incoming.headers.insert(TARGET, HeaderValue::from_str(head.uri.path_and_query()?.as_str()).ok()?);
            let answer = self.frontend.forwarder.forward(node, &mut incoming, body, None).await?;
            if answer.extensions().get::<ForwardFailed>().is_none() {
                return Some(Ok(answer));
            }
            let message =
                "a node of the gateway was lost during the request, which may have been charged: retry";
            Some(Err(rejection(answer.status(), RpcError::unknown("node_lost", message))))
        })
    }

    fn request_approval<'a>(
        &'a self,
        needed: &'a NeedsApproval,
        call: &'a Call<'_, '_>,
    ) -> BoxFuture<'a, Rejection> {
        Box::pin(async move {
            let error = park_without_waiting(self.policy(), needed, call).await;
            let may_retry = error.data.as_ref().and_then(|data| data.get("retry")?.as_bool()) == Some(true);
            rejection(if may_retry { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::FORBIDDEN }, error)
        })
    }

    fn client(&self, upstream: &Upstream) -> Result<Outbound<Body>, SettingsError> {
        self.shared.client.unshared_for(upstream)
    }

    fn provider_token(
        &self,
        upstream: Arc<Upstream>,
        rejected: Option<String>,
    ) -> BoxFuture<'_, Result<String, String>> {
        Box::pin(async move {
            let challenge = rejected.map(|token| Challenge {
                header: String::new(),
                token: Some(token),
                lacks_scope: false,
                is_repeated: false,
            });
            match self
                .shared
                .upstream_access
                .upstream_token(TokenRequest { upstream, caller: None, challenge })
                .await
            {
                Ok(Some(token)) => Ok(token),
                Err(NoToken::Failed(why)) => Err(why),
                Ok(None) | Err(NoToken::LogIn(_)) => Err("it needs a person's login".to_owned()),
            }
        })
    }

    fn model_circuit(&self, provider: &Upstream, name: &str) -> Arc<ModelCircuit> {
        self.models.of(provider, name)
    }

    fn mac(&self, purpose: &str, text: &str) -> Option<u128> {
        let sign =
            |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes());
        let secret = zeroize::Zeroizing::new(self.shared.session_control.session_key()?);
        let tag = sign(sign(secret.as_slice(), purpose).as_ref(), text);
        Some(u128::from_be_bytes(*tag.as_ref().first_chunk()?))
    }

    fn is_draining(&self) -> bool {
        self.shared.lifecycle.is_draining()
    }

    fn calls(&self) -> &TaskTracker {
        &self.shared.lifecycle.calls
    }

    fn stop(&self) -> &CancellationToken {
        &self.shared.lifecycle.stop
    }

    fn count_refusal(&self, tenant: &TenantId, reason: Reason) {
        self.shared.metrics.not_admitted(tenant.as_str(), reason);
    }

    fn count_call(
        &self,
        tenant: &TenantId,
        upstream: &Upstream,
        name: &str,
        outcome: CallOutcome,
        took: Duration,
        usage: &ModelUsage,
    ) {
        let names = Names { tenant: tenant.as_str(), upstream: upstream.id.as_str(), tool: Some(name) };
        self.shared.metrics.ended(names, outcome, took);
        self.shared.metrics.by_name().used_model(names, usage);
    }
}

fn incoming(head: &Parts, source: Option<IpAddr>) -> Incoming {
    Incoming {
        method: head.method.clone(),
        headers: head.headers.clone(),
        uri: head.uri.clone(),
        body: IncomingBody::Whole(Bytes::new()),
        source,
        path_tenant: model_path(head.uri.path()).and_then(|(tenant, _)| tenant.map(str::to_owned)),
        path_server: None,
        envelope: None,
        forwarded: false,
        copy: false,
    }
}
