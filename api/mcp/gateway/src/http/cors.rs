//! Lets the pages that a tenant allows read the gateway's answers. A browser asks without credentials, so the address
//! must name the tenant. Cookies count for nothing here. Source: Fetch Standard, "CORS protocol".

use http::StatusCode;
use http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE, ACCESS_CONTROL_REQUEST_HEADERS, HeaderValue,
    ORIGIN, VARY,
};

use crate::http::access::Authenticator;
use crate::http::answer::{Answer, empty};
use crate::http::headers::authority;
use crate::http::incoming::Incoming;

impl Authenticator {
    /// Returns the origin of the request's page, if it may read the answer.
    pub(super) fn cors_origin(&self, incoming: &Incoming) -> Option<HeaderValue> {
        let origin = incoming.headers.get(ORIGIN)?;
        let authority = authority(&incoming.headers, &incoming.uri);
        let tenant = self.named_tenant(incoming, authority.as_deref()).ok()??;
        self.origin_is_allowed(incoming, authority.as_deref(), &tenant).then(|| origin.clone())
    }
}

pub(super) fn preflight(incoming: &Incoming) -> Answer {
    let mut answer = empty(StatusCode::NO_CONTENT);
    let headers = answer.headers_mut();
    headers.insert(ACCESS_CONTROL_ALLOW_METHODS, HeaderValue::from_static("POST, GET, DELETE"));
    headers.insert(ACCESS_CONTROL_MAX_AGE, HeaderValue::from_static("600"));
    let asked = incoming.headers.get(ACCESS_CONTROL_REQUEST_HEADERS).cloned();
    headers.extend(asked.map(|asked| (ACCESS_CONTROL_ALLOW_HEADERS, asked)));
    answer
}

pub(super) fn allow_origin(answer: &mut Answer, origin: HeaderValue) {
    let headers = answer.headers_mut();
    headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.insert(VARY, HeaderValue::from_static("Origin"));
    let exposed = HeaderValue::from_static("Mcp-Session-Id, WWW-Authenticate, Retry-After");
    headers.insert(ACCESS_CONTROL_EXPOSE_HEADERS, exposed);
}
