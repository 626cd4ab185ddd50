//! What the console knows of a tenant before anybody has logged in.

use std::net::IpAddr;
use std::sync::Arc;

use axum::response::Response;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::placement::TenantPlacement;

use crate::authorize::title;
use crate::branding::logo_image;
use crate::http_request::HttpRequest;
use crate::token::TokenIssuer;

/// The console's logins and sessions on one node.
#[derive(Clone)]
pub struct ConsoleLogins {
    pub(super) issuer: Arc<TokenIssuer>,
}

/// Where a request comes from, for the audit trail.
#[derive(Clone, Debug)]
pub struct Browser {
    pub source: Option<IpAddr>,
    pub user_agent: String,
}

impl Browser {
    pub(super) fn request(&self) -> HttpRequest {
        HttpRequest::from(self.source).with_user_agent(&self.user_agent)
    }
}

/// How a tenant's people can log in.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LoginOptions {
    pub providers: Vec<ProviderOption>,
    pub custom_domain: Option<String>,
    /// Whether its people log in at a cluster of its own. It then has no providers here.
    pub has_dedicated_cluster: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProviderOption {
    pub id: String,
    pub title: String,
    /// The origin of the gateway to which the provider returns people.
    pub address: String,
}

impl ConsoleLogins {
    pub(crate) fn new(issuer: Arc<TokenIssuer>) -> Self {
        Self { issuer }
    }

    /// Returns no options for a tenant that does not exist.
    pub fn options(&self, tenant: &str) -> LoginOptions {
        let state = self.issuer.port.state().0;
        let record = TenantId::new(tenant).ok().and_then(|id| state.tenants.get(&id));
        let Some(tenant) = record.map(|record| &record.value) else { return LoginOptions::default() };
        let has_dedicated_cluster = matches!(state.own_place(tenant), Some(TenantPlacement::Cluster(_)));
        let providers = state
            .browser_providers(&tenant.id)
            .filter(|provider| !has_dedicated_cluster && !provider.is_unfinished())
            .map(|provider| ProviderOption {
                id: provider.id.to_string(),
                title: title(provider).to_owned(),
                address: provider.address.clone(),
            })
            .collect();
        LoginOptions { providers, custom_domain: tenant.custom_domain.clone(), has_dedicated_cluster }
    }

    pub fn public_address(&self, tenant: &str) -> Option<String> {
        self.issuer.port.state().0.public_address(&TenantId::new(tenant).ok()?)
    }

    /// Returns the tenant whose custom domain is `host`, which has no port.
    pub fn tenant_by_domain(&self, host: &str) -> Option<String> {
        self.issuer.port.policy().policy.tenant_by_domain(host).map(|tenant| tenant.to_string())
    }

    /// Serves the logo that [`crate::Branding::logo_version`] names.
    pub fn logo(&self, tenant: &str, version: &str) -> Option<Response> {
        logo_image(&self.issuer.port.state().0, tenant, version)
    }
}
