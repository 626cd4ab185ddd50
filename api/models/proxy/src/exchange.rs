//! Runs one request: finds its targets, and tries them until one answers.

use std::sync::Arc;

use axum::response::Response;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::request::Parts;
use only1mcp_domain::decide::{Hints, ModelTarget, Reason, UnresolvedModel};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::limits::{MODEL_ALIAS_TARGETS_MAX, MODEL_ATTEMPTS_MAX};
use only1mcp_domain::model::{ModelApi, Upstream};
use only1mcp_inspection::Schema;
use only1mcp_model_wire::{Endpoint, ErrorKind, ModelRequest, Prefix, RequestError};
use only1mcp_pipeline::ports::{Admission, CallerInfo};
use only1mcp_pipeline::{Accepted, ArgumentChanges, Call, FindProtected, NotAdmitted, Pipeline, Protocol};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use crate::attempt::Fallback;
use crate::item_ids::ItemIds;
use crate::pool::Failed;
use crate::proxy::{NO_MODEL, Service};
use crate::refusal::Refusal;
use crate::response_ids::ResponseIds;
use crate::telemetry::Observer;

/// A larger body is parsed and hashed on another thread, so that it delays no other call.
const INLINE_BYTES_MAX: usize = 512 << 10;

pub(crate) struct Exchange {
    pub(crate) service: Arc<Service>,
    pub(crate) caller: Arc<CallerInfo>,
    pub(crate) endpoint: Endpoint,
    /// The query has `beta=true`, the only parameter that is forwarded.
    pub(crate) is_beta: bool,
    pub(crate) is_codex: bool,
    traceparent: Option<String>,
    /// Those of the request, once it is parsed.
    pub(crate) prefixes: Vec<Prefix>,
    pub(crate) prompt_blocks: Vec<u64>,
    /// The request has several targets.
    pub(crate) is_pooled: bool,
    pub(crate) client_gone: CancellationToken,
}

/// What is kept until the response begins.
pub(crate) struct Pending {
    reply: Option<oneshot::Sender<Response>>,
    /// The request, as long as a fallback may need it.
    request: Option<ModelRequest>,
}

impl Pending {
    pub(crate) fn respond(&mut self, response: Response) {
        self.request = None;
        if let Some(reply) = self.reply.take() {
            let _ = reply.send(response);
        }
    }
}

impl Exchange {
    pub(crate) fn new(service: Arc<Service>, caller: CallerInfo, endpoint: Endpoint, head: &Parts) -> Self {
        Self {
            service,
            caller: Arc::new(caller),
            endpoint,
            is_beta: head.uri.query().is_some_and(|query| query.split('&').any(|pair| pair == "beta=true")),
            traceparent: head
                .headers
                .get("traceparent")
                .and_then(|value| value.to_str().ok())
                .map(str::to_owned),
            is_codex: crate::codex::is_client(&head.headers),
            prefixes: Vec::new(),
            prompt_blocks: Vec::new(),
            is_pooled: false,
            client_gone: CancellationToken::new(),
        }
    }

    /// Runs the request in a task that outlives its client, so that it is always settled. INVARIANT: P1
    pub(crate) async fn start(mut self, body: Bytes) -> Result<Response, Refusal> {
        let (prefixes, blocks, request, digest) = self.parse(body).await?;
        (self.prefixes, self.prompt_blocks) = (prefixes, blocks);
        let mut targets = self.targets(&request).await?;
        self.is_pooled = targets.len() > 1;
        if self.is_pooled {
            self.order(&mut targets);
        }
        let (reply, response) = oneshot::channel();
        let (gateway, guard) = (self.service.gateway.clone(), self.client_gone.clone().drop_guard());
        gateway.calls().spawn(self.run(
            targets,
            digest,
            Pending { reply: Some(reply), request: Some(request) },
        ));
        let response = response.await.map_err(|_| internal_error());
        guard.disarm();
        response
    }

    async fn parse(&self, body: Bytes) -> Result<(Vec<Prefix>, Vec<u64>, ModelRequest, Digest), Refusal> {
        let (endpoint, is_small) = (self.endpoint, body.len() <= INLINE_BYTES_MAX);
        let parse = move || {
            ModelRequest::parse(endpoint, body.clone())
                .map(|request| (request.prefixes(), request.prompt_blocks(), request, Sha3::digest(&*body)))
        };
        let parsed = if is_small {
            parse()
        } else {
            tokio::task::spawn_blocking(parse).await.map_err(|_| internal_error())?
        };
        let error = match parsed {
            Ok(parsed) => return Ok(parsed),
            Err(error) => error,
        };
        let reason = match error {
            RequestError::Unsupported(_) | RequestError::Thread => Reason::UnsupportedRequest,
            RequestError::Invalid(_) | RequestError::Ambiguous(_) => Reason::InvalidRequest,
        };
        self.service.refuse(&self.caller, NO_MODEL, reason).await;
        Err(Refusal::new(ErrorKind::InvalidRequest, error.code(), error.to_string())
            .with_recovery(error.recovery()))
    }

