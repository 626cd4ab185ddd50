//! From an HTTP request to a response. gRPC requests pass through.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use http::header::{CACHE_CONTROL, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use http::request::Parts;
use http::{HeaderValue, Method};
use only1mcp_files::did_you_mean;
use only1mcp_proto::grpc::{Permit, SMALL_REQUEST_BYTES_MAX, Server};
use prost_reflect::{DynamicMessage, MethodDescriptor};
use tokio::sync::Semaphore;
use tonic::{Code, Status};

use crate::entries::{EncodedRequest, check_entries, is_large};
use crate::error::RequestError;
use crate::request::{self, Encoding, JSON, PROTOBUF};
use crate::{descriptors, events, json};

const OPENAPI_PATH: &str = "/openapi.json";
/// Bodies that are parsed at once. It exceeds the number of bulk requests, so that they cannot block others.
const CONVERSIONS_MAX: usize = 4;
/// How long the body of a refused request is discarded before the response is sent.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(5);

/// What this transport needs of administration, apart from the handlers.
pub trait AdminHost: Send + Sync + 'static {
    /// Checks the caller of a request to `path`, before the body is read.
    fn enter<'a>(&'a self, path: &'a str, head: tonic::Request<()>) -> BoxFuture<'a, Result<(), Status>>;

    /// Checks that the caller may send a large request, and waits until it may be decoded. gRPC requests share the permits.
    fn admit_large<'a>(
        &'a self,
        request: EncodedRequest<'a>,
        head: tonic::Request<()>,
    ) -> BoxFuture<'a, Result<Permit, Status>>;

    /// Returns the OpenAPI document.
    fn openapi(&self) -> String;
}

struct Transport {
    servers: Vec<Server>,
    host: Arc<dyn AdminHost>,
    /// By path. It is built at the first request, so that a node's start does not decode the descriptors.
    methods: OnceLock<BTreeMap<String, MethodDescriptor>>,
    openapi: OnceLock<Bytes>,
    conversions: Arc<Semaphore>,
}

/// Serves `servers` as HTTP/JSON too, beside the routes of `router`. From then on its gRPC services get only requests
/// with gRPC's content type, which no web page can send.
pub fn add_json_transport(router: Router, servers: Vec<Server>, host: Arc<dyn AdminHost>) -> Router {
    let conversions = Arc::new(Semaphore::new(CONVERSIONS_MAX));
    let transport =
        Transport { servers, host, methods: OnceLock::new(), openapi: OnceLock::new(), conversions };
    router.fallback(not_found).layer(from_fn_with_state(Arc::new(transport), intercept))
}

async fn not_found(request: Request) -> Response {
    match request::is_grpc(request.headers()) {
        true => Status::unimplemented("").into_http(),
        false => RequestError::UnknownMethod { suggestion: String::new() }.into_response(),
    }
}

/// Whether the path has the form `/package.Service/Method`.
fn is_rpc(path: &str) -> bool {
    let service = path.strip_prefix('/').and_then(|rest| rest.split_once('/')).map(|(service, _)| service);
    service.is_some_and(|service| service.contains('.') && !service.starts_with('.'))
}

async fn intercept(State(transport): State<Arc<Transport>>, request: Request, next: Next) -> Response {
    let path = request.uri().path();
    if request::is_grpc(request.headers()) || !(is_rpc(path) || path == OPENAPI_PATH) {
        return next.run(request).await;
    }
    let (head, body) = request.into_parts();
    let outcome = match head.uri.path() == OPENAPI_PATH {
        true => Box::pin(transport.openapi(head)).await,
        false => Box::pin(transport.call(head, body)).await,
    };
    let mut response = outcome.into_response();
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response.headers_mut().insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}

impl Transport {
    fn find(&self, path: &str) -> Result<(MethodDescriptor, &Server), RequestError> {
        let methods = self.methods.get_or_init(|| {
            descriptors::methods().into_iter().map(|method| (descriptors::path(&method), method)).collect()
        });
        let found = methods.get(path).and_then(|method| {
            let server =
                self.servers.iter().find(|server| server.name() == method.parent_service().full_name());
            Some((method.clone(), server?))
        });
        found.ok_or_else(|| {
            let known: Vec<String> = methods.values().map(descriptors::short_name).collect();
            let typed = path.rsplit('.').next().unwrap_or_default();
            RequestError::UnknownMethod { suggestion: did_you_mean(typed, known.iter().map(String::as_str)) }
        })
    }

    async fn enter(&self, head: &Parts) -> Result<(), RequestError> {
        request::check_origin(&head.headers)?;
        Ok(self.host.enter(head.uri.path(), request::to_grpc(head, ())).await?)
    }

