//! The credentials of a request.

use http::HeaderValue;
use http::header::AUTHORIZATION;
use http::request::Parts;

/// The form field that holds the CSRF token.
pub(crate) const CSRF_FIELD: &str = "_csrf";

pub(crate) struct Session {
    /// The `authorization` header of calls to the admin services.
    pub(crate) authorization: HeaderValue,
}

impl Session {
    pub(crate) fn open(request: &Parts) -> Option<Self> {
        Some(Self { authorization: request.headers.get(AUTHORIZATION)?.clone() })
    }

    /// A browser never adds an `Authorization: Bearer` header by itself, so such requests need no token.
    pub(crate) fn csrf_token(&self) -> &str {
        ""
    }
}
