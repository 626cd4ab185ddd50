//! Receives a request: authenticates it, reads its body, and finds the node that runs it.

use std::net::IpAddr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::Method;
use http::header::{CONTENT_ENCODING, UPGRADE};
use http::request::Parts;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::Reason;
use only1mcp_model_wire::{Dialect, Endpoint, ErrorKind};
use only1mcp_pipeline::ports::{Admission, CallerInfo};
use only1mcp_services::{GatewayServices, model_path};

use crate::body::{BodyError, BodyMemory, REQUEST_BYTES_MAX, discard};
use crate::exchange::{Admitter, Exchange};
use crate::headers::{ANTHROPIC_VERSION, CODE};
use crate::ports::{Freshness, ModelDirectory, Transport};
use crate::refusal::Refusal;
use crate::sent_prompts::SentPrompts;
use crate::shares::Shares;
use crate::transport::HttpTransport;

/// The item in the record of a request that is refused before its model is known.
pub(crate) const NO_MODEL: &str = "request";
const SERVED: &str = "the gateway serves only POST /v1/chat/completions, /v1/responses, /v1/responses/input_tokens, \
                      /v1/embeddings, /v1/messages and /v1/messages/count_tokens, and GET /v1/models, without WebSockets";

/// One node's model APIs. Cheap to clone; stops with its gateway.
#[derive(Clone)]
pub struct ModelProxy(Arc<Service>);

pub(crate) struct Service {
    pub(crate) gateway: Arc<dyn GatewayServices>,
    pub(crate) admission: Arc<dyn Admitter>,
    pub(crate) freshness: Arc<dyn Freshness>,
    pub(crate) directory: Arc<dyn ModelDirectory>,
    pub(crate) transport: Box<dyn Transport>,
    requests: BodyMemory,
    /// Separate, so that queued requests cannot block the answers that they wait for.
    pub(crate) answers: BodyMemory,
    /// Calls in flight, by provider.
    pub(crate) in_flight: Arc<Shares>,
    pub(crate) sent_prompts: SentPrompts,
}

#[derive(Clone, Copy)]
struct Source {
    ip: Option<IpAddr>,
    /// Another node forwarded the request, so it is not forwarded again.
    is_peer: bool,
}

impl ModelProxy {
    pub fn new(
        gateway: Arc<dyn GatewayServices>,
        node: Arc<impl Admission + Freshness + ModelDirectory>,
    ) -> Self {
        Self::with_transport(gateway.clone(), node, Box::new(HttpTransport::new(gateway)))
    }

    /// Creates a proxy that reaches providers only through `transport`.
    pub fn with_transport(
        gateway: Arc<dyn GatewayServices>,
        node: Arc<impl Admission + Freshness + ModelDirectory>,
        transport: Box<dyn Transport>,
    ) -> Self {
        Self(Arc::new(Service {
            gateway,
            admission: node.clone(),
            freshness: node.clone(),
            directory: node,
            transport,
            requests: BodyMemory::default(),
            answers: BodyMemory::default(),
            in_flight: Arc::default(),
            sent_prompts: SentPrompts::default(),
        }))
    }

    /// Whether `path` belongs to the model APIs.
    pub fn answers(path: &str) -> bool {
        model_path(path).is_some()
    }

    pub fn answer(&self, request: Request, source: IpAddr) -> BoxFuture<'static, Response> {
        Box::pin(self.0.clone().answer(request, Source { ip: Some(source), is_peer: false }))
    }

    /// Answers a request that another node forwarded for its client at `source`.
    pub fn answer_forwarded(&self, request: Request, source: Option<IpAddr>) -> BoxFuture<'static, Response> {
        Box::pin(self.0.clone().answer(request, Source { ip: source, is_peer: true }))
    }
}

impl Service {
    async fn answer(self: Arc<Self>, request: Request, source: Source) -> Response {
        let (head, mut body) = request.into_parts();
        let mut response = match self.route(&head, &mut body, source).await {
            Ok(response) => response,
            Err(refusal) => {
                if !source.is_peer {
                    discard(body).await;
                }
                refusal.response(dialect_of(&head), self.gateway.cluster().now_ms())
            }
        };
        if crate::codex::is_client(&head.headers) {
            crate::codex::adapt_refusal(&mut response);
        }
        crate::claude_code::adapt_refusal(&head.headers, &mut response);
        response
    }

