//! Verifies ID tokens and signed userinfo responses. Source: OpenID Connect Core 1.0, sections 3.1.3.7 and 5.3.2.
//!
//! The `openidconnect` crate verifies the signature. Its claim types are not used, because they reject a token for the
//! type of any standard claim, also of one that no login reads.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use only1mcp_domain::model::Provider;
use only1mcp_domain::time::TimestampMs;
use openidconnect::core::{CoreJsonWebKey, CoreJsonWebKeySet, CoreJsonWebKeyUse, CoreJwsSigningAlgorithm};
use openidconnect::{JsonWebKey as _, JwsSigningAlgorithm as _};
use serde::Deserialize;
use serde_json::Value;

use crate::discovery::{self, Metadata};
use crate::error::ProviderError;
use crate::issuers::{Fetch, same_issuer};
use crate::token::TokenClaims;

#[derive(Deserialize)]
struct Header {
    alg: CoreJwsSigningAlgorithm,
    kid: Option<String>,
    crit: Option<Value>,
}

struct Signed<'t> {
    header: Header,
    message: &'t str,
    signature: Vec<u8>,
    claims: TokenClaims,
}

pub(crate) struct Verifier<'a> {
    pub(crate) provider: &'a Provider,
    pub(crate) metadata: &'a Metadata,
    pub(crate) fetch: &'a dyn Fetch,
}

fn invalid(why: impl std::fmt::Display) -> ProviderError {
    ProviderError::Unusable(format!("its ID token is not valid: {why}"))
}

impl<'t> Signed<'t> {
    fn parse(text: &'t str) -> Option<Self> {
        let decode = |part: &str| URL_SAFE_NO_PAD.decode(part.trim_end_matches('=')).ok();
        let (message, signature) = text.trim().rsplit_once('.')?;
        let (header, payload) = message.split_once('.')?;
        Some(Self {
            header: serde_json::from_slice(&decode(header)?).ok()?,
            message,
            signature: decode(signature)?,
            claims: TokenClaims(serde_json::from_slice(&decode(payload)?).ok()?),
        })
    }

    fn is_signed_by(&self, key: &CoreJsonWebKey) -> bool {
        key.verify_signature(&self.header.alg, self.message.as_bytes(), &self.signature).is_ok()
    }

    fn is_signed_by_any(&self, keys: &CoreJsonWebKeySet) -> bool {
        let may_have_signed = |key: &&CoreJsonWebKey| {
            let ids = key.key_id().zip(self.header.kid.as_ref());
            ids.is_none_or(|(own, named)| **own == *named)
                && key.key_use().is_none_or(|purpose| *purpose == CoreJsonWebKeyUse::Signature)
        };
        keys.keys().iter().filter(may_have_signed).any(|key| self.is_signed_by(key))
    }
}

impl Verifier<'_> {
    /// `nonce` is `None` for the response to a refresh.
    pub(crate) async fn id_token(
        &self,
        text: &str,
        nonce: Option<&str>,
        now: TimestampMs,
    ) -> Result<TokenClaims, ProviderError> {
        let (claims, client_id) = (self.signed(text).await?, &self.provider.client_id);
        if !claims.text("iss").is_some_and(|issuer| same_issuer(&issuer, &self.metadata.issuer)) {
            return Err(invalid("its issuer is another one"));
        }
        if !claims.names("aud", client_id) {
            return Err(invalid("its audience is not this client_id"));
        }
        let mut audiences = claims.0.get("aud").and_then(Value::as_array).into_iter().flatten();
        if audiences.any(|one| one != client_id) && claims.text("azp").as_ref() != Some(client_id) {
            return Err(invalid("it has several audiences, and azp is not this client_id"));
        }
        if !claims.0.contains_key("sub") {
            return Err(invalid("it has no subject"));
        }
        if nonce.is_some() && claims.text("nonce").as_deref() != nonce {
            return Err(invalid("its nonce is not that of this login"));
        }
        claims.check_times(now).map_err(invalid)?;
        Ok(claims)
    }

    /// Why none of the provider's ID tokens could be verified, as far as its metadata shows that.
    pub(crate) fn problem(&self) -> Option<&'static str> {
        use CoreJwsSigningAlgorithm::{EcdsaP521Sha512, None as Unsigned};
        let Metadata { algorithms, keys, .. } = self.metadata;
        let is_unsupported = |algorithm| matches!(algorithm, &EcdsaP521Sha512 | &Unsigned);
        if !algorithms.is_empty() && algorithms.iter().all(is_unsupported) {
            return Some("it signs ID tokens with no supported algorithm: choose RS256 or ES256");
        }
        let may_use_secret = !self.provider.client_secret.is_empty()
            && algorithms.iter().any(|algorithm| algorithm.uses_shared_secret());
        (keys.keys().is_empty() && !may_use_secret)
            .then_some("it publishes no key that could verify an ID token")
    }

    /// Checks the signature alone.
    pub(crate) async fn signed(&self, text: &str) -> Result<TokenClaims, ProviderError> {
        let token = Signed::parse(text).filter(|token| token.header.crit.is_none());
        let token = token
            .ok_or_else(|| invalid("it is not a signed JWT; turn token encryption off for this client"))?;
        let is_genuine = if token.header.alg.uses_shared_secret() {
            let secret = &self.provider.client_secret;
            self.metadata.algorithms.contains(&token.header.alg)
                && !secret.is_empty()
                && token.is_signed_by(&CoreJsonWebKey::new_symmetric(secret.clone().into_bytes()))
        } else {
            // The provider may have rotated its key since the metadata was cached.
            token.is_signed_by_any(&self.metadata.keys)
                || token.is_signed_by_any(&discovery::keys(self.fetch, &self.metadata.keys_url).await?)
        };
        if is_genuine { Ok(token.claims) } else { Err(invalid("no key of the provider signed it")) }
    }
}
