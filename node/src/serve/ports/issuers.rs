//! Sends requests to token issuers and identity providers over HTTP.

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::{Request, Response};
use only1mcp_gateway::Outbound;
use only1mcp_identity::Fetch;
use tokio::time::{Duration, timeout};

const DEADLINE: Duration = Duration::from_secs(5);
/// The SAML metadata of a provider with many certificates and claims is several hundred KiB.
const BODY_BYTES_MAX: usize = 1 << 20;

/// The HTTP client for requests to issuers.
pub struct IssuerClient(pub Outbound);

impl Fetch for IssuerClient {
    fn send(&self, request: Request<Vec<u8>>) -> BoxFuture<'static, Result<Response<Vec<u8>>, String>> {
        let outside = self.0.clone();
        Box::pin(async move {
            let answer = answer(&outside, request.map(|body| Full::new(Bytes::from(body))));
            timeout(DEADLINE, answer).await.unwrap_or_else(|_| Err("no answer in time".to_owned()))
        })
    }
}

async fn answer(outside: &Outbound, request: Request<Full<Bytes>>) -> Result<Response<Vec<u8>>, String> {
    let (head, body) = outside.send(request).await?.into_parts();
    let body = Limited::new(body, BODY_BYTES_MAX).collect().await;
    let body = body.map_err(|_| "the response is truncated or too large".to_owned())?;
    Ok(Response::from_parts(head, body.to_bytes().to_vec()))
}
