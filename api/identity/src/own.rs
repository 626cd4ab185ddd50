//! Access tokens issued by this cluster, which authenticate a login for 15 minutes.

use std::collections::HashMap;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::{ApiKeyId, TenantId};
use only1mcp_domain::model::{ApiKey, Provider};
use only1mcp_domain::secret;
use only1mcp_domain::secret_reference::is_stored_reference;
use only1mcp_domain::time::TimestampMs;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::signing::Keys;
use crate::token::{LEEWAY_S, Token, TokenError};

/// How long a key signs.
const KEY_MS: u64 = 30 * 24 * 3_600_000;

/// The claims of a token. Source: RFC 9068.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Access {
    pub iss: String,
    /// The address of the gateway that it is for.
    pub aud: String,
    /// The user.
    pub sub: String,
    /// The login: the id of an API key.
    pub sid: String,
    /// Units: seconds since the Unix epoch.
    pub iat: u64,
    pub exp: u64,
    /// The log index from which nodes know the login.
    pub idx: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub act: Option<Actor>,
}

/// The agent of a token. Source: RFC 8693, 4.1.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Actor {
    pub sub: String,
}

/// The audience suffix, after the issuer, of administration tokens. All other tokens are for MCP only, so that a client
/// authorized to use tools cannot administer in the user's name.
pub const ADMINISTRATION: &str = "/admin";

impl Access {
    pub fn agent(&self) -> Option<AgentId> {
        self.act.as_ref().map(|actor| AgentId::named(&actor.sub))
    }

    pub fn administers(&self) -> bool {
        self.aud.strip_prefix(&self.iss) == Some(ADMINISTRATION)
    }

    /// Returns the virtual server for which the token was requested. It is valid nowhere else. Source: RFC 8707, 2.
    pub fn virtual_server(&self) -> Option<&str> {
        self.aud.strip_prefix(&self.iss)?.strip_prefix("/s/")?.strip_suffix("/mcp")
    }

    /// Returns the key that the token was issued to, if it is still valid: a login or a service's API key.
    pub fn key<'s>(&self, state: &'s State, now: TimestampMs) -> Option<&'s ApiKey> {
        let key = &state.api_keys.get(&ApiKeyId::new(&self.sid).ok()?)?.value;
        let by = |provider: &&Provider| {
            let may_be_its =
                key.login.as_ref().is_none_or(|login| !login.waits && login.provider == provider.id);
            may_be_its && provider.own_issuer() == self.iss
        };
        let is_provider_enabled = state.login_providers(&key.tenant).any(|provider| by(&provider));
        (is_provider_enabled && key.check(now).is_ok()).then_some(key)
    }

    fn is_valid(&self, now: TimestampMs) -> bool {
        now.0 / 1_000 < self.exp + LEEWAY_S
    }
}

/// Size of the cache of verified signatures. It is cleared when full.
const KNOWN_MAX: usize = 10_000;

/// Signs and verifies tokens. Keys are derived once a month, and a signature is verified once, because a client sends its
/// token with every call.
#[derive(Default)]
pub struct OwnTokens {
    /// By the tenant that has a `jwt_secret`; `None` for all others.
    keys: Mutex<HashMap<Option<TenantId>, Derived>>,
    /// By the digest of the text.
    known: Mutex<HashMap<[u8; 32], Access>>,
}

/// Derived keys and their inputs.
struct Derived {
    cluster: Secret32,
    given: Option<String>,
    month: u64,
    keys: Arc<Keys>,
}

/// The cluster's secret, and the tenant with its `jwt_secret` if it has one.
type Secrets<'s> = (&'s Secret32, Option<(&'s TenantId, &'s str)>);

