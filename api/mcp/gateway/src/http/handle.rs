//! What the model APIs share with MCP: authentication, placement, the pipeline, shutdown, metrics and traces.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::hmac;
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use bytes::Bytes;
use http::request::Parts;
use http::{HeaderValue, Method, StatusCode, Uri};
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::limits::{FEATURE_LEVEL_AGENT_SESSIONS, PEER_MESSAGE_BYTES_MAX};
use only1mcp_domain::model::Upstream;
use only1mcp_outbound::{Outbound, RequestBody, SettingsError};
use only1mcp_pipeline::{Call, NeedsApproval, Pipeline};
use tokio_util::sync::CancellationToken;

use crate::http::Frontend;
use crate::http::forward::{ForwardFailed, header_map};
use crate::http::incoming::{Incoming, IncomingBody};
use crate::http::offered_body::BodyReference;
use crate::json::RpcError;
use crate::metrics::{ModelUsage, Names};
use crate::ports::{
    CallPolicy, CallerInfo, Challenge, ClusterView, Forwarded, NoToken, Refused, TokenRequest,
};
use crate::shared::Shared;
use crate::trace::Tracer;
use crate::upstream::{ModelCircuit, ModelCircuits};

/// The method of a model request between nodes. MCP forwards no request of a client with it.
const FORWARDED_METHOD: &str = "MODEL";
/// The same, with a [`BodyReference`] in place of the body.
const OFFERED_METHOD: &str = "MODEL-OFFER";
/// A larger body is offered instead of sent.
const SENT_BYTES_MAX: usize = 1 << 20;
/// Carries the path and query of such a request.
const TARGET: &str = "x-only1mcp-target";
/// The first segments of the model APIs' paths below `/v1`.
const MODEL_ROOTS: [&str; 5] = ["chat", "embeddings", "messages", "models", "responses"];

/// Splits a path of the model APIs into its tenant and the part below `/v1`. Clients disagree on whether a base URL
/// includes `/v1`, so it may be missing or doubled.
pub fn model_path(path: &str) -> Option<(Option<&str>, &str)> {
    let (tenant, rest) = match path.strip_prefix("/t/") {
        Some(after) => {
            let (tenant, rest) = after.split_at(after.find('/')?);
            (Some(tenant), rest)
        }
        None => (None, path),
    };
    match ["/v1/v1", "/v1"]
        .into_iter()
        .find_map(|version| rest.strip_prefix(version).filter(|below| below.starts_with('/')))
    {
        Some(below) => Some((tenant, below)),
        None => MODEL_ROOTS.contains(&rest.split('/').nth(1)?).then_some((tenant, rest)),
    }
}

/// Returns the path and query in the one form that nodes of every version serve.
fn usual_target(uri: &Uri) -> Option<String> {
    let (tenant, path) = model_path(uri.path())?;
    let tenant = tenant.map(|tenant| format!("/t/{tenant}")).unwrap_or_default();
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    Some(format!("{tenant}/v1{path}{query}"))
}

/// A refusal, for the caller to put into its API's form.
#[derive(Debug)]
pub struct Rejection {
    pub status: StatusCode,
    pub code: String,
    pub message: String,
}

