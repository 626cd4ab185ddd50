//! The part of an admin client that is the same for every service.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http::uri::PathAndQuery;
use tonic::body::Body;
use tonic::client::{Grpc, GrpcService};
use tonic::codegen::StdError;
use tonic::{Request, Response, Status, Streaming};

use super::codec::BytesCodec;
use super::method::{Decode, Method, Pending};

/// The transport of a client's requests: a channel, or a router in the same process.
pub trait Transport:
    GrpcService<Body, Future: Send, ResponseBody: http_body::Body<Error: Into<StdError>> + Send + 'static> + Send
{
}

impl<T> Transport for T where
    T: GrpcService<Body, Future: Send, ResponseBody: http_body::Body<Error: Into<StdError>> + Send + 'static>
        + Send
{
}

#[derive(Debug, Clone)]
pub struct Client<T>(Grpc<T>);

impl<T: Transport> Client<T> {
    pub(crate) fn new(transport: T) -> Self {
        Self(Grpc::new(transport))
    }

    pub(crate) fn max_decoding_message_size(self, limit: usize) -> Self {
        Self(self.0.max_decoding_message_size(limit))
    }

    pub(crate) fn unary<Q, R>(&mut self, method: &Method<Q, R>, request: Request<Q>) -> UnaryResponse<'_, R> {
        let encoded = self.send(method.path, encode(method, request));
        UnaryResponse { encoded, decode: method.decode_response }
    }

    pub(crate) fn streaming<Q, R: Send + Sync + 'static>(
        &mut self,
        method: &Method<Q, R>,
        request: Request<Q>,
    ) -> Pending<'_, Streaming<R>> {
        let (request, codec) = (encode(method, request), BytesCodec(method.decode_response));
        let path = PathAndQuery::from_static(method.path);
        Box::pin(async move {
            self.ready().await?;
            self.0.server_streaming(request, path, codec).await
        })
    }

    fn send(&mut self, path: &'static str, request: Request<Vec<u8>>) -> Pending<'_, Bytes> {
        Box::pin(async move {
            self.ready().await?;
            self.0.unary(request, PathAndQuery::from_static(path), BytesCodec::RAW).await
        })
    }

    async fn ready(&mut self) -> Result<(), Status> {
        let ready = self.0.ready().await;
        ready.map_err(|error| Status::unknown(format!("Service was not ready: {}", error.into())))
    }
}

fn encode<Q, R>(method: &Method<Q, R>, request: Request<Q>) -> Request<Vec<u8>> {
    let (metadata, extensions, message) = request.into_parts();
    Request::from_parts(metadata, extensions, (method.encode_request)(&message))
}

/// The future of a unary call.
#[must_use = "the request is not sent until this is awaited"]
pub struct UnaryResponse<'a, R> {
    encoded: Pending<'a, Bytes>,
    decode: Decode<R>,
}

impl<R> Future for UnaryResponse<'_, R> {
    type Output = Result<Response<R>, Status>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let (metadata, message, extensions) = ready!(self.encoded.as_mut().poll(context))?.into_parts();
        Poll::Ready(Ok(Response::from_parts(metadata, (self.decode)(message)?, extensions)))
    }
}
