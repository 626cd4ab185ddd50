//! Calls an AWS service whose SDK is not linked, by its JSON protocol.

use std::time::{Duration, UNIX_EPOCH};

use aws_credential_types::Credentials;
use aws_sigv4::http_request::{SignableBody, SignableRequest, SigningSettings, sign};
use aws_sigv4::sign::v4::SigningParams;
use bytes::Bytes;
use http::{Request, StatusCode};
use http_body_util::Full;

use crate::aws_access::{AwsAccess, unavailable};
use crate::aws_http::RESPONSE_BYTES_MAX;
use crate::provider::KeyError;

const TIMEOUT: Duration = Duration::from_secs(10);

pub struct AwsCall<'a> {
    pub url: &'a str,
    /// The name in signatures, such as `secretsmanager`.
    pub service: &'a str,
    pub region: &'a str,
    /// The value of `X-Amz-Target`.
    pub target: &'a str,
    pub body: Vec<u8>,
}

impl AwsAccess {
    /// Sends a signed request, and returns the response whatever its status.
    pub async fn call_json(&self, call: AwsCall<'_>) -> Result<(StatusCode, Bytes), KeyError> {
        let request = signed(call, self.credentials().await?);
        let request =
            request.ok_or_else(|| unavailable("the endpoint or the access key is malformed".into()))?;
        let response = self.http.fetch(request, TIMEOUT, RESPONSE_BYTES_MAX).await;
        let response = response.map_err(|error| unavailable(error.to_string()))?;
        Ok((response.status(), response.into_body()))
    }
}

fn signed(call: AwsCall<'_>, credentials: Credentials) -> Option<Request<Full<Bytes>>> {
    let headers = [("content-type", "application/x-amz-json-1.1"), ("x-amz-target", call.target)];
    let (identity, now) =
        (credentials.into(), UNIX_EPOCH + Duration::from_millis(only1mcp_platform::now_ms()));
    let params = SigningParams::builder().identity(&identity).region(call.region).name(call.service);
    let params = params.time(now).settings(SigningSettings::default()).build().ok()?;
    let signable =
        SignableRequest::new("POST", call.url, headers.into_iter(), SignableBody::Bytes(&call.body));
    let signature = sign(signable.ok()?, &params.into()).ok()?;
    let headers = headers.into_iter().chain(signature.output().headers());
    let request = headers.fold(Request::post(call.url), |request, (name, value)| request.header(name, value));
    request.body(call.body.into()).ok()
}
