//! Errors as HTTP responses: those of the handlers, and those of this transport.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use axum::Json;
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use http::header::{ALLOW, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, StatusCode};
use prost::Message as _;
use serde_json::{Value, json};
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

/// `google.rpc.ErrorInfo.domain`.
const ERROR_DOMAIN: &str = "only1mcp";

/// Each gRPC code with its name and its HTTP status. Source: Connect Protocol Reference, "Error Codes".
pub(crate) const CODES: [(Code, &str, u16); 16] = [
    (Code::Cancelled, "canceled", 499),
    (Code::Unknown, "unknown", 500),
    (Code::InvalidArgument, "invalid_argument", 400),
    (Code::DeadlineExceeded, "deadline_exceeded", 504),
    (Code::NotFound, "not_found", 404),
    (Code::AlreadyExists, "already_exists", 409),
    (Code::PermissionDenied, "permission_denied", 403),
    (Code::ResourceExhausted, "resource_exhausted", 429),
    (Code::FailedPrecondition, "failed_precondition", 400),
    (Code::Aborted, "aborted", 409),
    (Code::OutOfRange, "out_of_range", 400),
    (Code::Unimplemented, "unimplemented", 501),
    (Code::Internal, "internal", 500),
    (Code::Unavailable, "unavailable", 503),
    (Code::DataLoss, "data_loss", 500),
    (Code::Unauthenticated, "unauthenticated", 401),
];

