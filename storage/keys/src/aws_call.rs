//! Signs and sends requests to AWS services whose SDK is not linked.

use std::time::{Duration, UNIX_EPOCH};

use aws_credential_types::Credentials;
use aws_lc_rs::digest::{Context, SHA256};
use aws_sigv4::http_request::{SignableBody, SignableRequest, SigningSettings, sign};
use aws_sigv4::sign::v4::SigningParams;
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderName, HeaderValue, Request, StatusCode};
use http_body_util::Full;
use only1mcp_domain::hex;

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
        let body = Bytes::from(call.body);
        let request = Request::post(call.url)
            .header(CONTENT_TYPE, "application/x-amz-json-1.1")
            .header("x-amz-target", call.target);
        let mut request = request.body(vec![body.clone()]).map_err(|_| malformed())?;
        self.sign(&mut request, call.service, call.region).await?;
        let request = request.map(|_| Full::new(body));
        let response = self.http.fetch(request, TIMEOUT, RESPONSE_BYTES_MAX).await;
        let response = response.map_err(|error| unavailable(error.to_string()))?;
        Ok((response.status(), response.into_body()))
    }

    /// Adds a signature to a request whose body is given in pieces. It covers only the headers that AWS requires, because
    /// proxies change others.
    pub async fn sign(
        &self,
        request: &mut Request<Vec<Bytes>>,
        service: &str,
        region: &str,
    ) -> Result<(), KeyError> {
        let headers = signature(request, self.credentials().await?, service, region).ok_or_else(malformed)?;
        request.headers_mut().extend(headers);
        Ok(())
    }
}

fn malformed() -> KeyError {
    unavailable("the endpoint or the access key is malformed".into())
}

fn signature(
    request: &Request<Vec<Bytes>>,
    credentials: Credentials,
    service: &str,
    region: &str,
) -> Option<HeaderMap> {
    let (identity, now) =
        (credentials.into(), UNIX_EPOCH + Duration::from_millis(only1mcp_platform::now_ms()));
    let params = SigningParams::builder().identity(&identity).region(region).name(service);
    let params = params.time(now).settings(SigningSettings::default()).build().ok()?;
    let headers =
        request.headers().iter().filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?)));
    let headers =
        headers.filter(|(name, _)| matches!(*name, "host" | "content-type") || name.starts_with("x-amz"));
    let mut digest = Context::new(&SHA256);
    request.body().iter().for_each(|piece| digest.update(piece));
    let body = SignableBody::Precomputed(hex::encode(digest.finish().as_ref()));
    let signable = SignableRequest::new(request.method().as_str(), request.uri().to_string(), headers, body);
    let signed = sign(signable.ok()?, &params.into()).ok()?;
    let sensitive = |(name, value): (&str, &str)| {
        let mut value = HeaderValue::from_str(value).ok()?;
        value.set_sensitive(true);
        Some((name.parse::<HeaderName>().ok()?, value))
    };
    signed.output().headers().map(sensitive).collect()
}
