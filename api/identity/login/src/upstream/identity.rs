//! The signed JWT that identifies a caller to an upstream, and the keys that verify it.

use only1mcp_domain::ids::{Digest, PrincipalId, TenantId, UpstreamId};
use only1mcp_domain::model::{Transport, Upstream};
use serde_json::json;

use crate::Logins;
use crate::auth_request::random;
use crate::upstream::UpstreamTokens;

/// Units: seconds.
const LIFETIME_S: u64 = 300;

impl Logins {
    /// The issuer is the upstream's owner, and the audience its URL, so that no other upstream accepts the token.
    pub fn identity_token(
        &self,
        (tenant, principal): (&TenantId, &PrincipalId),
        upstream: &Upstream,
    ) -> Option<String> {
        let (Transport::Http { url }, (state, now)) =
            (&upstream.transport, self.upstream_tokens.port.state())
        else {
            return None;
        };
        let mut claims = json!({
            "iss": format!("urn:only1mcp:tenant:{}", upstream.tenant),
            // The query may hold a secret.
            "aud": url.split('?').next(),
            "sub": principal.as_str(),
            "tenant": tenant.as_str(),
            "iat": now.0 / 1_000,
            "exp": now.0 / 1_000 + LIFETIME_S,
            "jti": Digest(random()?).to_string(),
        });
        let person = self.upstream_tokens.store.person(&state, tenant, principal)?;
        let known = [("name", person.display_name), ("email", person.email)]
            .into_iter()
            .filter(|(_, value)| !value.is_empty());
        claims.as_object_mut()?.extend(known.map(|(name, value)| (name.to_owned(), value.into())));
        self.upstream_tokens.own.sign_assertion(&state, &upstream.tenant, &claims, now)
    }
}

impl UpstreamTokens {
    /// Returns the JWK set for an upstream of this tenant that is given its callers' identity.
    pub(super) fn identity_keys(&self, tenant: &str, upstream: &str) -> Option<String> {
        let ((state, now), key) =
            (self.port.state(), (TenantId::new(tenant).ok()?, UpstreamId::new(upstream).ok()?));
        state.upstreams.get(&key).filter(|upstream| !upstream.value.handling.identity_header.is_empty())?;
        self.own.listed(&state, &key.0, now)
    }
}
