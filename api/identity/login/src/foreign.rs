//! A caller brings an access token of an issuer that the tenant trusts. Its first one begins a login, which all its
//! tokens with the same scopes share, so that later calls write nothing and MCP sessions outlive a token.

use std::net::IpAddr;
use std::sync::Arc;

use only1mcp_domain::agent::AgentId;
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, RoleId, TenantId};
use only1mcp_domain::model::{Protocol, Provider};
use only1mcp_identity::{Person, RecentCache, Token, TokenError, Tokens};

use crate::complete_login::{LoginAttempt, LoginError, login_id};
use crate::http_request::HttpRequest;
use crate::port::LoginPort;
use crate::routes::Shared;
use crate::store::LoginStore;
use crate::{Logins, people};

type Found = Result<(PrincipalId, ApiKeyId), TokenError>;

impl Logins {
    /// Returns the caller, its login, and the token's agent.
    /// Errors: the most specific error among the trusted providers.
    pub async fn by_foreign_token(
        &self,
        tenant: &TenantId,
        token: &Token<'_>,
        source: Option<IpAddr>,
    ) -> Result<(PrincipalId, ApiKeyId, Option<AgentId>), TokenError> {
        self.foreign.find_login(tenant, token, source).await
    }
}

/// Maps access tokens of trusted issuers to logins.
pub(crate) struct ForeignTokens {
    /// Recent rejections and their reasons, so that not every call asks the cluster again.
    rejected: RecentCache<String>,
    port: Arc<dyn LoginPort>,
    tokens: Arc<Tokens>,
    store: Arc<LoginStore>,
}

impl ForeignTokens {
    pub(crate) fn new(shared: &Shared, store: &Arc<LoginStore>) -> Arc<Self> {
        Arc::new(Self {
            rejected: RecentCache::default(),
            port: shared.port.clone(),
            tokens: shared.tokens.clone(),
            store: store.clone(),
        })
    }

    /// See [`Logins::by_foreign_token`].
    pub(crate) async fn find_login(
        &self,
        tenant: &TenantId,
        token: &Token<'_>,
        source: Option<IpAddr>,
    ) -> Result<(PrincipalId, ApiKeyId, Option<AgentId>), TokenError> {
        let (state, now) = self.port.state();
        let trusted: Vec<&Provider> =
            state.login_providers(tenant).filter(|one| one.protocol() == Protocol::Tokens).collect();
        let mut nearest = TokenError::Untrusted;
        for provider in trusted {
            match self.tokens.bearer(provider, token, now).await {
                Ok((person, agent)) => {
                    let (principal, key) = self.log_in_with_bearer(provider, &person, source).await?;
                    return Ok((principal, key, agent));
                }
                Err(why) => nearest = nearest.max(why),
            }
        }
        Err(nearest)
    }

    async fn log_in_with_bearer(
        &self,
        provider: &Provider,
        person: &Person,
        source: Option<IpAddr>,
    ) -> Found {
        let (state, _) = self.port.state();
        let roles: Vec<RoleId> = provider.roles_of(&state, &person.groups).into_iter().collect();
        if roles.is_empty() {
            return Err(TokenError::Scope(
                Vec::from_iter(state.role_mappings(provider).map(|(scope, _)| scope.as_str())).join(" "),
            ));
        }
        let owner = people::linked(&state, provider, &person.subject);
        let owner = owner.and_then(|id| state.principals.get(&(provider.tenant.clone(), id.clone())));
        if owner.is_some_and(|owner| !owner.value.enabled) {
            return Err(TokenError::LoginDenied("it is disabled".to_owned()));
        }
        if owner.is_some_and(|owner| people::has_token_ended(&state, provider, person, &owner.value.id)) {
            return Err(TokenError::LoginEnded);
        }
        let named: Vec<&str> = roles.iter().map(RoleId::as_str).collect();
        let (tenant, realm, Person { subject, second_factor, .. }) =
            (&provider.tenant, provider.realm(), person);
        let id = login_id(
            &state,
            &format!("bearer\n{tenant} {realm} {} {second_factor} {subject}", named.join(",")),
        );
        if let Some(found) = self.active_login(provider, subject, &id) {
            return found;
        }
        let lasts_ms = state.session_ms(provider);
        let attempt = LoginAttempt {
            provider,
            person,
            client: "access tokens",
            lasts_ms,
            id: &id,
            has_browser: false,
            roles,
            tools: Vec::new(),
            agent: None,
        };
        let rejection = async {
            let Err(LoginError::Refused(why)) =
                self.store.complete_login(&attempt, &HttpRequest::from(source)).await
            else {
                return Err(());
            };
            // Another call may have been faster.
            self.port.catch_up().await;
            Ok(why)
        };
        let why = self
            .rejected
            .get(id.as_str(), Box::pin(rejection))
            .await
            .map_or(TokenError::Unavailable, TokenError::LoginDenied);
        self.active_login(provider, subject, &id).unwrap_or(Err(why))
    }

    /// `None` if there is no such login, or it has expired. One that was revoked is refused until then.
    fn active_login(&self, provider: &Provider, subject: &str, id: &ApiKeyId) -> Option<Found> {
        let (state, now) = self.port.state();
        let key = &state.api_keys.get(id)?.value;
        let is_own = key.tenant == provider.tenant
            && people::linked(&state, provider, subject) == Some(&key.principal);
        key.expires_at.filter(|at| now < *at && is_own)?;
        Some(key.check(now).map(|()| (key.principal.clone(), id.clone())).map_err(|_| TokenError::LoginEnded))
    }
}
