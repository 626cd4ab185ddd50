//! Implements the gateway's port for authentication.

use std::net::IpAddr;

use futures_util::future::BoxFuture;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{ApiKey, NodeRole, PrincipalKind, Protocol, TokenRule};
use only1mcp_gateway::ports::{Authentication, Identity, LoginMetadata, TokenRefused};
use only1mcp_identity::{Token, TokenError};
use only1mcp_login::split_virtual_server;
use tokio::time::{Duration, timeout};

use super::GatewayPort;

/// The longest wait for a login that another node committed.
const LOGIN_WAIT: Duration = Duration::from_secs(5);

impl GatewayPort {
    async fn find_by_token(
        &self,
        tenant: &TenantId,
        server: Option<&str>,
        text: &str,
        source: Option<IpAddr>,
    ) -> Result<Identity, TokenError> {
        let token = Token::parse(text).ok_or(TokenError::Untrusted)?;
        if let Some(found) = self.find_login(tenant, server, &token).await {
            return found;
        }
        let view = self.enforcer.view();
        let why = match self.tokens.find_key(&view.state, tenant, &token, self.enforcer.now()).await {
            Ok((key, agent)) => {
                return Ok(Identity {
                    agent,
                    ..Identity::of_key(tenant.clone(), key.principal.clone(), key.id.clone())
                });
            }
            Err(why) => why,
        };
        let found = Box::pin(self.logins.by_foreign_token(tenant, &token, source)).await;
        let (principal, key, agent) = found.map_err(|other| other.max(why))?;
        Ok(Identity { agent, ..Identity::of_key(tenant.clone(), principal, key) })
    }

    /// Finds a login by a token of this cluster; `None` for a token of another issuer.
    async fn find_login(
        &self,
        tenant: &TenantId,
        server: Option<&str>,
        token: &Token<'_>,
    ) -> Option<Result<Identity, TokenError>> {
        let view = self.enforcer.view();
        let access =
            match self.own.verify(&self.secrets.with_values(&view.state), token, self.enforcer.now())? {
                Ok(access) if access.administers() => return Some(Err(TokenError::Audience)),
                Ok(access) => access,
                Err(why) => return Some(Err(why)),
            };
        if let Some(own) = access.virtual_server().filter(|own| server != Some(own)) {
            return Some(Err(TokenError::VirtualServer(own.to_owned())));
        }
        if view.applied < access.idx {
            // The login was committed by another node, a moment ago.
            let _ = timeout(LOGIN_WAIT, self.enforcer.wait_view(access.idx)).await;
        }
        let view = self.enforcer.view();
        let key = access.key(&view.state, view.now()).filter(|key| key.tenant == *tenant);
        let identity = |key: &ApiKey| Identity {
            agent: access.agent(),
            ..Identity::of_key(key.tenant.clone(), key.principal.clone(), key.id.clone())
        };
        Some(key.map(identity).ok_or(TokenError::LoginEnded))
    }
}

impl Authentication for GatewayPort {
    fn authenticate(&self, presented_key: &str, source: Option<IpAddr>) -> Result<Identity, Reason> {
        let (tenant, principal, key) = self.enforcer.authenticate(presented_key, source)?;
        let agent = self.enforcer.view().state.run(&key).and_then(|run| run.agent.clone());
        Ok(Identity { agent, ..Identity::of_key(tenant, principal, key) })
    }

    fn catch_up_for<'a>(&'a self, presented_key: &'a str) -> Option<BoxFuture<'a, ()>> {
        let (id, _) = only1mcp_domain::secret::parse_key(presented_key)?;
        if self.enforcer.view().state.api_keys.contains_key(&id) {
            return None;
        }
        Some(Box::pin(self.logins.wait_for_key(presented_key)))
    }

