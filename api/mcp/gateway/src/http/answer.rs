//! Builds HTTP responses.

use axum::body::Body;
use http::header::{ALLOW, CONTENT_TYPE, HeaderValue, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{Response, StatusCode};
use only1mcp_mcp_protocol::json::{Line, RpcError};
use serde_json::value::RawValue;

pub(crate) type Answer = Response<Body>;

pub(crate) fn empty(status: StatusCode) -> Answer {
    let mut answer = Response::new(Body::empty());
    *answer.status_mut() = status;
    answer
}

pub(crate) fn json(status: StatusCode, body: impl Into<Line>) -> Answer {
    let mut answer = Response::new(Body::new(body.into()));
    *answer.status_mut() = status;
    answer.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    answer
}

/// Returns a refusal with an HTTP status and a JSON-RPC error.
pub(crate) fn error(status: StatusCode, error: &RpcError, id: Option<&RawValue>) -> Answer {
    let mut answer = json(status, error.to_response(id));
    // For `handle.rs`, whose callers answer in another form.
    answer.extensions_mut().insert(error.clone());
    if matches!(status, StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS) {
        answer.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
    }
    answer
}

/// Returns the answer to a missing or invalid key. It does not reveal whether a key was presented, unknown, or revoked.
pub(crate) fn unauthenticated(problem: &RpcError) -> Answer {
    let mut answer = error(StatusCode::UNAUTHORIZED, problem, None);
    let challenge = HeaderValue::from_static("Bearer realm=\"only1mcp\", error=\"invalid_token\"");
    answer.headers_mut().insert(WWW_AUTHENTICATE, challenge);
    answer
}

pub(crate) fn no_such_method() -> Answer {
    let mut answer = empty(StatusCode::METHOD_NOT_ALLOWED);
    answer.headers_mut().insert(ALLOW, HeaderValue::from_static("POST, GET, DELETE"));
    answer
}