fn secrets<'s>(state: &'s State, tenant: &'s TenantId) -> Option<Secrets<'s>> {
    let given =
        state.login_policy(tenant).map(|policy| &*policy.jwt_secret).filter(|given| !given.is_empty());
    // Without the referenced value, no token is signed or accepted.
    if given.is_some_and(is_stored_reference) {
        return None;
    }
    Some((&state.cluster.as_ref()?.session_key, given.map(|given| (tenant, given))))
}

/// The id of a token. It cannot be computed from the tenant's RSA key, so holders of that key cannot forge tokens
/// accepted here.
fn token_id(cluster: &Secret32, access: &Access) -> Option<String> {
    Some(secret::mac(cluster, &format!("token {}", serde_json::to_string(access).ok()?)).to_string())
}

impl OwnTokens {
    fn keys(&self, (cluster, own): Secrets<'_>, now: TimestampMs) -> Option<Arc<Keys>> {
        let (month, (tenant, given)) =
            (now.0 / KEY_MS, own.map(|(tenant, given)| (tenant.clone(), given)).unzip());
        let all = || self.keys.lock();
        let fits = |known: &&Derived| {
            (&known.cluster, known.given.as_deref(), known.month) == (cluster, given, month)
        };
        if let Some(known) = all().get(&tenant).filter(fits) {
            return Some(known.keys.clone());
        }
        let keys = Arc::new(Keys::new(cluster, given, month)?);
        all().insert(
            tenant,
            Derived { cluster: cluster.clone(), given: given.map(str::to_owned), month, keys: keys.clone() },
        );
        Some(keys)
    }

    /// Returns the public keys as a JWK set.
    pub fn listed(&self, state: &State, tenant: &TenantId, now: TimestampMs) -> Option<String> {
        self.keys(secrets(state, tenant)?, now).map(|keys| keys.listed.clone())
    }

    pub fn sign(
        &self,
        state: &State,
        tenant: &TenantId,
        access: &Access,
        now: TimestampMs,
    ) -> Option<String> {
        self.sign_by(secrets(state, tenant)?, access, now)
    }

    /// Signs an identity assertion about a caller for third parties. It names no login, so this cluster does not accept
    /// it.
    pub fn sign_assertion(
        &self,
        state: &State,
        tenant: &TenantId,
        claims: &serde_json::Value,
        now: TimestampMs,
    ) -> Option<String> {
        self.keys(secrets(state, tenant)?, now)?.sign(claims)
    }

    fn sign_by(&self, secrets: Secrets<'_>, access: &Access, now: TimestampMs) -> Option<String> {
        let mut claims = serde_json::to_value(access).ok()?;
        claims.as_object_mut()?.insert("jti".to_owned(), token_id(secrets.0, access)?.into());
        self.keys(secrets, now)?.sign(&claims)
    }

    /// Verifies signature and times of a token that names a key of this cluster; `None` for all others.
    pub fn verify(
        &self,
        state: &State,
        token: &Token<'_>,
        now: TimestampMs,
    ) -> Option<Result<Access, TokenError>> {
        let tenant = TenantId::new(token.issuer().rsplit_once("/t/")?.1).ok()?;
        self.verify_by(secrets(state, &tenant)?, token, now)
    }