    /// Returns a permit if `content` is large.
    async fn admit(
        &self,
        head: &Parts,
        content: &[u8],
        encoding: Encoding,
    ) -> Result<Option<Permit>, RequestError> {
        let needs_permit = match encoding {
            Encoding::Json => content.len() > SMALL_REQUEST_BYTES_MAX,
            Encoding::Protobuf => is_large(head.uri.path(), content),
        };
        if !needs_permit {
            return Ok(None);
        }
        let encoded = EncodedRequest { path: head.uri.path(), content, encoding };
        Ok(Some(self.host.admit_large(encoded, request::to_grpc(head, ())).await?))
    }

    async fn decompress(&self, body: Bytes, bytes_max: usize) -> Result<Bytes, RequestError> {
        let slot = self.conversions.clone().acquire_owned().await.map_err(|_| RequestError::Internal)?;
        let work = tokio::task::spawn_blocking(move || {
            let _slot = slot;
            request::decompress(&body, bytes_max)
        });
        work.await.map_err(|_| RequestError::Internal)?
    }

    async fn openapi(&self, head: Parts) -> Result<Response, RequestError> {
        self.enter(&head).await?;
        if head.method != Method::GET {
            return Err(RequestError::WrongHttpMethod { allowed: "GET" });
        }
        let document = self.openapi.get_or_init(|| self.host.openapi().into()).clone();
        Ok(([(CONTENT_TYPE, JSON)], document).into_response())
    }

    async fn call(&self, mut head: Parts, body: Body) -> Result<Response, RequestError> {
        // Without credentials nothing is read or parsed, and nothing is learned about the API.
        if let Err(error) = self.enter(&head).await {
            if matches!(&error, RequestError::Handler(status) if status.code() != Code::Unauthenticated) {
                discard(body).await;
            }
            return Err(error);
        }
        let (method, server) = self.find(head.uri.path())?;
        if head.method != Method::POST {
            return Err(RequestError::WrongHttpMethod { allowed: "POST" });
        }
        let encoding = Encoding::of(&head.headers)?;
        if encoding == Encoding::Protobuf && method.is_server_streaming() {
            return Err(RequestError::UnsupportedContent);
        }
        request::convert_timeout(&mut head.headers)?;
        let (is_gzip, bytes_max) = (request::is_gzip(&head.headers)?, server.request_bytes_max());
        let body =
            axum::body::to_bytes(body, bytes_max).await.map_err(|_| RequestError::TooLarge { bytes_max })?;
        // In Connect, an empty body is never compressed.
        let body = if is_gzip && !body.is_empty() { self.decompress(body, bytes_max).await? } else { body };
        let permit = self.admit(&head, &body, encoding).await?;
        let slot = self.conversions.clone().acquire_owned().await.map_err(|_| RequestError::Internal)?;
        let converted = method.clone();
        // Thousands of records take a while, in which other requests must go on. The work keeps the permit, because it
        // continues if the client disconnects.
        let conversion = tokio::task::spawn_blocking(move || {
            let _slot = slot;
            (to_protobuf(&converted, encoding, body), permit)
        });
        let (message, permit) = conversion.await.map_err(|_| RequestError::Internal)?;
        let message = message?;
        // The limit holds for both forms.
        if message.len() > bytes_max {
            return Err(RequestError::TooLarge { bytes_max });
        }
        // A small file can expand to a large message.
        let _permit =
            if permit.is_some() { permit } else { self.admit(&head, &message, Encoding::Protobuf).await? };
        let pending = server.dispatch(head.uri.path(), request::to_grpc(&head, message));
        let mut responses = pending.ok_or(RequestError::Internal)?.await?.into_inner();
        if method.is_server_streaming() {
            return Ok(events::respond(method.output(), responses));
        }
        let encoded = responses.next().await.ok_or(RequestError::Internal)??;
        Ok(match encoding {
            Encoding::Json => Json(json::write(&method.output(), &encoded)?).into_response(),
            Encoding::Protobuf => ([(CONTENT_TYPE, PROTOBUF)], encoded).into_response(),
        })
    }
}

/// Reads a body without keeping it. An HTTP/1.1 client that is still sending would otherwise get a reset, not the response.
async fn discard(body: Body) {
    let mut chunks = body.into_data_stream();
    let reading = async { while let Some(Ok(_)) = chunks.next().await {} };
    let _ = tokio::time::timeout(DISCARD_TIMEOUT, reading).await;
}

/// Checks the request's message, and returns it as protobuf.
fn to_protobuf(method: &MethodDescriptor, encoding: Encoding, body: Bytes) -> Result<Bytes, RequestError> {
    let invalid = |problem: String| RequestError::invalid("", problem);
    let message = match encoding {
        Encoding::Json => Bytes::from(json::read(&method.input(), &body)?),
        Encoding::Protobuf => body,
    };
    if message.len() > SMALL_REQUEST_BYTES_MAX {
        check_entries(&descriptors::path(method), &message).map_err(|error| invalid(error.to_string()))?;
    }
    if encoding == Encoding::Protobuf {
        DynamicMessage::decode(method.input(), message.clone())
            .map_err(|error| invalid(error.to_string()))?;
    }
    Ok(message)
}
