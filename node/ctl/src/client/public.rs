//! Carries requests to the gateway's public port, for people who cannot reach the admin port. That port speaks only the
//! Connect protocol, which passes any proxy, and refuses what is not about the caller's own data.

use std::collections::HashMap;

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response};
use http_body_util::{BodyExt as _, Full};
use only1::login::SavedLogin;
use only1::{Address, Caller, Failure};
use tonic::body::Body;
use tonic::codegen::StdError;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

use super::progress::timeout_of;
use super::session::{Connection, TIMEOUT_DEFAULT};

/// A flag and a length precede each gRPC message.
const FRAME_HEAD_BYTES: usize = 5;

impl Connection {
    /// Returns the caller at the public address, if no admin port is configured and there is a key or login for one.
    pub(super) async fn public_caller(&self) -> anyhow::Result<Option<Caller>> {
        if self.has_endpoint() || self.cert.is_some() {
            return Ok(None);
        }
        let url = only1::value_of(only1::URL);
        let has_address = if self.has_key() { url.is_some() } else { !SavedLogin::all()?.is_empty() };
        // An operator on a node relies on the default endpoint, which needs an authority.
        if !has_address || (self.ca.is_some() && self.channel().await.is_ok()) {
            return Ok(None);
        }
        let url = url.map(|url| url.parse::<Address>()).transpose();
        let options = self.client_options(url.map_err(|why| anyhow::anyhow!("{}: {why}", only1::URL))?)?;
        tokio::task::spawn_blocking(move || Caller::find(&options)).await?.map(Some)
    }
}

/// Sends a gRPC request as a Connect request, and returns the answer as gRPC.
pub(super) async fn send(caller: Caller, request: Request<Body>) -> Result<Response<Body>, StdError> {
    let (head, body) = request.into_parts();
    let message = body.collect().await?.to_bytes().get(FRAME_HEAD_BYTES..).unwrap_or_default().to_vec();
    let gateway = caller.gateway.with_timeout(timeout_of(&head.headers).unwrap_or(TIMEOUT_DEFAULT));
    let exchange = move || {
        let path = format!("api{}", head.uri.path());
        gateway
            .post(&path, Some(&caller.credential), "application/proto", message)
            .map_err(to_status)
            .and_then(|answer| match answer.status().is_success() {
                true => Ok(answer.into_body()),
                false => Err(refusal(&gateway.address, &answer)),
            })
    };
    let message = match tokio::task::spawn_blocking(exchange).await? {
        Ok(message) => message,
        Err(status) => return Ok(status.into_http()),
    };
    let frame = [&[0][..], &u32::try_from(message.len())?.to_be_bytes(), &message].concat();
    let ok = HeaderMap::from_iter([(HeaderName::from_static("grpc-status"), HeaderValue::from_static("0"))]);
    let body = Full::new(Bytes::from(frame)).with_trailers(std::future::ready(Some(Ok(ok))));
    Ok(Response::new(Body::new(body)))
}

fn refusal(address: &Address, answer: &Response<Vec<u8>>) -> Status {
    let error = serde_json::from_slice(answer.body()).unwrap_or_default();
    only1mcp_connect::status_from_json(&error).unwrap_or_else(|| {
        to_status(Failure::new("UNEXPECTED_ANSWER", format!("{address} answers {}", answer.status())))
    })
}

fn to_status(Failure { code, message, .. }: Failure) -> Status {
    let details = ErrorDetails::with_error_info(code, "only1mcp", HashMap::new());
    Status::with_error_details(Code::Unavailable, message, details)
}
