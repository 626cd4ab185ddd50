//! Recognizes authenticated requests for limits that count only the others. Credentials are checked where they always
//! are, so the response decides. Login pages never qualify, whatever headers a request has.

use axum::extract::Request;
use axum::http::header::{AUTHORIZATION, COOKIE};
use axum::http::{Method, StatusCode};
use axum::response::Response;

/// An extension of a response: the console has found a valid session in the request.
#[derive(Clone, Copy, Debug)]
pub struct SessionAccepted;

/// The credentials of a request to a route that checks them before it does anything else.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Credentials {
    /// An API key or token, for MCP, the API, SCIM or metrics.
    Bearer,
    /// A cookie or key, for a page of the console.
    Console,
}

impl Credentials {
    /// `None` for a request that cannot turn out to be authenticated.
    pub(crate) fn of(request: &Request, is_mcp: fn(&str) -> bool) -> Option<Self> {
        let (path, headers) = (request.uri().path(), request.headers());
        if path.strip_prefix("/console/").is_some_and(|page| !page.trim_start_matches('/').starts_with("-/"))
        {
            return (headers.contains_key(COOKIE) || headers.contains_key(AUTHORIZATION))
                .then_some(Self::Console);
        }
        let below_tenant = path.strip_prefix("/t/").and_then(|rest| rest.split_once('/'));
        let checks_keys = (is_mcp(path)
            && matches!(*request.method(), Method::POST | Method::GET | Method::DELETE))
            || below_tenant.is_some_and(|(_, rest)| rest.starts_with("scim/") || is_api(rest))
            || path == "/metrics";
        let has_key = headers.contains_key(AUTHORIZATION) || headers.contains_key("x-api-key");
        (checks_keys && has_key).then_some(Self::Bearer)
    }

    pub(crate) fn were_accepted(self, response: &Response) -> bool {
        match self {
            Self::Bearer => response.status() != StatusCode::UNAUTHORIZED,
            Self::Console => response.extensions().get::<SessionAccepted>().is_some(),
        }
    }
}

/// Whether a path below a tenant is `api/Service/Method`.
fn is_api(path: &str) -> bool {
    let parts: Vec<&str> = path.splitn(4, '/').collect();
    matches!(parts[..], ["api", service, method] if !service.is_empty() && !method.is_empty())
}

#[cfg(test)]
mod tests {
    use axum::body::Body;

    use super::*;

    #[test]
    fn credentials_count_only_where_they_are_checked() {
        for (method, path, header, expected) in [
            ("POST", "/mcp", "authorization", Some(Credentials::Bearer)),
            ("GET", "/mcp", "x-api-key", Some(Credentials::Bearer)),
            ("PATCH", "/t/acme/scim/okta/Users/1", "authorization", Some(Credentials::Bearer)),
            ("POST", "/t/acme/api/Principals/WhoAmI", "authorization", Some(Credentials::Bearer)),
            ("POST", "/t/acme/api/other", "authorization", None),
            ("GET", "/metrics", "authorization", Some(Credentials::Bearer)),
            ("GET", "/console/acme/overview", "cookie", Some(Credentials::Console)),
            ("POST", "/mcp", "cookie", None),
            ("OPTIONS", "/mcp", "authorization", None),
            ("POST", "/t/acme/password", "authorization", None),
            ("POST", "/t/scim/password", "authorization", None),
            ("POST", "/console/-/login", "cookie", None),
            ("POST", "/console//-/login", "cookie", None),
        ] {
            let request = Request::builder().method(method).uri(path).header(header, "x");
            let request = request.body(Body::empty()).unwrap();
            assert_eq!(
                Credentials::of(&request, |path| path == "/mcp"),
                expected,
                "{method} {path} {header}"
            );
        }
    }
}
