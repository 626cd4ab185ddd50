//! The public keys of an issuer: a JWK set (RFC 7517).

use jsonwebtoken::jwk::{AlgorithmParameters, Jwk, KeyAlgorithm, PublicKeyUse};
use jsonwebtoken::{Algorithm, DecodingKey};
use serde::Deserialize;

/// Sets of more keys are refused.
const KEYS_MAX: usize = 100;

pub(crate) struct KeySet(Vec<PublicKey>);

struct PublicKey {
    id: Option<String>,
    /// The only algorithm that the key is for, if it names one.
    algorithm: Option<KeyAlgorithm>,
    key: DecodingKey,
}

#[derive(Deserialize)]
struct Listed {
    keys: Vec<serde_json::Value>,
}

impl KeySet {
    /// Reads the keys that can verify tokens and leaves out all others.
    /// Errors: the text is no key set, or has no such key.
    pub(crate) fn parse(text: &[u8]) -> Result<Self, String> {
        let listed: Listed = serde_json::from_slice(text).map_err(|_| "they are not a JWK set".to_owned())?;
        if listed.keys.len() > KEYS_MAX {
            return Err(format!("they are more than {KEYS_MAX}"));
        }
        let keys: Vec<PublicKey> = listed.keys.into_iter().filter_map(public_key).collect();
        if keys.is_empty() { Err("none of them can verify a token".to_owned()) } else { Ok(Self(keys)) }
    }

    /// Whether there is a key with this id. Without an id, any key may be the one.
    pub(crate) fn has(&self, id: Option<&str>) -> bool {
        id.is_none_or(|id| self.0.iter().any(|key| key.id.as_deref() == Some(id)))
    }

    /// Returns the keys that may have signed a token with this key id and algorithm.
    pub(crate) fn candidates<'k>(
        &'k self,
        id: Option<&'k str>,
        algorithm: Algorithm,
    ) -> impl Iterator<Item = &'k DecodingKey> {
        let fits = move |key: &&PublicKey| {
            id.is_none_or(|id| key.id.as_deref() == Some(id))
                && key.algorithm.is_none_or(|own| own == algorithm.into())
        };
        self.0.iter().filter(fits).map(|key| &key.key)
    }
}

/// Whether a key of the set has a private part. Source: RFC 7518, 6.2.2, 6.3.2 and 6.4.1.
pub(crate) fn holds_private_key(text: &str) -> bool {
    let listed = serde_json::from_str::<Listed>(text).map(|listed| listed.keys).unwrap_or_default();
    listed.iter().any(|key| key.get("d").is_some() || key.get("k").is_some())
}

fn public_key(value: serde_json::Value) -> Option<PublicKey> {
    let jwk: Jwk = serde_json::from_value(value).ok()?;
    let signs = jwk.common.public_key_use.as_ref().is_none_or(|purpose| {
        [PublicKeyUse::Signature, PublicKeyUse::Other("jwt-svid".to_owned())].contains(purpose)
    });
    // A symmetric secret is not a public key: any reader of the set could sign with it.
    let is_public = !matches!(jwk.algorithm, AlgorithmParameters::OctetKey(_));
    let key = DecodingKey::from_jwk(&jwk).ok().filter(|_| signs && is_public)?;
    Some(PublicKey { id: jwk.common.key_id, algorithm: jwk.common.key_algorithm, key })
}
