//! Sends requests to token issuers and identity providers over HTTP.

use futures_util::future::BoxFuture;
use http_body_util::Full;
use hyper::{Request, Response};
use only1mcp_identity::Fetch;
use only1mcp_outbound::Outbound;
use tokio::time::Duration;

/// Applies unless the request has a `Duration` among its extensions.
const DEADLINE: Duration = Duration::from_secs(5);
/// The SAML metadata of a provider with many certificates and claims is several hundred KiB.
const BODY_BYTES_MAX: usize = 1 << 20;

/// The HTTP client for requests to issuers.
pub struct IssuerClient(pub Outbound);

impl Fetch for IssuerClient {
    fn send(&self, request: Request<Vec<u8>>) -> BoxFuture<'static, Result<Response<Vec<u8>>, String>> {
        let outside = self.0.clone();
        let deadline = request.extensions().get::<Duration>().copied().unwrap_or(DEADLINE);
        Box::pin(async move {
            let response = outside.fetch(request.map(Full::from), deadline, BODY_BYTES_MAX).await;
            Ok(response.map_err(|error| format!("cannot be reached ({error})"))?.map(Vec::from))
        })
    }
}
