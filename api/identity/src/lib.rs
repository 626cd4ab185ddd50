//! Identifies callers through external identity providers: verifies JWTs of other issuers, and finds the API key that a
//! token authenticates as.
//!
//! `token.rs` parses and verifies one token, and `issuers.rs` fetches issuer keys. `providers.rs` identifies users
//! through a tenant's provider, and `own.rs` signs the tokens that this cluster issues. Authorization is not decided
//! here.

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
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, Provider, TokenRule};
use only1mcp_domain::time::TimestampMs;

pub use self::diagnosis::{Diagnosis, try_provider};
pub use self::error::{ProviderError, reported};
use self::issuers::Issuers;
pub use self::issuers::{Fetch, same_issuer};
use self::keys::KeySet;
pub use self::own::{ADMINISTRATION, Access, OwnTokens};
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

/// The contents of a provider's identity assertion for a user.
pub struct IdentityAssertion {
    pub person: Person,
    pub client_id: String,
    /// The address that the client wants to use.
    pub resource: String,
    /// Names the assertion.
    pub id: String,
}

/// Verifies tokens, and remembers the keys of their issuers. Cheap to share.
pub struct Tokens {
    issuers: Issuers,
}

impl Tokens {
    pub fn new(fetch: Arc<dyn Fetch>) -> Self {
        Self { issuers: Issuers::new(fetch) }
    }

    /// Returns the key of the tenant that the token proves.
    pub async fn find_key<'s>(
        &self,
        state: &'s State,
        tenant: &TenantId,
        token: &Token<'_>,
        now: TimestampMs,
    ) -> Result<&'s ApiKey, TokenError> {
        let ids = state.lookup.keys_by_issuer(tenant, token.issuer());
        let keys = ids.filter_map(|id| state.api_keys.get(id)).map(|record| &record.value);
        let valid: Vec<&ApiKey> = keys.filter(|key| key.check(now).is_ok()).collect();
        self.find(token, &valid, now).await
    }

    /// Returns the owner of an access token from a provider of type `tokens`. Its scopes are treated as groups.
    pub async fn bearer(
        &self,
        provider: &Provider,
        token: &Token<'_>,
        now: TimestampMs,
    ) -> Result<Person, TokenError> {
        if !same_issuer(token.issuer(), &provider.issuer) {
            return Err(TokenError::Untrusted);
        }
        let claims = token.verify(&*self.issuers.keys(&provider.issuer, token.key_id()).await?, now)?;
        if !claims.is_access_token_for(&provider.audience) {
            return Err(TokenError::Audience);
        }
        claims.person(provider).map_err(|_| TokenError::Claim("sub".to_owned()))
    }

    /// Returns the first of `keys` that the token authenticates as.
    /// Errors: the failure for the closest matching key.
    async fn find<'k>(
        &self,
        token: &Token<'_>,
        keys: &[&'k ApiKey],
        now: TimestampMs,
    ) -> Result<&'k ApiKey, TokenError> {
        // Many keys can have the same issuer, whose signature is verified once.
        let mut verified: BTreeMap<&str, Result<TokenClaims, TokenError>> = BTreeMap::new();
        let mut nearest = TokenError::Untrusted;
        for &key in keys {
            let Some(rule) = key.token.as_deref().filter(|rule| rule.issuer == *token.issuer()) else {
                continue;
            };
            if !verified.contains_key(rule.jwks.as_str()) {
                verified.insert(&rule.jwks, self.verify(token, rule, now).await);
            }
            let claims = match verified.get(rule.jwks.as_str()) {
                Some(Ok(claims)) => claims.meet(rule),
                Some(Err(why)) => Err(why.clone()),
                None => continue,
            };
            match claims {
                Ok(()) => return Ok(key),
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
        let keys = self.issuers.keys(token.issuer(), token.key_id()).await?;
        token.verify_signature(&keys)?.logged_out(&provider.client_id, now)
    }

    /// Verifies a provider's identity assertion for a client. `issuer` is the audience that the assertion must name.
    pub async fn verify_assertion(
        &self,
        provider: &Provider,
        token: &Token<'_>,
        issuer: &str,
        now: TimestampMs,
    ) -> Result<IdentityAssertion, TokenError> {
        if !same_issuer(token.issuer(), &provider.realm()) || !token.is_of_type("oauth-id-jag+jwt") {
            return Err(TokenError::Untrusted);
        }
        let keys = self.issuers.keys(token.issuer(), token.key_id()).await?;
        let claims = token.verify(&keys, now)?;
        if !claims.names("aud", issuer) {
            return Err(TokenError::Audience);
        }
        if claims.lasts_beyond(now.plus_ms(limits::ASSERTION_MS_MAX)) {
            return Err(TokenError::Claim("exp".to_owned()));
        }
        let text = |name: &str| claims.text(name).ok_or_else(|| TokenError::Claim(name.to_owned()));
        let (client_id, resource, id) = (text("client_id")?, text("resource")?, text("jti")?);
        let person = claims.person(provider).map_err(|_| TokenError::Claim("sub".to_owned()))?;
        Ok(IdentityAssertion { person, client_id, resource, id })
    }

    async fn verify(
        &self,
        token: &Token<'_>,
        rule: &TokenRule,
        now: TimestampMs,
    ) -> Result<TokenClaims, TokenError> {
        let keys = if rule.jwks.is_empty() {
            self.issuers.keys(&rule.issuer, token.key_id()).await?
        } else {
            Arc::new(KeySet::parse(rule.jwks.as_bytes()).map_err(TokenError::NoKeys)?)
        };
        token.verify(&keys, now)
    }
}