    fn authenticate_token<'a>(
        &'a self,
        tenant: &'a TenantId,
        server: Option<&'a str>,
        token: &'a str,
        source: Option<IpAddr>,
    ) -> BoxFuture<'a, Result<Identity, TokenRefused>> {
        Box::pin(async move {
            self.find_by_token(tenant, server, token, source).await.map_err(|why| {
                self.enforcer.unauthenticated(source);
                match why {
                    TokenError::Scope(scopes) => TokenRefused::LacksScope(scopes),
                    TokenError::Unavailable => TokenRefused::Unavailable,
                    why => TokenRefused::Invalid(why.to_string()),
                }
            })
        })
    }

    fn login(&self, tenant: &TenantId, address: &str) -> Option<LoginMetadata> {
        let view = self.enforcer.view();
        let (state, now) = (&view.state, view.now());
        let is_here = |resource: &String| {
            let named = resource.split_once("://").map(|(_, named)| named);
            named.is_some_and(|named| named.eq_ignore_ascii_case(address))
        };
        for provider in state.browser_providers(tenant) {
            let resources = state.tenants.get(tenant).map(|record| provider.resources(&record.value));
            let (base, _) = split_virtual_server(address);
            let scheme = resources
                .iter()
                .flatten()
                .filter_map(|own| own.split_once("://"))
                .find(|(_, own)| own.eq_ignore_ascii_case(&base));
            if let Some(resource) = scheme
                .map(|(scheme, own)| format!("{scheme}://{}", if base == address { own } else { address }))
            {
                return Some(LoginMetadata { resource, issuers: vec![provider.own_issuer()] });
            }
        }
        let mut trusted =
            state.login_providers(tenant).filter(|provider| provider.protocol() == Protocol::Tokens);
        if let Some(provider) = trusted.find(|provider| is_here(&provider.audience)) {
            return Some(LoginMetadata {
                resource: provider.audience.clone(),
                issuers: vec![provider.issuer.clone()],
            });
        }
        let is_for_address = |rule: &TokenRule| {
            let named = rule.audience.split_once("://").map(|(_, named)| named.trim_end_matches('/'));
            named.is_some_and(|named| named.eq_ignore_ascii_case(address))
        };
        let is_of_person = |key: &ApiKey| {
            let owner = state.principals.get(&(key.tenant.clone(), key.principal.clone()));
            owner.is_some_and(|owner| owner.value.kind == PrincipalKind::Person)
        };
        let keys = state.lookup.token_keys(tenant).filter_map(|id| state.api_keys.get(id));
        let mut login: Option<LoginMetadata> = None;
        for key in keys.map(|record| &record.value) {
            // Anybody may ask, so the cheapest question comes first.
            let Some(rule) = key.token.as_deref().filter(|rule| is_for_address(rule)) else { continue };
            if key.check(now).is_err() || !is_of_person(key) {
                continue;
            }
            let new = || LoginMetadata { resource: rule.audience.clone(), issuers: Vec::new() };
            let issuers = &mut login.get_or_insert_with(new).issuers;
            // They come ordered by issuer.
            if issuers.last() != Some(&rule.issuer) {
                issuers.push(rule.issuer.clone());
            }
        }
        login
    }

    fn tenant_by_domain(&self, host: &str) -> Option<TenantId> {
        self.enforcer.view().policy.tenant_by_domain(host).map(|tenant| (*tenant).clone())
    }

    fn allowed_origins(&self, tenant: &TenantId) -> Vec<String> {
        let view = self.enforcer.view();
        let tenant = view.state.tenants.get(tenant);
        tenant.map(|tenant| tenant.value.network_config.allowed_origins.clone()).unwrap_or_default()
    }

    fn configured_hosts(&self, tenant: &TenantId) -> Vec<String> {
        let view = self.enforcer.view();
        // The hosts of all members, because a request may have arrived at another one.
        let members = view.state.nodes.values().filter(|node| node.value.role != NodeRole::Removed);
        let domain = view.state.tenants.get(tenant).and_then(|tenant| tenant.value.custom_domain.clone());
        members.map(|node| node.value.http_address.clone()).chain(domain).collect()
    }
}