    fn verify_by(
        &self,
        secrets: Secrets<'_>,
        token: &Token<'_>,
        now: TimestampMs,
    ) -> Option<Result<Access, TokenError>> {
        let keys = self.keys(secrets, now)?;
        token.key_id().filter(|id| keys.public.has(Some(*id)))?;
        let digest: [u8; 32] = Sha256::digest(token.text().as_bytes()).into();
        if let Some(access) = self.known.lock().get(&digest) {
            return Some(access.is_valid(now).then(|| access.clone()).ok_or(TokenError::Expired));
        }
        let access = token.verify_bearer(&keys.public, now).and_then(|claims| {
            // Digests are compared to avoid a timing side channel.
            let id = claims.text("jti").map(Sha256::digest);
            let is_ours = |access: &Access| {
                !keys.is_given() || (id.is_some() && id == token_id(secrets.0, access).map(Sha256::digest))
            };
            claims.read::<Access>().filter(is_ours).ok_or(TokenError::InvalidSignature)
        });
        if let Ok(access) = &access {
            let mut known = self.known.lock();
            if known.len() >= KNOWN_MAX {
                known.clear();
            }
            known.insert(digest, access.clone());
        }
        Some(access)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claims(now: TimestampMs) -> Access {
        let text = str::to_owned;
        let (iss, aud) = (text("https://mcp.example/t/acme"), text("https://mcp.example/t/acme/mcp"));
        let iat = now.0 / 1_000;
        Access { iss, aud, sub: text("ann"), sid: text("k1"), iat, exp: iat + 900, idx: 7, act: None }
    }

    #[test]
    fn every_node_knows_tokens_of_the_others_over_the_end_of_a_month() {
        let (cluster, ends) = (Secret32([3; 32]), TimestampMs(700 * KEY_MS));
        let (one, other) = (OwnTokens::default(), OwnTokens::default());
        for (signed, read) in [(0, 0), (1, 0), (0, 1)] {
            let (signed, read) = (TimestampMs(ends.0 - signed), TimestampMs(ends.0 - read));
            let text = one.sign_by((&cluster, None), &claims(signed), signed).unwrap();
            let token = Token::parse(&text).unwrap();
            assert_eq!(other.verify_by((&cluster, None), &token, read), Some(Ok(claims(signed))));
            // A restored cluster has another secret, and knows none of the old tokens.
            assert_eq!(other.verify_by((&Secret32([4; 32]), None), &token, read), None);
            for _ in ["verified", "remembered"] {
                let late = |more: u64| TimestampMs((signed.0 / 1_000 + 900 + 60) * 1_000 - 1 + more);
                assert_eq!(other.verify_by((&cluster, None), &token, late(0)), Some(Ok(claims(signed))));
                assert_eq!(
                    other.verify_by((&cluster, None), &token, late(1)),
                    Some(Err(TokenError::Expired))
                );
            }
        }
    }

    #[test]
    fn given_key_signs_and_its_holder_forges_nothing() {
        use aws_lc_rs::encoding::AsDer as _;
        use aws_lc_rs::rsa::{KeyPair, KeySize};
        use base64::Engine as _;
        let der = KeyPair::generate(KeySize::Rsa2048).unwrap().as_der().unwrap();
        let key = base64::engine::general_purpose::STANDARD.encode(der.as_ref());
        let pem = format!("-----BEGIN PRIVATE KEY-----\r\n{key}\r\n-----END PRIVATE KEY-----");
        assert!(crate::check_jwt_secret(&pem).is_ok() && crate::check_jwt_secret(&pem[..99]).is_err());
        let (cluster, acme, now) = (Secret32([3; 32]), TenantId::new("acme").unwrap(), TimestampMs(KEY_MS));
        let own = OwnTokens::default();
        let verify = |given, text: &str| {
            own.verify_by((&cluster, Some((&acme, given))), &Token::parse(text).unwrap(), now)
        };
        for (given, algorithm) in [(&*pem, "RS256"), ("any text", "EdDSA")] {
            let text = own.sign_by((&cluster, Some((&acme, given))), &claims(now), now).unwrap();
            assert_eq!(format!("{:?}", jsonwebtoken::decode_header(&text).unwrap().alg), algorithm);
            assert_eq!(verify(given, &text), Some(Ok(claims(now))));
            assert_eq!(verify("the next secret", &text), None);
        }
        let mut forged = serde_json::to_value(Access { sid: "k2".to_owned(), ..claims(now) }).unwrap();
        forged["jti"] = token_id(&cluster, &claims(now)).into();
        let forged = Keys::new(&cluster, Some(&pem), 1).unwrap().sign(&forged).unwrap();
        assert_eq!(verify(&pem, &forged), Some(Err(TokenError::InvalidSignature)));
    }
}
