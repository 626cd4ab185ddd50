//! The client of all admin services. The type of a request selects its method.

use std::time::Duration;

use futures_util::TryFutureExt as _;
use futures_util::future::BoxFuture;
use only1mcp_proto::admin::{self as pb, Rpc};
use only1mcp_proto::grpc::progress::ID_HEADER;
use tokio::time::{Instant, sleep};
use tonic::{Request, Response, Status};
use tonic_types::StatusExt as _;

use crate::Api;

/// A response larger than this is refused; pages stay far below.
const ANSWER_BYTES_MAX: usize = 32 << 20;
/// The pause before the next attempt if the server names none.
const RETRY: Duration = Duration::from_millis(250);

/// Calls the admin services as one principal.
#[derive(Clone)]
pub struct AdminClient {
    api: Api,
    /// How long [`AdminClient::call`] keeps trying.
    pub timeout: Duration,
    consistency: pb::Consistency,
}

/// A request message, alone or in a [`Request`] with a timeout or metadata.
pub trait IntoRequest<Q: Rpc> {
    fn into_request(self) -> Request<Q>;
}

impl<Q: Rpc> IntoRequest<Q> for Q {
    fn into_request(self) -> Request<Q> {
        Request::new(self)
    }
}

impl<Q: Rpc> IntoRequest<Q> for Request<Q> {
    fn into_request(self) -> Self {
        self
    }
}

/// The response to a request of type `Q`. It is boxed, which keeps the futures of its callers small.
pub type PendingResponse<Q> = BoxFuture<'static, Result<<Q as Rpc>::Response, Status>>;

impl AdminClient {
    /// Creates a client whose reads are linearizable. `api` adds the credentials.
    pub fn new(api: Api, timeout: Duration) -> Self {
        Self { api, timeout, consistency: pb::Consistency::default() }
    }

    pub fn with_consistency(self, consistency: pb::Consistency) -> Self {
        Self { consistency, ..self }
    }

    /// Lets reads of history wait while the node catches up. [`AdminClient::progress`] finds them by `id`.
    pub fn with_progress_id(self, id: &str) -> Self {
        let header =
            http::HeaderValue::from_str(id).ok().map(|id| (http::HeaderName::from_static(ID_HEADER), id));
        Self { api: self.api.with(move |request| request.headers_mut().extend(header.clone())), ..self }
    }

    /// Returns the `consistency` field of a read.
    pub fn consistency(&self) -> Option<pb::Consistency> {
        Some(self.consistency)
    }

    /// Sends a request, and repeats it for as long as the server asks for that, up to the timeout.
    pub fn call<Q: Rpc>(&self, request: impl IntoRequest<Q>) -> PendingResponse<Q> {
        let (client, (metadata, extensions, message)) = (self.clone(), request.into_request().into_parts());
        Box::pin(async move {
            let until = Instant::now() + client.timeout;
            loop {
                let attempt = Request::from_parts(metadata.clone(), extensions.clone(), message.clone());
                match client.call_once::<Q>(attempt).await {
                    Ok(response) => return Ok(response),
                    Err(status) => sleep(retry_pause(&status, until).ok_or(status)?).await,
                }
            }
        })
    }

    /// Sends a request without repeating it.
    pub fn call_once<Q: Rpc>(&self, request: impl IntoRequest<Q>) -> PendingResponse<Q> {
        let response = Q::send(self.api.clone(), ANSWER_BYTES_MAX, request.into_request());
        Box::pin(response.map_ok(Response::into_inner))
    }
}

/// Returns the pause before the next attempt, if the server asks for one and there is time for it.
pub fn retry_pause(status: &Status, until: Instant) -> Option<Duration> {
    let pause = status.get_error_details().retry_info()?.retry_delay.unwrap_or(RETRY);
    (Instant::now() + pause < until).then_some(pause)
}

/// Returns the stable code of an error, or gRPC's code if the error is not the product's own.
pub fn error_code(status: &Status) -> String {
    let details = status.get_error_details();
    details.error_info().map_or_else(|| format!("{:?}", status.code()), |info| info.reason.clone())
}