/// Returns the HTTP status of an error with this gRPC code.
pub fn http_status(code: Code) -> StatusCode {
    let number = CODES.iter().find(|(known, ..)| *known == code).map(|(.., number)| *number);
    number.and_then(|number| StatusCode::from_u16(number).ok()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}

/// Reads the error object of a response; `None` if it is none.
pub fn status_from_json(error: &Value) -> Option<Status> {
    let text = |name: &str| error.get(name)?.as_str();
    let (code, ..) = CODES.iter().find(|(_, name, _)| text("code") == Some(name))?;
    let metadata: HashMap<String, String> = serde_json::from_value(error.get("metadata")?.clone()).ok()?;
    let mut details = ErrorDetails::with_error_info(text("reason")?, ERROR_DOMAIN, metadata);
    if let Some(ms) = error.get("retryAfterMs").and_then(Value::as_u64) {
        details.set_retry_info(Some(Duration::from_millis(ms)));
    }
    Some(Status::with_error_details(*code, text("message")?, details))
}

/// Why a request failed. No message repeats a value of the request, which may be a secret.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RequestError {
    #[error("{}", .0.message())]
    Handler(#[from] Status),
    #[error("there is no such method{suggestion}; GET /openapi.json lists all")]
    UnknownMethod { suggestion: String },
    #[error("this path accepts only {allowed}")]
    WrongHttpMethod { allowed: &'static str },
    #[error("send the body uncompressed or as gzip, with `Content-Type: application/json`")]
    UnsupportedContent,
    #[error(
        "a request from a web page cannot use a client certificate: send `Authorization: Bearer <API key>`"
    )]
    CrossOrigin,
    #[error("the request is incomplete, or larger than {} MiB", .bytes_max >> 20)]
    TooLarge { bytes_max: usize },
    #[error("the body is not valid JSON: {0}")]
    Syntax(#[from] serde_json::Error),
    #[error("{field}: {problem}")]
    Invalid { field: String, problem: String },
    #[error("the request or its response could not be converted")]
    Internal,
}

impl RequestError {
    pub(crate) fn invalid(field: &str, problem: impl Into<String>) -> Self {
        let field = if field.is_empty() { "body" } else { field };
        Self::Invalid { field: field.to_owned(), problem: problem.into() }
    }

    fn to_status(&self) -> Status {
        let (code, reason) = match self {
            Self::Handler(status) => return status.clone(),
            Self::UnknownMethod { .. } => (Code::Unimplemented, "UNKNOWN_METHOD"),
            Self::WrongHttpMethod { .. } => (Code::Unimplemented, "WRONG_HTTP_METHOD"),
            Self::UnsupportedContent => (Code::InvalidArgument, "UNSUPPORTED_CONTENT"),
            Self::CrossOrigin => (Code::PermissionDenied, "CROSS_ORIGIN"),
            Self::TooLarge { .. } => (Code::OutOfRange, "REQUEST_TOO_LARGE"),
            Self::Syntax(_) => (Code::InvalidArgument, "INVALID_JSON"),
            Self::Invalid { .. } => (Code::InvalidArgument, "INVALID"),
            Self::Internal => (Code::Internal, "INTERNAL"),
        };
        let mut metadata = HashMap::new();
        if let Self::Invalid { field, .. } = self {
            metadata.insert("field".to_owned(), field.clone());
        }
        let details = ErrorDetails::with_error_info(reason, ERROR_DOMAIN, metadata);
        Status::with_error_details(code, self.to_string(), details)
    }

    /// Returns Connect's error object. `reason`, `metadata` and `retryAfterMs` repeat `details` in plain JSON.
    pub(crate) fn to_json(&self) -> Value {
        let status = self.to_status();
        let name = CODES.iter().find(|(code, ..)| *code == status.code()).map(|(_, name, _)| *name);
        let info = status.get_details_error_info();
        let encoded = tonic_types::Status::decode(status.details()).unwrap_or_default();
        let details = encoded.details.iter().map(|detail| {
            json!({"type": detail.type_url.rsplit('/').next(), "value": STANDARD_NO_PAD.encode(&detail.value)})
        });
        let mut error = json!({
            "code": name.unwrap_or("unknown"),
            "reason": info.as_ref().map_or("INTERNAL", |info| info.reason.as_str()),
            "message": status.message(),
            "metadata": info.iter().flat_map(|info| &info.metadata).collect::<BTreeMap<_, _>>(),
        });
        if let Some(members) = error.as_object_mut() {
            members.extend(self.retry_after_ms().map(|ms| ("retryAfterMs".to_owned(), json!(ms))));
            members.insert("details".to_owned(), details.collect());
        }
        error
    }

    fn retry_after_ms(&self) -> Option<u64> {
        let Self::Handler(status) = self else { return None };
        u64::try_from(status.get_details_retry_info()?.retry_delay?.as_millis()).ok()
    }
}

impl IntoResponse for RequestError {
    fn into_response(self) -> Response {
        let status = match &self {
            Self::UnknownMethod { .. } => StatusCode::NOT_FOUND,
            Self::WrongHttpMethod { .. } => StatusCode::METHOD_NOT_ALLOWED,
            Self::UnsupportedContent => StatusCode::UNSUPPORTED_MEDIA_TYPE,
            Self::TooLarge { .. } => StatusCode::PAYLOAD_TOO_LARGE,
            _ => http_status(self.to_status().code()),
        };
        let mut response = (status, Json(self.to_json())).into_response();
        let headers = response.headers_mut();
        if let Some(ms) = self.retry_after_ms() {
            headers.insert(RETRY_AFTER, ms.div_ceil(1_000).into());
        }
        if let Self::WrongHttpMethod { allowed } = self {
            headers.insert(ALLOW, HeaderValue::from_static(allowed));
        }
        if status == StatusCode::UNAUTHORIZED {
            headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_keeps_its_reason_metadata_and_retry_delay() {
        let metadata = [("command_id".to_owned(), "ab".to_owned())];
        let mut details = ErrorDetails::with_error_info("OUTCOME_UNKNOWN", ERROR_DOMAIN, metadata);
        details.set_retry_info(Some(Duration::from_millis(250)));
        let error = RequestError::from(Status::with_error_details(Code::DeadlineExceeded, "retry", details));
        let body = error.to_json();
        assert_eq!(
            (&body["code"], &body["reason"]),
            (&json!("deadline_exceeded"), &json!("OUTCOME_UNKNOWN"))
        );
        assert_eq!((&body["metadata"], &body["retryAfterMs"]), (&json!({"command_id": "ab"}), &json!(250)));
        assert!(body["details"].as_array().unwrap().iter().any(|one| one["type"] == "google.rpc.ErrorInfo"));
        assert_eq!(RequestError::from(status_from_json(&body).unwrap()).to_json(), body);
        let response = error.into_response();
        assert_eq!(response.status(), StatusCode::GATEWAY_TIMEOUT);
        assert_eq!(response.headers()[RETRY_AFTER], "1");
    }
}
