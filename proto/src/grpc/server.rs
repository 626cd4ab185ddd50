//! A gRPC server for one admin service: a table from paths to handlers of encoded messages.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use futures_util::{Stream, StreamExt as _};
use tonic::body::Body;
use tonic::codegen::StdError;
use tonic::server::{Grpc, ServerStreamingService};
use tonic::{Request, Response, Status};
use tower_service::Service;

use super::codec::BytesCodec;
use super::method::{Method, Pending};

const REQUEST_BYTES_MAX_DEFAULT: usize = 4 << 20;
/// A request of more bytes is large. Decoding can multiply its size by several hundred.
pub const SMALL_REQUEST_BYTES_MAX: usize = 256 << 10;

/// What a large request holds until its handler returns.
pub type Permit = Box<dyn Send>;

/// Admits a request before it is decoded. It gets the method's path and a copy of the request.
pub type Gate =
    Arc<dyn Fn(&'static str, Request<Bytes>) -> BoxFuture<'static, Result<Permit, Status>> + Send + Sync>;

/// The encoded responses to one request. On the wire, a unary response is a stream of one message.
pub type Responses = BoxStream<'static, Result<Vec<u8>, Status>>;

/// A method of the service type `S`.
type MethodFn<S, Q, R> = for<'a> fn(&'a S, Request<Q>) -> Pending<'a, R>;

/// Handles the encoded requests of one method.
pub type HandlerFn = Arc<dyn Fn(Request<Bytes>) -> Pending<'static, Responses> + Send + Sync>;

#[derive(Clone)]
struct Handler(HandlerFn);

impl Handler {
    fn behind(self, gate: Gate, path: &'static str) -> Self {
        Self(Arc::new(move |request: Request<Bytes>| -> Pending<'static, Responses> {
            let (metadata, extensions) = (request.metadata().clone(), request.extensions().clone());
            let admitted = gate(path, Request::from_parts(metadata, extensions, request.get_ref().clone()));
            let handler = self.clone();
            Box::pin(async move {
                let _permit = admitted.await?;
                (handler.0)(request).await
            })
        }))
    }
}

impl ServerStreamingService<Bytes> for Handler {
    type Response = Vec<u8>;
    type ResponseStream = Responses;
    type Future = Pending<'static, Responses>;

    fn call(&mut self, request: Request<Bytes>) -> Self::Future {
        (self.0)(request)
    }
}

/// Serves the requests below `/NAME/`, where `NAME` is [`Server::name`].
#[derive(Clone)]
pub struct Server {
    name: &'static str,
    handlers: Arc<BTreeMap<&'static str, Handler>>,
    request_bytes_max: usize,
}

impl Server {
    /// Creates a server without methods. `name` is the service's full name.
    pub fn new(name: &'static str) -> Self {
        Self { name, handlers: Arc::default(), request_bytes_max: REQUEST_BYTES_MAX_DEFAULT }
    }

    /// The service's full name, such as `only1mcp.admin.v1.Tenants`.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Limits the size of a request. Units: bytes. The default is 4 MiB.
    pub fn max_decoding_message_size(self, limit: usize) -> Self {
        Self { request_bytes_max: limit, ..self }
    }

    /// Returns a server whose requests pass `gate` first.
    pub fn with_gate(&self, gate: &Gate) -> Self {
        let handlers = self.handlers.iter();
        let handlers = handlers.map(|(path, handler)| (*path, handler.clone().behind(gate.clone(), path)));
        Self { handlers: Arc::new(handlers.collect()), ..*self }
    }

    /// Replaces each handler by what `wrap` returns for its path and for it.
    pub fn wrap_handlers(&mut self, wrap: &dyn Fn(&'static str, HandlerFn) -> HandlerFn) {
        for (path, handler) in Arc::make_mut(&mut self.handlers) {
            handler.0 = wrap(path, handler.0.clone());
        }
    }

    /// The size of the largest request.
    pub fn request_bytes_max(&self) -> usize {
        self.request_bytes_max
    }

    /// Passes an encoded request to the handler of `path`, for other transports than gRPC. `None` if there is no handler.
    pub fn dispatch(&self, path: &str, request: Request<Bytes>) -> Option<Pending<'static, Responses>> {
        self.handlers.get(path).map(|handler| (handler.0)(request))
    }

    /// Registers the handler of a method with one response.
    pub fn add_unary<S: Send + Sync + 'static, Q: Send, R>(
        &mut self,
        method: &'static Method<Q, R>,
        service: &Arc<S>,
        call: MethodFn<S, Q, R>,
    ) {
        self.add(method, service, call, |method, message| single((method.encode_response)(&message)));
    }

    /// Registers the handler of a method with a stream of responses.
    pub fn add_streaming<S: Send + Sync + 'static, Q: Send, R, M>(
        &mut self,
        method: &'static Method<Q, R>,
        service: &Arc<S>,
        call: MethodFn<S, Q, M>,
    ) where
        M: Stream<Item = Result<R, Status>> + Send + 'static,
    {
        self.add(method, service, call, |method, messages| {
            messages.map(|message| Ok((method.encode_response)(&message?))).boxed()
        });
    }

    fn add<S: Send + Sync + 'static, Q: Send, R, M: 'static>(
        &mut self,
        method: &'static Method<Q, R>,
        service: &Arc<S>,
        call: MethodFn<S, Q, M>,
        encode: fn(&'static Method<Q, R>, M) -> Responses,
    ) {
        let service = service.clone();
        let handler = Handler(Arc::new(move |request| {
            let service = service.clone();
            Box::pin(async move {
                let (metadata, extensions, message) = request.into_parts();
                let request = Request::from_parts(metadata, extensions, (method.decode_request)(message)?);
                let (metadata, message, extensions) = call(&service, request).await?.into_parts();
                Ok(Response::from_parts(metadata, encode(method, message), extensions))
            })
        }));
        Arc::make_mut(&mut self.handlers).insert(method.path, handler);
    }

    fn serve(
        &self,
        request: http::Request<Body>,
    ) -> BoxFuture<'static, Result<http::Response<Body>, Infallible>> {
        let handler = self.handlers.get(request.uri().path()).cloned();
        let mut grpc = Grpc::new(BytesCodec::RAW).max_decoding_message_size(self.request_bytes_max);
        Box::pin(async move {
            Ok(match handler {
                Some(handler) => grpc.server_streaming(handler, request).await,
                None => Status::unimplemented("").into_http(),
            })
        })
    }
}

fn single(message: Vec<u8>) -> Responses {
    stream::iter([Ok(message)]).boxed()
}

impl<B> Service<http::Request<B>> for Server
where
    B: http_body::Body<Data = Bytes, Error: Into<StdError>> + Send + 'static,
{
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<B>) -> Self::Future {
        self.serve(request.map(Body::new))
    }
}
