//! Reads the response of a token endpoint. Source: RFC 6749, section 5.

use http::Response;
use serde_json::Value;

use super::client::ClientAuth;
use super::error::{TokenError, TokenErrorKind, reported};

/// Has an access token or an ID token. Other members of the response are ignored, whatever their type.
pub struct Tokens {
    pub access_token: Option<String>,
    pub refresh_token: Option<String>,
    pub id_token: Option<String>,
    /// Never 0, which servers send for tokens that do not expire.
    pub expires_in_s: Option<u64>,
    /// The same for the refresh token. Keycloak, Google and others report it.
    pub refresh_expires_in_s: Option<u64>,
    /// The method that the server accepted.
    pub auth: ClientAuth,
}

impl Tokens {
    /// Reads the response of a service that issues tokens without a grant.
    pub fn of_response(response: Result<Response<Vec<u8>>, String>) -> Result<Self, TokenError> {
        read(response, ClientAuth::Form, &[])
    }
}

pub(super) fn read(
    response: Result<Response<Vec<u8>>, String>,
    auth: ClientAuth,
    secrets: &[String],
) -> Result<Tokens, TokenError> {
    let response =
        response.map_err(|cause| TokenError::without_response(TokenErrorKind::Unavailable, cause))?;
    // Some servers respond with a form, whatever the request accepts.
    let as_form = |_| url::form_urlencoded::parse(response.body()).into_owned().collect();
    let (status, body): (_, Value) =
        (response.status(), serde_json::from_slice(response.body()).unwrap_or_else(as_form));
    let text = |pointer: &str| body.pointer(pointer).and_then(Value::as_str).filter(|text| !text.is_empty());
    let first = |pointers: [&str; 3]| pointers.into_iter().find_map(text).unwrap_or_default();
    let code = first(["/error", "/error/code", "/error/type"]);
    let [access_token, refresh_token, id_token] =
        ["/access_token", "/refresh_token", "/id_token"].map(|pointer| text(pointer).map(str::to_owned));
    // GitHub and Slack report errors with status 200.
    if status.is_success() && code.is_empty() && (access_token.is_some() || id_token.is_some()) {
        let expires_in_s = body.get("expires_in").and_then(seconds);
        let refresh_expires_in_s = ["refresh_expires_in", "refresh_token_expires_in"]
            .into_iter()
            .find_map(|name| seconds(body.get(name)?));
        return Ok(Tokens {
            access_token,
            refresh_token,
            id_token,
            expires_in_s,
            refresh_expires_in_s,
            auth,
        });
    }
    let redacted =
        |text: &str| secrets.iter().fold(text.to_owned(), |text, secret| text.replace(secret, "[redacted]"));
    let summary = if code.is_empty() { format!("it gives no token ({status})") } else { redacted(code) };
    Err(TokenError {
        kind: TokenErrorKind::of(status.as_u16(), code),
        status: Some(status.as_u16()),
        code: reported(&redacted(code), ""),
        cause: reported(&summary, &redacted(first(["/error_description", "/error/message", "/message"]))),
    })
}

/// Accepts a number or a text, with or without a fraction.
fn seconds(value: &Value) -> Option<u64> {
    value.to_string().trim_matches('"').split('.').next()?.parse().ok().filter(|seconds| *seconds > 0)
}
