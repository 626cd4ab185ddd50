//! Protected resource metadata, which directs clients to the login. Source: RFC 9728; MCP 2025-11-25, "Authorization".

use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse as _, Redirect};
use http::header::{
    ACCEPT, ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
    HeaderValue, WWW_AUTHENTICATE,
};
use http::{Method, StatusCode};
use only1mcp_domain::ids::TenantId;
use only1mcp_mcp_protocol::json::{RpcError, code};

use crate::http::Frontend;
use crate::http::access::Authenticator;
use crate::http::answer::{Answer, json, no_such_method};
use crate::http::headers::{authority, presented_key};
use crate::http::incoming::Incoming;
use crate::http::origin::host_of;
use crate::http::routes::named_in;
use crate::ports::LoginMetadata;

/// Where the metadata of an address is found: between its host and its path.
pub(crate) const METADATA: &str = "/.well-known/oauth-protected-resource";

/// Answers requests for the metadata of `path`, an address of the gateway.
pub(crate) async fn metadata(
    State(frontend): State<Arc<Frontend>>,
    Path(path): Path<String>,
    request: Request,
) -> Answer {
    if request.method() == Method::OPTIONS {
        return preflight();
    }
    if request.method() != Method::GET {
        return no_such_method();
    }
    let authenticator = &frontend.authenticator;
    let authority = authority(request.headers(), request.uri()).unwrap_or_default();
    let tenant = match named_in(&format!("/{path}")).and_then(|[tenant, _]| tenant) {
        Some(named) => TenantId::new(named).ok(),
        None => authenticator.authentication.tenant_by_domain(host_of(&authority)),
    };
    let login = tenant.and_then(|tenant| authenticator.login(&tenant, &authority, &format!("/{path}")));
    let mut answer = match login {
        Some(LoginMetadata { resource, issuers }) => {
            let body = serde_json::json!({
                "resource": resource,
                "authorization_servers": issuers,
                "bearer_methods_supported": ["header"],
            });
            json(StatusCode::OK, body.to_string())
        }
        None => json(StatusCode::NOT_FOUND, r#"{"error":"login is not available here: use an API key"}"#),
    };
    // Browser-based clients read it too. It contains only public information.
    answer.headers_mut().insert(ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
    answer
}

/// Browsers ask first, because clients send `MCP-Protocol-Version`.
fn preflight() -> Answer {
    let headers = [
        (ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
        (ACCESS_CONTROL_ALLOW_METHODS, "GET, POST"),
        (ACCESS_CONTROL_ALLOW_HEADERS, "content-type, authorization, mcp-protocol-version"),
    ];
    (StatusCode::NO_CONTENT, headers).into_response()
}

/// After a 401, clients that find no metadata try to register here, and show people only this answer.
pub(crate) async fn no_registration(method: Method) -> Answer {
    if method == Method::OPTIONS {
        return preflight();
    }
    let why = "the API key is missing, wrong, expired or revoked; to log in instead, use your tenant's address, /t/TENANT/mcp";
    let body = serde_json::json!({"error": "access_denied", "error_description": why});
    let mut answer = json(StatusCode::BAD_REQUEST, body.to_string());
    answer.headers_mut().insert(ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
    answer
}

/// Redirects a person who opens a tenant's MCP address in a browser to its page for developers.
pub(super) fn redirect_browser(incoming: &Incoming) -> Option<Answer> {
    let is_browser = incoming.method == Method::GET
        && incoming.headers.get(ACCEPT)?.as_bytes().starts_with(b"text/html")
        && presented_key(&incoming.headers).is_none();
    let tenant = TenantId::new(incoming.path_tenant.as_deref().filter(|_| is_browser)?).ok()?;
    Some(Redirect::to(&format!("/t/{tenant}/start")).into_response())
}

impl Authenticator {
    fn login(&self, tenant: &TenantId, authority: &str, path: &str) -> Option<LoginMetadata> {
        self.authentication.login(tenant, &format!("{authority}{}", path.trim_end_matches('/')))
    }

    /// Ends the message of refused credentials with the address of the page for developers.
    pub(super) fn add_help(&self, incoming: &Incoming, mut refusal: Answer) -> Answer {
        if matches!(refusal.status(), StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN)
            && let Some(error) = refusal.extensions_mut().get_mut::<RpcError>()
            && error.code == code::REFUSED
        {
            let authority = authority(&incoming.headers, &incoming.uri);
            let page = match self.named_tenant(incoming, authority.as_deref()) {
                Ok(Some(tenant)) => self.cluster.state().start_page(&tenant),
                Ok(None) | Err(_) => "/t/TENANT/start".to_owned(),
            };
            error.message = format!("{}. Help: {page}", error.message);
            let body = error.to_response(None);
            *refusal.body_mut() = body.into();
        }
        refusal
    }

    /// Adds to a refusal of missing or invalid credentials where the people of the tenant log in, if they do.
    pub(crate) fn add_login(&self, incoming: &Incoming, refusal: Answer) -> Answer {
        let mut refusal = self.add_help(incoming, refusal);
        let challenge = || {
            let authority = authority(&incoming.headers, &incoming.uri)?;
            let tenant = self.named_tenant(incoming, Some(&authority)).ok()??;
            let login = self.login(&tenant, &authority, incoming.uri.path())?;
            let metadata = metadata_address(&login.resource)?;
            let known = refusal.headers().get(WWW_AUTHENTICATE)?.to_str().ok()?;
            HeaderValue::from_str(&format!("{known}, resource_metadata=\"{metadata}\"")).ok()
        };
        if refusal.headers().contains_key(WWW_AUTHENTICATE)
            && let Some(challenge) = challenge()
        {
            refusal.headers_mut().insert(WWW_AUTHENTICATE, challenge);
        }
        refusal
    }
}

/// Returns where the metadata of `resource` is found; `None` if that is no address.
fn metadata_address(resource: &str) -> Option<String> {
    let (scheme, rest) = resource.split_once("://").filter(|_| !resource.contains('"'))?;
    let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    Some(format!("{scheme}://{host}{METADATA}{path}"))
}

#[cfg(test)]
mod tests {
    use super::metadata_address;

    #[test]
    fn metadata_is_between_host_and_path() {
        let at = |resource| metadata_address(resource).unwrap();
        let known = "https://mcp.example.com/.well-known/oauth-protected-resource";
        assert_eq!(at("https://mcp.example.com/t/acme/mcp"), format!("{known}/t/acme/mcp"));
        assert_eq!(at("https://mcp.example.com"), known);
        assert_eq!(metadata_address("gateway"), None);
    }
}
