//! One type for every transport, so that code on top of it is compiled once.

use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, TryFutureExt as _};
use http::{Request, Response};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{self, Bytes, Service, StdError};
use tower::ServiceExt as _;

/// Holds the newest feature level that the node supports, in every response of its admin API.
pub const LEVEL_HEADER: &str = "x-feature-level-max";

type ResponseFuture = BoxFuture<'static, Result<Response<Body>, Status>>;

/// Carries gRPC requests to the admin services: over the network, or to a router in the same process.
#[derive(Clone)]
pub struct Api(Arc<dyn Fn(Request<Body>) -> ResponseFuture + Send + Sync>);

impl Api {
    pub fn new<S, B>(service: S) -> Self
    where
        S: Service<Request<Body>, Response = Response<B>> + Clone + Send + Sync + 'static,
        S::Future: Send,
        S::Error: Into<StdError>,
        B: codegen::Body<Data = Bytes, Error: Into<StdError>> + Send + 'static,
    {
        Self(Arc::new(move |request| {
            let response = service.clone().oneshot(request).map_ok(|response| response.map(Body::new));
            response.map_err(|error| Status::from_error(error.into())).boxed()
        }))
    }

    /// Returns a transport that passes each request through `prepare` first, as to add credentials.
    pub fn with(self, prepare: impl Fn(&mut Request<Body>) + Send + Sync + 'static) -> Self {
        Self(Arc::new(move |mut request| {
            prepare(&mut request);
            (self.0)(request)
        }))
    }
}

impl Service<Request<Body>> for Api {
    type Response = Response<Body>;
    type Error = Status;
    type Future = ResponseFuture;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> ResponseFuture {
        (self.0)(request)
    }
}