    async fn route(
        self: &Arc<Self>,
        head: &Parts,
        body: &mut Body,
        source: Source,
    ) -> Result<Response, Refusal> {
        let caller = self.gateway.authenticate(head, source.ip).await?;
        if let Err(reason) = self.gateway.check_caller(&caller) {
            return Err(self.refuse(&caller, NO_MODEL, reason).await);
        }
        let path = path_of(head);
        let listed = path.strip_prefix("/models/");
        if head.method == Method::GET && (path == "/models" || listed.is_some()) {
            self.gateway.check_network(&caller)?;
            return self.list(&caller, dialect_of(head), listed).await;
        }
        let Some(endpoint) = Endpoint::from_path(path).filter(|_| head.method == Method::POST) else {
            self.refuse(&caller, NO_MODEL, Reason::UnsupportedRequest).await;
            let is_websocket =
                head.headers.get(UPGRADE).is_some_and(|to| to.as_bytes().eq_ignore_ascii_case(b"websocket"));
            let kind = if is_websocket { ErrorKind::NoUpgrade } else { ErrorKind::NotFound };
            return Err(Refusal::new(kind, Reason::UnsupportedRequest.code(), SERVED.to_owned()));
        };
        let body = self.read(&caller, head, body, source).await?;
        if self.gateway.is_draining() || !self.gateway.runs_here(&caller.tenant) {
            return Box::pin(self.forward(&caller, head, body, source)).await;
        }
        // A refusal would end the conversation, because each later request repeats the text.
        let body = self.gateway.without_credential(&head.headers, &body).map_or(body, Bytes::from);
        Exchange::new(self.clone(), caller, endpoint, head).start(body).await
    }

    async fn read(
        &self,
        caller: &CallerInfo,
        head: &Parts,
        body: &mut Body,
        source: Source,
    ) -> Result<Bytes, Refusal> {
        if head.headers.get(CONTENT_ENCODING).is_some_and(|encoding| encoding != "identity") {
            let why = "send the body without compression";
            return Err(self.refuse_because(caller, NO_MODEL, Reason::UnsupportedRequest, why).await);
        }
        let (reason, why) = match self.requests.read_request(&caller.tenant, body).await {
            Ok(body) => return Ok(body),
            Err(BodyError::TooLarge) => {
                (Reason::RequestTooLarge, format!("send at most {REQUEST_BYTES_MAX} bytes"))
            }
            Err(BodyError::NoMemory) => {
                (Reason::Overloaded, "too many large requests are in flight; retry later".to_owned())
            }
            Err(BodyError::Incomplete) if source.is_peer => {
                (Reason::Overloaded, "the body was lost between two nodes; retry".to_owned())
            }
            Err(BodyError::Incomplete) => {
                (Reason::InvalidRequest, "the body did not arrive completely; send it again".to_owned())
            }
        };
        Err(self.refuse_because(caller, NO_MODEL, reason, &why).await)
    }

    /// Forwards a request because this node is draining, or is not one of the tenant's.
    async fn forward(
        &self,
        caller: &CallerInfo,
        head: &Parts,
        body: Bytes,
        source: Source,
    ) -> Result<Response, Refusal> {
        let nodes = if source.is_peer { Vec::new() } else { self.gateway.other_nodes(&caller.tenant) };
        for node in nodes {
            if let Some(response) =
                self.gateway.forward(node, head, source.ip, body.clone()).await.transpose()?
                && response.headers().get(CODE).is_none_or(|code| code != Reason::Draining.code())
            {
                return Ok(response);
            }
        }
        if self.gateway.runs_here(&caller.tenant) {
            return Err(self.refuse(caller, NO_MODEL, Reason::Draining).await);
        }
        let why = "none of the tenant's own nodes is available from here; retry, or call one directly";
        Err(self.refuse_because(caller, NO_MODEL, Reason::Overloaded, why).await)
    }

    /// Records and counts a refusal. INVARIANT: P3
    pub(crate) async fn refuse(&self, caller: &CallerInfo, item: &str, reason: Reason) -> Refusal {
        self.gateway.count_refusal(&caller.tenant, reason);
        self.gateway.policy().refuse(caller, ItemKind::Model, item, reason).await.into()
    }

    /// Does the same, with a more specific remedy.
    pub(crate) async fn refuse_because(
        &self,
        caller: &CallerInfo,
        item: &str,
        reason: Reason,
        why: &str,
    ) -> Refusal {
        self.refuse(caller, item, reason).await;
        Refusal::because(reason, why)
    }
}

/// Returns the path below `/v1`.
fn path_of(head: &Parts) -> &str {
    model_path(head.uri.path()).map_or("", |(_, path)| path)
}

fn dialect_of(head: &Parts) -> Dialect {
    match Endpoint::from_path(path_of(head)) {
        Some(endpoint) => endpoint.dialect(),
        None if head.headers.contains_key(ANTHROPIC_VERSION) => Dialect::Anthropic,
        None => Dialect::OpenAi,
    }
}
