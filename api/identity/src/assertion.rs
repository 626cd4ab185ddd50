//! Verifies identity assertions. Source: draft-ietf-oauth-identity-assertion-authz-grant ("ID-JAG").

use only1mcp_domain::agent::AgentId;
use only1mcp_domain::limits;
use only1mcp_domain::model::Provider;
use only1mcp_domain::time::TimestampMs;
use serde_json::Value;

use crate::token::TokenClaims;
use crate::{Person, Token, TokenError, Tokens, same_issuer};

/// The contents of a provider's identity assertion for a user.
pub struct IdentityAssertion {
    pub person: Person,
    pub client_id: String,
    pub agent: Option<AgentId>,
    /// The addresses that the client may use. Empty: any of the audience's.
    pub resources: Vec<String>,
    pub scopes: Vec<String>,
    /// Names the assertion.
    pub id: String,
}

/// Reads a claim that is absent, a text or a list of texts. `None` for anything else.
fn texts(claims: &TokenClaims, name: &str) -> Option<Vec<String>> {
    let all = match claims.0.get(name) {
        None | Some(Value::Null) => return Some(Vec::new()),
        Some(Value::Array(several)) => several.as_slice(),
        Some(one) => std::slice::from_ref(one),
    };
    all.iter().map(|one| one.as_str().map(str::to_owned)).collect()
}

impl Tokens {
    /// Verifies a provider's identity assertion for a client. `issuer` is the audience that the assertion must name.
    pub async fn verify_assertion(
        &self,
        provider: &Provider,
        token: &Token<'_>,
        issuer: &str,
        now: TimestampMs,
    ) -> Result<IdentityAssertion, TokenError> {
        if !same_issuer(token.issuer(), &provider.realm()) || !token.is_assertion() {
            return Err(TokenError::Untrusted);
        }
        let keys = self.issuers.keys(&provider.tenant, token.issuer(), token.key_id()).await?;
        let claims = token.verify_bearer(&keys, now)?;
        if !texts(&claims, "aud").iter().flatten().any(|audience| same_issuer(audience, issuer)) {
            return Err(TokenError::Audience);
        }
        let unexpected = |name: &str| TokenError::Claim(name.to_owned());
        if claims.lasts_beyond(now.plus_ms(limits::ASSERTION_MS_MAX)) {
            return Err(unexpected("exp"));
        }
        let text = |name: &str| claims.text(name).ok_or_else(|| unexpected(name));
        let scopes = texts(&claims, "scope").unwrap_or_default();
        Ok(IdentityAssertion {
            client_id: text("client_id")?,
            id: text("jti")?,
            agent: claims.agent(),
            resources: texts(&claims, "resource").ok_or_else(|| unexpected("resource"))?,
            scopes: scopes.iter().flat_map(|scopes| scopes.split_whitespace()).map(str::to_owned).collect(),
            person: claims.person(provider).map_err(|_| unexpected("sub"))?,
        })
    }
}
