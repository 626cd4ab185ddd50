//! Responses and errors in SCIM format, the only one that directories show to administrators.
//! Source: RFC 7644, 3.4.2 and 3.12.

use http::header::{CACHE_CONTROL, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, Response, StatusCode};
use serde_json::{Value, json};

use crate::store::StoreError;
use crate::values::without_nulls;

pub(crate) type Answer = Response<Vec<u8>>;

/// A refusal that a SCIM client can read.
pub fn refusal(status: StatusCode, detail: &str) -> Response<Vec<u8>> {
    answer(status, Some(Problem::new(status, detail).body()))
}

pub(crate) fn answer(status: StatusCode, body: Option<Value>) -> Answer {
    let mut answer = Response::new(body.map(|body| body.to_string().into_bytes()).unwrap_or_default());
    *answer.status_mut() = status;
    let mut set = |name, value| answer.headers_mut().insert(name, HeaderValue::from_static(value));
    set(CONTENT_TYPE, "application/scim+json");
    set(CACHE_CONTROL, "no-store");
    if status == StatusCode::UNAUTHORIZED {
        set(WWW_AUTHENTICATE, "Bearer");
    } else if status == StatusCode::SERVICE_UNAVAILABLE {
        set(RETRY_AFTER, "1");
    }
    answer
}

pub(crate) fn list(page: &[Value], start: usize, total: usize) -> Value {
    json!({
        "schemas": ["urn:ietf:params:scim:api:messages:2.0:ListResponse"],
        "totalResults": total, "startIndex": start, "itemsPerPage": page.len(), "Resources": page,
    })
}

pub(crate) struct Problem {
    pub status: StatusCode,
    scim_type: Option<&'static str>,
    detail: String,
}

impl Problem {
    pub fn new(status: StatusCode, detail: impl Into<String>) -> Self {
        Self { status, scim_type: None, detail: detail.into() }
    }

    pub fn bad(scim_type: &'static str, detail: impl Into<String>) -> Self {
        Self { status: StatusCode::BAD_REQUEST, scim_type: Some(scim_type), detail: detail.into() }
    }

    pub fn with_note(self, note: &str) -> Self {
        Self { detail: format!("{}; {note}", self.detail), ..self }
    }

    pub fn value(detail: impl Into<String>) -> Self {
        Self::bad("invalidValue", detail)
    }

    pub fn syntax(detail: impl Into<String>) -> Self {
        Self::bad("invalidSyntax", detail)
    }

    pub fn filter(detail: impl Into<String>) -> Self {
        Self::bad("invalidFilter", detail)
    }

    pub fn too_large(max: usize, of: &str) -> Self {
        Self::new(StatusCode::PAYLOAD_TOO_LARGE, format!("a request can contain at most {max} {of}"))
    }

    pub fn method() -> Self {
        Self::new(StatusCode::METHOD_NOT_ALLOWED, "this method is not allowed at this path")
    }

    pub fn body(&self) -> Value {
        without_nulls(json!({
            "schemas": ["urn:ietf:params:scim:api:messages:2.0:Error"],
            "status": self.status.as_str(), "scimType": self.scim_type, "detail": self.detail,
        }))
    }
}

impl From<StoreError> for Problem {
    fn from(error: StoreError) -> Self {
        let (status, scim_type) = match error {
            StoreError::Taken(_) => (StatusCode::CONFLICT, Some("uniqueness")),
            StoreError::NotFound => (StatusCode::NOT_FOUND, None),
            StoreError::Invalid(_) => (StatusCode::BAD_REQUEST, Some("invalidValue")),
            StoreError::Forbidden(_) => (StatusCode::FORBIDDEN, None),
            // To a directory 409 says "exists already", not "try again".
            StoreError::Changed | StoreError::Unavailable(_) => (StatusCode::SERVICE_UNAVAILABLE, None),
        };
        Self { status, scim_type, detail: error.to_string() }
    }
}