    /// Returns the targets that the caller may use, or else the first, whose admission will say why not.
    async fn targets(&self, request: &ModelRequest) -> Result<Vec<ModelTarget>, Refusal> {
        let (service, caller, name) = (&*self.service, &*self.caller, request.model.as_str());
        let may_use = |target: &ModelTarget| service.gateway.policy().may_call(caller, &target.item);
        let mut targets = match service.directory.resolve(&caller.tenant, self.api(), name) {
            Ok(targets) => targets,
            Err(UnresolvedModel::OtherApi(targets)) if targets.iter().any(may_use) => {
                let why = format!(
                    "the provider of {name} does not serve the {} API; use another API or model",
                    self.api()
                );
                return Err(service.refuse_because(caller, name, Reason::UnsupportedRequest, &why).await);
            }
            Err(_) => return Err(service.refuse(caller, name, Reason::ModelUnknown).await),
        };
        if let Some(id) = &request.previous_response_id {
            targets.retain(|target| self.response_ids(target).is_some_and(|ids| ids.verify(id).is_some()));
            if targets.is_empty() {
                return Err(service.refuse(caller, name, Reason::ResponseUnknown).await);
            }
        }
        if request.has_references() {
            targets.retain(|target| self.item_ids(target).allow_references(request));
            if targets.is_empty() {
                let why = "Item with id not found: an item or container belongs to another caller or provider; send the content";
                return Err(service.refuse_because(caller, name, Reason::ResponseUnknown, why).await);
            }
        }
        if targets.len() > 1 {
            let (usable, others): (Vec<_>, Vec<_>) = targets.into_iter().partition(may_use);
            targets = if usable.is_empty() { others.into_iter().take(1).collect() } else { usable };
            targets.truncate(MODEL_ALIAS_TARGETS_MAX);
        }
        Ok(targets)
    }

    async fn run(self, mut rest: Vec<ModelTarget>, digest: Digest, mut pending: Pending) {
        let (mut best, mut attempts): (Option<Failed>, _) = (None, 0);
        while let Some(target) = self.take_next(&mut rest, best.as_ref().is_some_and(Failed::may_retry)) {
            let request = if rest.is_empty() { pending.request.take() } else { pending.request.clone() };
            let Some(request) = request else { break };
            let output_limit = request.output_limit;
            let observer = Observer::new(self.service.gateway.tracer().begin(|| self.traceparent.as_ref()));
            let ended =
                Box::pin(self.attempt(&target, &rest, request, digest, &observer, &mut pending)).await;
            self.end_span(observer, &target, output_limit, &ended);
            match (ended.response, ended.fallback) {
                (Some(response), Fallback::Never) => return pending.respond(response),
                (None, Fallback::Never) => return,
                (None, _) => continue,
                (Some(response), fallback) => {
                    let failed = Failed::new(response, fallback, self.service.gateway.cluster().now_ms());
                    best = best.into_iter().chain([failed]).reduce(Failed::or_better);
                }
            }
            attempts += 1;
            if attempts == MODEL_ATTEMPTS_MAX || self.client_gone.is_cancelled() {
                break;
            }
        }
        if let Some(failed) = best {
            pending.respond(failed.response);
        }
    }

    pub(crate) fn api(&self) -> ModelApi {
        match self.endpoint {
            Endpoint::Chat => ModelApi::Chat,
            Endpoint::Responses | Endpoint::InputTokens => ModelApi::Responses,
            Endpoint::Embeddings => ModelApi::Embeddings,
            Endpoint::Messages | Endpoint::CountTokens => ModelApi::Messages,
        }
    }

    pub(crate) fn item_ids(&self, target: &ModelTarget) -> ItemIds<'_> {
        ItemIds::new(&*self.service.gateway, &self.caller, target)
    }

    /// `None` for an API without stored responses.
    pub(crate) fn response_ids(&self, target: &ModelTarget) -> Option<ResponseIds<'_>> {
        self.endpoint
            .has_stored_input()
            .then(|| ResponseIds::new(&*self.service.gateway, &self.caller, target))
    }
}

fn internal_error() -> Refusal {
    Refusal::new(ErrorKind::Internal, "internal", "the gateway failed to run the request: retry".to_owned())
}

impl Protocol for Exchange {
    /// A request that began before the drain may still use its fallbacks.
    fn is_draining(&self) -> bool {
        self.service.gateway.stop().is_cancelled()
    }

    async fn awaits_pin_approval(&self, _: &Arc<Upstream>) -> bool {
        false
    }

    async fn hints(&self, _: &Arc<Upstream>) -> Option<Hints> {
        None
    }

    async fn input_schema(&self, _: &Arc<Upstream>, _: bool) -> Result<Option<Arc<Schema>>, &'static str> {
        Ok(None)
    }

    fn inspected_uri(&self) -> Option<Box<str>> {
        None
    }

    fn protected_values(&self) -> Option<FindProtected> {
        Some(crate::content::protected_values)
    }

    fn earlier_changes(&self) -> Option<&ArgumentChanges> {
        None
    }

    fn policy_version(&self) -> u64 {
        0
    }

    async fn abandoned(&self) -> Reason {
        tokio::select! {
            () = self.client_gone.cancelled() => Reason::Withdrawn,
            () = self.service.gateway.stop().cancelled() => Reason::Draining,
        }
    }
}

/// The object-safe form of [`Admission`].
pub(crate) trait Admitter: Send + Sync {
    fn admit_call<'a: 'b, 'b>(
        &'b self,
        pipeline: &'a Pipeline,
        exchange: &'b Exchange,
        call: &'b Call<'a, 'b>,
    ) -> BoxFuture<'b, Result<Accepted<'a>, NotAdmitted>>;
}

impl<A: Admission> Admitter for A {
    fn admit_call<'a: 'b, 'b>(
        &'b self,
        pipeline: &'a Pipeline,
        exchange: &'b Exchange,
        call: &'b Call<'a, 'b>,
    ) -> BoxFuture<'b, Result<Accepted<'a>, NotAdmitted>> {
        Box::pin(pipeline.admit(self, exchange, call))
    }
}
