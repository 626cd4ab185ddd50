//! From an HTTP request to a response. gRPC requests pass through.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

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
use tonic::Status;

use crate::discard::discard;
use crate::entries::{EncodedRequest, check_entries, is_large};
use crate::error::RequestError;
use crate::request::{self, Encoding, JSON, PROTOBUF};
use crate::{descriptors, envelopes, events, json, plain_rows};

const OPENAPI_PATH: &str = "/openapi.json";
/// Bodies that are parsed at once. It exceeds the number of bulk requests, so that they cannot block others.
const CONVERSIONS_MAX: usize = 4;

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

/// What the head of a request asks for, and the form of its body.
struct Target<'t> {
    method: MethodDescriptor,
    server: &'t Server,
    encoding: Encoding,
    is_enveloped: bool,
    is_gzip: bool,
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
    let stream_encoding = Encoding::of_stream(&head.headers);
    let outcome = match head.uri.path() == OPENAPI_PATH {
        true => Box::pin(transport.openapi(head)).await,
        false => Box::pin(transport.call(head, body)).await,
    };
    let mut response = match (outcome, stream_encoding) {
        (Err(error), Some(encoding)) => envelopes::refuse(encoding, error),
        (outcome, _) => outcome.into_response(),
    };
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

    /// Returns the request's message without its envelope and compression.
    async fn read(
        &self,
        body: Body,
        is_enveloped: bool,
        is_gzip: bool,
        bytes_max: usize,
    ) -> Result<Bytes, RequestError> {
        let limit = if is_enveloped { bytes_max + envelopes::PREFIX_BYTES } else { bytes_max };
        let body =
            axum::body::to_bytes(body, limit).await.map_err(|_| RequestError::TooLarge { bytes_max })?;
        let (body, is_gzip) = if is_enveloped { envelopes::open(&body, is_gzip)? } else { (body, is_gzip) };
        // In Connect, an empty message is never compressed.
        if !is_gzip || body.is_empty() {
            return Ok(body);
        }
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

    async fn check_head(&self, head: &mut Parts) -> Result<Target<'_>, RequestError> {
        // Without credentials nothing is kept or parsed, and nothing is learned about the API.
        self.enter(head).await?;
        let (method, server) = self.find(head.uri.path())?;
        if head.method != Method::POST {
            return Err(RequestError::WrongHttpMethod { allowed: "POST" });
        }
        let (encoding, is_enveloped) = match Encoding::of_stream(&head.headers) {
            Some(encoding) if method.is_server_streaming() => (encoding, true),
            _ => (Encoding::of(&head.headers)?, false),
        };
        if encoding == Encoding::Protobuf && method.is_server_streaming() && !is_enveloped {
            return Err(RequestError::UnsupportedContent);
        }
        request::convert_timeout(&mut head.headers)?;
        let is_gzip = request::is_gzip(&head.headers, is_enveloped)?;
        Ok(Target { method, server, encoding, is_enveloped, is_gzip })
    }

    async fn call(&self, mut head: Parts, body: Body) -> Result<Response, RequestError> {
        let Target { method, server, encoding, is_enveloped, is_gzip } =
            match self.check_head(&mut head).await {
                Ok(target) => target,
                Err(error) => {
                    discard(body, &error).await;
                    return Err(error);
                }
            };
        let bytes_max = server.request_bytes_max();
        let body = self.read(body, is_enveloped, is_gzip, bytes_max).await?;
        let plain = plain_rows::Format::of(&head)?;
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
        if is_enveloped {
            return Ok(envelopes::respond(encoding, method.output(), responses));
        }
        if let Some(format) = plain {
            return plain_rows::respond(format, responses).await;
        }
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

/// Checks the request's message, and returns it as protobuf.
fn to_protobuf(method: &MethodDescriptor, encoding: Encoding, body: Bytes) -> Result<Bytes, RequestError> {
    let invalid = |problem: String| RequestError::invalid("", problem);
    let message = match encoding {
        Encoding::Json => Bytes::from(json::read_request(&method.input(), &body)?),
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
