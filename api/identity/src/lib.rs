//! Identifies callers through external identity providers: verifies JWTs of other issuers, and finds the API key that a
//! token authenticates as.
//!
//! `token.rs` parses and verifies one token, and `issuers.rs` fetches issuer keys. `providers.rs` identifies users
//! through a tenant's provider, and `own.rs` signs the tokens that this cluster issues. Authorization is not decided
//! here.

mod assertion;
mod diagnosis;
mod directory;
mod discovery;
mod error;
mod github;
mod id_token;
mod issuers;
mod keys;
mod oauth;
mod openid;
mod own;
mod person;
mod preset;
mod providers;
mod recent;
mod saml;
mod signing;
#[cfg(test)]
mod tests;
mod token;
mod token_endpoint;

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{ApiKey, Provider, TokenRule};
use only1mcp_domain::time::TimestampMs;

pub use self::assertion::IdentityAssertion;
pub use self::diagnosis::{Diagnosis, try_provider};
pub use self::directory::spelled_as_known;
pub use self::error::{ProviderError, reported};
use self::issuers::Issuers;
pub use self::issuers::{Fetch, for_tenant, same_issuer};
use self::keys::KeySet;
pub use self::own::{ADMINISTRATION, Access, Actor, OwnTokens};
pub use self::person::{Person, mapped_attributes};
pub use self::providers::{LoginBinding, LoginRequest, Providers, RedirectProvider, UNFINISHED};
pub use self::recent::RecentCache;
pub use self::saml::{check_service_key, reduce_metadata, service_metadata};
pub use self::signing::check_jwt_secret;
use self::token::TokenClaims;
pub use self::token::{LoggedOut, Token, TokenError};

/// Validates statically configured issuer keys.
/// Errors: the problem, as text for the caller.
pub fn check_given_keys(jwks: &str) -> Result<(), String> {
    if keys::holds_private_key(jwks) {
        return Err("they contain a private key: provide only public keys".to_owned());
    }
    KeySet::parse(jwks.as_bytes()).map(drop)
}

/// Verifies tokens, and remembers the keys of their issuers. Cheap to share.
pub struct Tokens {
    issuers: Issuers,
}

impl Tokens {
    pub fn new(fetch: Arc<dyn Fetch>) -> Self {
        Self { issuers: Issuers::new(fetch) }
    }

    /// Returns the key of the tenant that the token proves, and the agent that the token names.
    pub async fn find_key<'s>(
        &self,
        state: &'s State,
        tenant: &TenantId,
        token: &Token<'_>,
        now: TimestampMs,
    ) -> Result<(&'s ApiKey, Option<AgentId>), TokenError> {
        let ids = state.lookup.keys_by_issuer(tenant, token.issuer());
        let keys = ids.filter_map(|id| state.api_keys.get(id)).map(|record| &record.value);
        let valid: Vec<&ApiKey> = keys.filter(|key| key.check(now).is_ok()).collect();
        self.find(token, &valid, now).await
    }

    /// Returns the owner and agent of an access token from a provider of type `tokens`. Its scopes are treated as groups.
    pub async fn bearer(
        &self,
        provider: &Provider,
        token: &Token<'_>,
        now: TimestampMs,
    ) -> Result<(Person, Option<AgentId>), TokenError> {
        if !same_issuer(token.issuer(), &provider.issuer) {
            return Err(TokenError::Untrusted);
        }
        let claims = token.verify_access(
            &*self.issuers.keys(&provider.tenant, &provider.issuer, token.key_id()).await?,
            now,
        )?;
        if !claims.is_access_token_for(&provider.audience) {
            return Err(TokenError::Audience);
        }
        Ok((claims.person(provider).map_err(|_| TokenError::Claim("sub".to_owned()))?, claims.agent()))
    }

    /// Returns the first of `keys` that the token authenticates as.
    /// Errors: the failure for the closest matching key.
    async fn find<'k>(
        &self,
        token: &Token<'_>,
        keys: &[&'k ApiKey],
        now: TimestampMs,
    ) -> Result<(&'k ApiKey, Option<AgentId>), TokenError> {
        // Many keys can have the same issuer, whose signature is verified once.
        let mut verified: BTreeMap<&str, Result<TokenClaims, TokenError>> = BTreeMap::new();
        let mut nearest = TokenError::Untrusted;
        for &key in keys {
            let Some(rule) = key.token.as_deref().filter(|rule| rule.issuer == *token.issuer()) else {
                continue;
            };
            if !verified.contains_key(rule.jwks.as_str()) {
                verified.insert(&rule.jwks, self.verify(&key.tenant, token, rule, now).await);
            }
            let claims = match verified.get(rule.jwks.as_str()) {
                Some(Ok(claims)) => claims.meet(rule).map(|()| claims),
                Some(Err(why)) => Err(why.clone()),
                None => continue,
            };
            match claims {
                // A client that signs for itself (RFC 7523, 3) could claim any agent.
                Ok(claims) => {
                    return Ok((key, claims.agent().filter(|_| !claims.names("sub", token.issuer()))));
                }
                Err(why) => nearest = nearest.max(why),
            }
        }
        Err(nearest)
    }

    /// Returns whom a provider has logged out. Source: OpenID Connect Back-Channel Logout 1.0, 2.6.
    pub async fn logged_out(
        &self,
        provider: &Provider,
        token: &Token<'_>,
        now: TimestampMs,
    ) -> Result<LoggedOut, TokenError> {
        if !same_issuer(token.issuer(), &provider.realm()) {
            return Err(TokenError::Untrusted);
        }
        let keys = self.issuers.keys(&provider.tenant, token.issuer(), token.key_id()).await?;
        token.verify_signature(&keys)?.logged_out(&provider.client_id, now)
    }

    async fn verify(
        &self,
        tenant: &TenantId,
        token: &Token<'_>,
        rule: &TokenRule,
        now: TimestampMs,
    ) -> Result<TokenClaims, TokenError> {
        let keys = if rule.jwks.is_empty() {
            self.issuers.keys(tenant, &rule.issuer, token.key_id()).await?
        } else {
            Arc::new(KeySet::parse(rule.jwks.as_bytes()).map_err(TokenError::NoKeys)?)
        };
        token.verify_access(&keys, now)
    }
}
