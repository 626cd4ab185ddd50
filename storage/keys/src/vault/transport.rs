//! One exchange with Vault: headers, a standby's redirects, and the meaning of status codes.

use std::time::Duration;

use bytes::Bytes;
use http::header::{CONTENT_TYPE, LOCATION};
use http::{HeaderValue, Method, Request, Response, StatusCode, Uri};
use http_body_util::Full;
use only1mcp_outbound::{Connector, Outbound, Requester, TlsOptions, read_certificates};
use serde_json::Value;

use super::config::{VaultConfig, is_confidential};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
/// Enough to list 100,000 keys.
const RESPONSE_BYTES_MAX: usize = 16 << 20;
const REDIRECTS_MAX: usize = 3;
const MESSAGE_CHARS_MAX: usize = 300;

/// A failed request. Its text never contains credentials.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VaultError {
    /// Vault is unreachable, sealed or overloaded.
    #[error("{0}")]
    Unavailable(String),
    /// The credentials are unreadable or were rejected.
    #[error("the login failed: {0}")]
    Login(String),
    #[error("{0}")]
    Denied(String),
    /// A wrong mount or a missing permission can cause this too, so it proves nothing.
    #[error("{0}")]
    NotFound(String),
    #[error("{0}")]
    Invalid(String),
}

pub(super) struct Transport<'a> {
    pub config: &'a VaultConfig,
    http: Outbound,
}

impl<'a> Transport<'a> {
    /// Reads the CA file, which may have been renewed.
    pub fn new(config: &'a VaultConfig) -> Result<Self, VaultError> {
        let authorities = config.ca.as_deref().map(read_certificates).transpose();
        let authorities = authorities.map_err(|error| VaultError::Unavailable(format!("ca: {error}")))?;
        let connector = Connector::new(CONNECT_TIMEOUT)
            .with_tls(TlsOptions::trusting(&authorities.unwrap_or_default()))
            .on_behalf_of(Requester::Operator);
        Ok(Self { config, http: Outbound::with(connector) })
    }

    pub async fn send(
        &self,
        method: &Method,
        path: &str,
        token: Option<&HeaderValue>,
        body: Option<&Value>,
    ) -> Result<Value, VaultError> {
        let address = self.config.address.trim_end_matches('/');
        let unavailable = |cause: &str| VaultError::Unavailable(format!("{address}: {cause}"));
        let invalid = || VaultError::Invalid(format!("{path:?} is not a valid path"));
        let mut url: Uri = format!("{address}/v1/{path}").parse().map_err(|_| invalid())?;
        let body = Bytes::from(body.map(Value::to_string).unwrap_or_default());
        for _ in 0..=REDIRECTS_MAX {
            // Vault Agent can be configured to demand `X-Vault-Request`.
            let mut request = Request::builder()
                .method(method)
                .uri(&url)
                .header(CONTENT_TYPE, "application/json")
                .header("x-vault-request", "true");
            if let Some(token) = token {
                request = request.header("x-vault-token", token);
            }
            if let Some(namespace) = &self.config.namespace {
                request = request.header("x-vault-namespace", namespace);
            }
            let request = request.body(Full::new(body.clone())).map_err(|_| invalid())?;
            let response = Box::pin(self.http.fetch(request, REQUEST_TIMEOUT, RESPONSE_BYTES_MAX)).await;
            let response = response.map_err(|error| unavailable(&error.to_string()))?;
            if response.status() != StatusCode::TEMPORARY_REDIRECT {
                return result(path, &response);
            }
            let location = response.headers().get(LOCATION).and_then(|value| value.to_str().ok());
            url = location
                .and_then(|location| redirect_target(&url, location))
                .ok_or_else(|| unavailable("its redirect is not an https URL: correct Vault's api_addr"))?;
        }
        Err(unavailable("it redirects in a loop: correct Vault's api_addr"))
    }
}

fn redirect_target(from: &Uri, location: &str) -> Option<Uri> {
    let to: Uri = location.parse().ok()?;
    (is_confidential(&to) && (to.scheme() == from.scheme() || to.scheme_str() == Some("https"))).then_some(to)
}

fn result(path: &str, response: &Response<Bytes>) -> Result<Value, VaultError> {
    let (status, body) = (response.status(), serde_json::from_slice::<Value>(response.body()).ok());
    if status.is_success() {
        let body = body.or((status == StatusCode::NO_CONTENT).then_some(Value::Null));
        return body.ok_or_else(|| VaultError::Unavailable(format!("{path}: the response is not JSON")));
    }
    let errors = body.as_ref().and_then(|body| body.get("errors")?.as_array()).into_iter().flatten();
    let words: Vec<&str> = errors.filter_map(Value::as_str).flat_map(str::split_whitespace).collect();
    let message =
        if words.is_empty() { status.canonical_reason().unwrap_or_default().into() } else { words.join(" ") };
    let message: String = message.chars().filter(|sign| !sign.is_control()).take(MESSAGE_CHARS_MAX).collect();
    let detail = format!("{path}: {message} (HTTP {})", status.as_u16());
    Err(match status.as_u16() {
        401 | 403 => VaultError::Denied(detail),
        404 => VaultError::NotFound(detail),
        // 412: a replica has not caught up. 472 and 473: a secondary or standby that does not serve.
        408 | 412 | 429 | 472 | 473 => VaultError::Unavailable(detail),
        400..500 => VaultError::Invalid(detail),
        _ => VaultError::Unavailable(detail),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirects_never_expose_the_token() {
        for (from, to, is_followed) in [
            ("https://a.example/v1/x", "https://b.example:8200/v1/x", true),
            ("http://127.0.0.1:1/v1/x", "http://[::1]:2/v1/x", true),
            ("http://127.0.0.1:1/v1/x", "http://b.example/v1/x", false),
            ("https://a.example/v1/x", "http://127.0.0.1/v1/x", false),
            ("https://a.example/v1/x", "/ui/", false),
        ] {
            assert_eq!(redirect_target(&from.parse().unwrap(), to).is_some(), is_followed, "{to}");
        }
    }
}
