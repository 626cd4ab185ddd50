//! The answers that clients get. Source: RFC 6749, 5.2; RFC 7591, 3.2.2.

use axum::response::{IntoResponse as _, Response};
use http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, CACHE_CONTROL,
    CONTENT_TYPE, HeaderValue, LOCATION, RETRY_AFTER,
};
use http::{HeaderName, StatusCode};
use serde_json::{Value, json};

pub(crate) type Answer = Response;

/// An answer to a client. Pages of every origin may read it, because it depends on nothing that a browser adds.
pub(crate) fn json_text(status: StatusCode, text: String) -> Answer {
    let mut answer = (status, text).into_response();
    let set = |answer: &mut Answer, name: HeaderName, value| {
        answer.headers_mut().insert(name, HeaderValue::from_static(value));
    };
    set(&mut answer, CONTENT_TYPE, "application/json");
    set(&mut answer, CACHE_CONTROL, "no-store");
    set(&mut answer, ACCESS_CONTROL_ALLOW_ORIGIN, "*");
    answer
}

pub(crate) fn ok(status: StatusCode, value: &Value) -> Answer {
    json_text(status, value.to_string())
}

/// Refuses a client's request. `description` says what to do.
pub(crate) fn refuse(error: &str, description: &str) -> Answer {
    let body = json!({"error": error, "error_description": description});
    ok(StatusCode::BAD_REQUEST, &body)
}

/// Nothing is wrong with the request, but it cannot be carried out at the moment.
pub(crate) fn later(why: &str) -> Answer {
    let body = json!({"error": "temporarily_unavailable", "error_description": why});
    let mut answer = ok(StatusCode::SERVICE_UNAVAILABLE, &body);
    answer.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
    answer
}

pub(crate) async fn preflight() -> Answer {
    let mut answer = json_text(StatusCode::NO_CONTENT, String::new());
    let headers = answer.headers_mut();
    headers.insert(ACCESS_CONTROL_ALLOW_METHODS, HeaderValue::from_static("GET, POST"));
    let allowed = HeaderValue::from_static("content-type, authorization, mcp-protocol-version");
    headers.insert(ACCESS_CONTROL_ALLOW_HEADERS, allowed);
    answer
}

/// Redirects the browser.
pub(crate) fn see_other(address: &str) -> Answer {
    let Ok(address) = HeaderValue::from_str(address) else {
        return refuse("invalid_request", "the redirect URL is invalid");
    };
    let mut answer = StatusCode::SEE_OTHER.into_response();
    answer.headers_mut().insert(LOCATION, address);
    answer.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    answer
}