impl Rejection {
    fn new(status: StatusCode, error: RpcError) -> Self {
        let code = error.data.as_ref().and_then(|data| data.get("code")?.as_str());
        Self {
            status,
            code: code.unwrap_or(Reason::InvalidRequest.code()).to_owned(),
            message: error.message,
        }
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
    pub fn pipeline(&self) -> &Pipeline {
        &self.shared.pipeline
    }

    pub fn policy(&self) -> &dyn CallPolicy {
        &*self.shared.policy
    }

    pub fn cluster(&self) -> &dyn ClusterView {
        &*self.shared.cluster
    }

    pub fn tracer(&self) -> &Tracer {
        &self.frontend.dispatcher.tracer
    }

    /// Determines the caller and the tenant of a request.
    pub async fn authenticate(&self, head: &Parts, source: Option<IpAddr>) -> Result<CallerInfo, Rejection> {
        let (authenticator, mut incoming) = (&self.frontend.authenticator, incoming(head, source));
        let found = authenticator.find_caller(&mut incoming).await;
        found.map_err(|answer| {
            let mut answer = authenticator.add_help(&incoming, answer);
            let error = answer.extensions_mut().remove::<RpcError>();
            Rejection::new(answer.status(), error.unwrap_or_else(|| RpcError::reason(Reason::KeyUnknown)))
        })
    }

    /// Checks that the caller's key, principal and tenant are valid, and that this node may see the tenant's data.
    pub fn check_caller(&self, caller: &CallerInfo) -> Result<(), Reason> {
        self.shared.session_control.evaluate_session(caller)
    }

    /// Checks that the caller is in its tenant's networks. Records a refusal.
    pub fn check_network(&self, caller: &CallerInfo) -> Result<(), Refused> {
        self.shared.session_control.check_network(caller)
    }

    /// Whether the tenant's placement includes this node. INVARIANT: P7
    pub fn runs_here(&self, tenant: &TenantId) -> bool {
        self.frontend.placement.runs_here(tenant)
    }

    /// Returns the other nodes that can run the tenant's calls, in random order.
    pub fn other_nodes(&self, tenant: &TenantId) -> Vec<NodeId> {
        let (homes, own) = (&self.shared.homes, self.shared.cluster.node());
        let mut nodes = if self.runs_here(tenant) { homes.in_region_of(own) } else { homes.others() };
        nodes.retain(|node| *node != own && self.frontend.placement.runs_on(tenant, *node));
        nodes.sort_by_cached_key(|_| rand::random::<u32>());
        nodes
    }

    /// Limits forwarded bodies to one message, less its headers, as long as some node may be unable to fetch them.
    pub fn forwarded_bytes_max(&self) -> Option<usize> {
        (self.shared.cluster.state().feature_level() < FEATURE_LEVEL_AGENT_SESSIONS)
            .then_some(PEER_MESSAGE_BYTES_MAX - (1 << 20))
    }

    /// Forwards a POST. `None` if the node did not get it.
    /// Errors: the request was lost, and may have run.
    pub async fn forward(
        &self,
        node: NodeId,
        head: &Parts,
        source: Option<IpAddr>,
        body: Bytes,
    ) -> Option<Result<Response, Rejection>> {
        let mut incoming = incoming(head, source);
        let offer = (body.len() > SENT_BYTES_MAX && self.forwarded_bytes_max().is_none())
            .then(|| self.frontend.forwarder.bodies.offer(self.shared.cluster.node(), body.clone()));
        let (method, body) = match &offer {
            Some(offer) => (OFFERED_METHOD, Bytes::from(serde_json::to_vec(&offer.reference).ok()?)),
            None => (FORWARDED_METHOD, body),
        };
        incoming.method = Method::from_bytes(method.as_bytes()).ok()?;
        incoming.headers.insert(TARGET, HeaderValue::from_str(&usual_target(&head.uri)?).ok()?);
        let answer = self.frontend.forwarder.forward(node, &mut incoming, body, None).await?;
        if answer.extensions().get::<ForwardFailed>().is_none() {
            return Some(Ok(answer));
        }
        let message = "a node of the gateway was lost during the request, which may have been charged: retry";
        Some(Err(Rejection::new(answer.status(), RpcError::unknown("node_lost", message))))
    }

    /// Restores a request of [`Self::forward`]. `None` for any other request.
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

    /// Requests the approval that a call lacks, and returns the answer for a client that cannot wait.
    pub async fn request_approval(&self, needed: &NeedsApproval, call: &Call<'_, '_>) -> Rejection {
        let error = crate::waiting::park_without_waiting(self.policy(), needed, call).await;
        let may_retry = error.data.as_ref().and_then(|data| data.get("retry")?.as_bool()) == Some(true);
        Rejection::new(if may_retry { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::FORBIDDEN }, error)
    }

    /// Creates a client with connections of its own, for an upstream whose secrets are resolved.
    pub fn client<B: RequestBody>(&self, upstream: &Upstream) -> Result<Outbound<B>, SettingsError> {
        self.shared.client.unshared_for(upstream)
    }

    /// Returns the token for a provider whose secrets are resolved. `rejected`: one that it has refused.
    pub async fn provider_token(
        &self,
        upstream: Arc<Upstream>,
        rejected: Option<String>,
    ) -> Result<String, String> {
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
    }

    /// Returns what this node knows of the health of a provider's model.
    pub fn model_circuit(&self, provider: &Upstream, name: &str) -> Arc<ModelCircuit> {
        self.models.of(provider, name)
    }

    /// Returns a MAC of `text` that every node computes alike. `None` until the cluster is formed.
    pub fn mac(&self, purpose: &str, text: &str) -> Option<u128> {
        let sign =
            |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes());
        let secret = zeroize::Zeroizing::new(self.shared.session_control.session_key()?);
        let tag = sign(sign(secret.as_slice(), purpose).as_ref(), text);
        Some(u128::from_be_bytes(*tag.as_ref().first_chunk()?))
    }

    pub fn is_draining(&self) -> bool {
        self.shared.lifecycle.is_draining()
    }

    /// Runs a call that a drain waits for. It must end when [`Self::stop`] is cancelled.
    pub fn spawn_call(&self, call: impl Future<Output = ()> + Send + 'static) {
        self.shared.lifecycle.calls.spawn(call);
    }

    pub fn stop(&self) -> &CancellationToken {
        &self.shared.lifecycle.stop
    }

    pub fn count_refusal(&self, tenant: &TenantId, reason: Reason) {
        self.shared.metrics.not_admitted(tenant.as_str(), reason);
    }

    /// Counts an admitted call of the provider's model `name`.
    pub fn count_call(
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn model_paths_do_not_overlap_other_routes() {
        assert_eq!(model_path("/v1/batches"), Some((None, "/batches")));
        assert_eq!(model_path("/t/acme/v1/models"), Some((Some("acme"), "/models")));
        for other in [
            "/t/v1/mcp",
            "/s/v1/mcp",
            "/t/acme/access/v1/evaluation",
            "/v0.1/servers",
            "/t/acme",
            "/t/chat/mcp",
            "/v1",
            "/",
        ] {
            assert_eq!(model_path(other), None, "{other}");
        }
    }

    #[test]
    fn the_version_of_a_model_path_may_be_missing_or_doubled() {
        for tenant in ["", "/t/acme"] {
            for version in ["", "/v1", "/v1/v1"] {
                let uri = format!("{tenant}{version}/messages/count_tokens?beta=true").parse().unwrap();
                assert_eq!(usual_target(&uri), Some(format!("{tenant}/v1/messages/count_tokens?beta=true")));
            }
        }
    }
}
