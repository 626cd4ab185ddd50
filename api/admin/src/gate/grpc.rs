//! Puts the gate before a gRPC service, so that the body of a refused request is not read.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::future::BoxFuture;
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::metadata::MetadataMap;
use tonic::server::NamedService;

use crate::core::Core;

#[derive(Clone)]
pub(crate) struct Gated<S> {
    pub(crate) core: Arc<Core>,
    /// Returns the method that is served at a path.
    pub(crate) method_at: fn(&str) -> Option<&'static str>,
    pub(crate) inner: S,
}

impl<S: NamedService> NamedService for Gated<S> {
    const NAME: &'static str = S::NAME;
}

impl<S, B: Send + 'static> Service<http::Request<B>> for Gated<S>
where
    S: Service<http::Request<B>, Response = http::Response<Body>, Error = Infallible>
        + Clone
        + Send
        + 'static,
    S::Future: Send,
{
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: http::Request<B>) -> Self::Future {
        // The instance that was polled ready must take the call.
        let unready = self.inner.clone();
        let mut inner = std::mem::replace(&mut self.inner, unready);
        let (core, method) = (self.core.clone(), (self.method_at)(request.uri().path()));
        let mut head = tonic::Request::new(());
        *head.metadata_mut() = MetadataMap::from_headers(request.headers().clone());
        *head.extensions_mut() = request.extensions().clone();
        Box::pin(async move {
            let Some(method) = method else { return Ok(tonic::Status::unimplemented("").into_http()) };
            match core.enter(method, &head).await {
                Ok(_) => inner.call(request).await,
                Err(error) => Ok(tonic::Status::from(error).into_http()),
            }
        })
    }
}
