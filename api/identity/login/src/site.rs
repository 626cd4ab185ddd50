//! A tenant's authorization server: its providers, addresses and metadata. Source: RFC 8414.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use http::StatusCode;
use http::header::CONTENT_TYPE;
use only1mcp_design::{THEME_COOKIE, theme};
use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::{ApiKeyId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, Login, Protocol, Provider, Tenant};
use only1mcp_domain::state;
use only1mcp_domain::time::TimestampMs;
use only1mcp_identity::ADMINISTRATION;
use serde_json::json;

use crate::answer::{Answer, later, ok};
use crate::branding::display_name;
use crate::cipher::Cipher;
use crate::device::DEVICE_GRANT;
use crate::http_request::HttpRequest;
use crate::jwt_bearer::JWT_BEARER_GRANT;
use crate::run::TOKEN_EXCHANGE_GRANT;
use crate::store::LoginStore;

/// The tenant of a request, and the state at the time of its arrival.
pub(crate) struct Site {
    pub(crate) state: Arc<state::State>,
    pub(crate) now: TimestampMs,
    pub(crate) tenant: Tenant,
    /// The providers at one address, preferably that of the request. May be empty on the pages of upstreams.
    pub(crate) providers: Vec<Provider>,
    /// The issuer of the tokens.
    pub(crate) issuer: String,
    pub(crate) secret: Secret32,
    pub(crate) cipher: Cipher,
    /// The theme that the person chose in the console.
    pub(crate) theme: Option<&'static str>,
}

impl LoginStore {
    /// Errors: the tenant has no browser login.
    pub(crate) fn site(&self, tenant: &str, request: &HttpRequest) -> Result<Site, Answer> {
        let none = || {
            let why = json!({"error": "login is not available here: use an API key"});
            ok(StatusCode::NOT_FOUND, &why)
        };
        let id = TenantId::new(tenant).map_err(|_| none())?;
        let (state, now) = self.port.state();
        state.cluster.as_ref().ok_or_else(|| later("the cluster is not formed yet"))?;
        let providers: Vec<Provider> = state.browser_providers(&id).cloned().collect();
        let host = |provider: &Provider| {
            let host = provider.address.split_once("://").map(|(_, host)| host.to_owned());
            host.unwrap_or_default()
        };
        let here = providers.iter().find(|provider| host(provider).eq_ignore_ascii_case(&request.host));
        let address = here.or(providers.first()).map(|provider| provider.address.clone()).ok_or_else(none)?;
        let site = Site::new(state, now, &id, &address).ok_or_else(none)?;
        Ok(Site { theme: request.cookie(THEME_COOKIE).and_then(theme), ..site })
    }
}

/// Splits the address of a virtual server into its tenant's own address and its name. Returns any other unchanged.
pub fn split_virtual_server(address: &str) -> (String, Option<&str>) {
    let named = address
        .strip_suffix("/mcp")
        .and_then(|rest| rest.rsplit_once("/s/"))
        .filter(|(_, name)| !name.contains('/'));
    named.map_or_else(|| (address.to_owned(), None), |(base, name)| (format!("{base}/mcp"), Some(name)))
}

/// Whether a grant for one resource allows a token for another. Source: RFC 8707, 2.2.
pub(crate) fn covers(granted: &str, requested: &str) -> bool {
    let is_wider = split_virtual_server(granted).1.is_none() && !requested.ends_with(ADMINISTRATION);
    granted == requested || is_wider
}

/// Removes what clients add to a resource URL without meaning another one: a query, a final slash, the default port, capitals
/// in the host.
pub(crate) fn canonical(resource: &str) -> String {
    let Ok(url) = url::Url::parse(resource) else { return resource.to_owned() };
    url[..url::Position::AfterPath].trim_end_matches('/').to_owned()
}

impl Site {
    pub(crate) fn new(
        state: Arc<state::State>,
        now: TimestampMs,
        id: &TenantId,
        address: &str,
    ) -> Option<Self> {
        let providers =
            state.browser_providers(id).filter(|provider| provider.address == address).cloned().collect();
        let (secret, tenant) =
            (state.cluster.as_ref()?.session_key.clone(), state.tenants.get(id)?.value.clone());
        let cipher = Cipher::new(&secret, id.as_str())?;
        Some(Self {
            state,
            now,
            tenant,
            providers,
            issuer: format!("{address}/t/{id}"),
            secret,
            cipher,
            theme: None,
        })
    }

    pub(crate) fn provider(&self, id: &str) -> Option<&Provider> {
        self.providers.iter().find(|provider| provider.id.as_str() == id)
    }

    /// The path of one of the tenant's pages.
    pub(crate) fn path(&self, page: &str) -> String {
        format!("/t/{}/{page}", self.tenant.id)
    }

    /// The lifetime of an access token.
    pub(crate) fn token_ms(&self) -> u64 {
        self.state
            .login_setting(&self.tenant.id, |policy| policy.access_token_ms)
            .unwrap_or(limits::ACCESS_TOKEN_MS)
    }

    /// Returns the key of a login that is still valid.
    pub(crate) fn login(&self, key: &str) -> Option<(&ApiKey, &Login)> {
        let key = &self.state.api_keys.get(&ApiKeyId::new(key).ok()?)?.value;
        let login =
            key.login.as_deref().filter(|_| key.tenant == self.tenant.id && key.check(self.now).is_ok())?;
        let owner = self.state.principals.get(&(key.tenant.clone(), key.principal.clone()))?;
        owner.value.enabled.then_some((key, login))
    }

    /// Returns the address for which a client wants tokens: one of the gateway's, a virtual server's, or that of
    /// administration. `None` if it is none of this tenant.
    pub(crate) fn resource(&self, wanted: &str) -> Option<String> {
        let own = self.providers.first()?.resources(&self.tenant);
        let wanted = canonical(wanted);
        let (wanted, server) = split_virtual_server(&wanted);
        let administration = format!("{}{ADMINISTRATION}", self.issuer);
        let mut own = own.into_iter().chain([administration]);
        // Some clients name only the gateway's origin, or the issuer.
        let is_general =
            [&self.issuer, &self.providers.first()?.address].iter().any(|url| canonical(url) == wanted);
        let found = if wanted.is_empty() || is_general {
            own.next()
        } else {
            own.find(|own| canonical(own) == wanted)
        }?;
        match server {
            Some(name) => Some(format!("{}/s/{}/mcp", self.issuer, RecordId::new(name).ok()?)),
            None => Some(found),
        }
    }

    pub(crate) fn requested_resource(&self, request: &HttpRequest) -> Option<String> {
        self.resource(request.resource()?)
    }

    /// The tenant's display name.
    pub(crate) fn name(&self) -> &str {
        display_name(&self.tenant)
    }
}

pub(crate) async fn metadata(
    State(store): State<Arc<LoginStore>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = store.site(&tenant, &request)?;
    let issuer = &site.issuer;
    let at = |path: &str| format!("{issuer}/{path}");
    let body = json!({
        "issuer": issuer,
        "authorization_endpoint": at("authorize"),
        "device_authorization_endpoint": at("device_authorization"),
        "token_endpoint": at("token"),
        "registration_endpoint": at("register"),
        "revocation_endpoint": at("revoke"),
        "jwks_uri": at("jwks.json"),
        "response_types_supported": ["code"],
        "response_modes_supported": ["query"],
        "grant_types_supported": ["authorization_code", "refresh_token", "client_credentials", DEVICE_GRANT, JWT_BEARER_GRANT, TOKEN_EXCHANGE_GRANT],
        "authorization_grant_profiles_supported": ["urn:ietf:params:oauth:grant-profile:id-jag"],
        "scopes_supported": ["offline_access"],
        "code_challenge_methods_supported": ["S256"],
        "token_endpoint_auth_methods_supported": ["none", "client_secret_basic", "client_secret_post", "private_key_jwt"],
        "token_endpoint_auth_signing_alg_values_supported": ["RS256", "PS256", "ES256", "ES384", "EdDSA"],
        "client_id_metadata_document_supported": true,
        "revocation_endpoint_auth_methods_supported": ["none"],
        "authorization_response_iss_parameter_supported": true,
    });
    Ok(ok(StatusCode::OK, &body))
}

/// Serves the SAML service provider metadata.
pub(crate) async fn saml_metadata(
    State(store): State<Arc<LoginStore>>,
    Path((tenant, provider)): Path<(String, String)>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = store.site(&tenant, &request)?;
    let provider = site.provider(&provider).filter(|provider| provider.protocol() == Protocol::Saml);
    let provider = provider
        .ok_or_else(|| ok(StatusCode::NOT_FOUND, &json!({"error": "there is no such SAML provider"})))?;
    let text = only1mcp_identity::service_metadata(provider).map_err(|why| later(&why.to_string()))?;
    Ok(([(CONTENT_TYPE, "application/samlmetadata+xml")], text).into_response())
}
