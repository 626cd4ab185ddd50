//! The keys that sign this cluster's tokens. All nodes derive the same ones from the cluster's secret, a new one each
//! month, so none of them is stored or sent. A tenant whose other software needs RS256 gives an RSA key instead.

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::PublicKeyComponents;
use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair as _, RSA_PKCS1_SHA256, RsaKeyPair};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use only1mcp_domain::command::Secret32;
use only1mcp_domain::secret;
use serde_json::{Value, json};

use crate::keys::KeySet;

enum Pair {
    Edwards(Ed25519KeyPair),
    Rsa(RsaKeyPair),
}

pub(crate) struct Keys {
    id: String,
    pair: Pair,
    /// Includes the keys of the adjacent months, because clocks differ and tokens outlive the end of a month.
    pub(crate) public: KeySet,
    pub(crate) listed: String,
}

/// Checks the `jwt_secret` of a login policy.
/// Errors: what is wrong with it, as text for the caller.
pub fn check_jwt_secret(text: &str) -> Result<(), &'static str> {
    let is_good = !text.contains("-----BEGIN") || rsa_key(text).is_some();
    is_good.then_some(()).ok_or(
        "is not an unencrypted private RSA key of 2048 bits or more: `openssl genrsa 3072` creates one",
    )
}

fn rsa_key(pem: &str) -> Option<RsaKeyPair> {
    let (_, rest) = pem.split_once("PRIVATE KEY-----")?;
    // Variables often hold it on one line, with `\n` written out.
    let encoded: String = rest.split_once("-----END")?.0.replace("\\n", "").split_whitespace().collect();
    let der = STANDARD.decode(encoded).ok()?;
    RsaKeyPair::from_pkcs8(&der).or_else(|_| RsaKeyPair::from_der(&der)).ok()
}

fn derive(secret: &Secret32, month: u64) -> Option<(String, Pair)> {
    let seed = secret::mac(secret, &format!("signs logins: {month}"));
    let id = secret::mac(secret, &format!("names logins: {month}")).to_string().split_off(48);
    Some((id, Pair::Edwards(Ed25519KeyPair::from_seed_unchecked(&seed.0).ok()?)))
}

fn encoded(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

fn public((id, pair): &(String, Pair)) -> Value {
    match pair {
        Pair::Edwards(pair) => {
            json!({"use": "sig", "alg": "EdDSA", "kid": id, "kty": "OKP", "crv": "Ed25519", "x": encoded(pair.public_key())})
        }
        Pair::Rsa(pair) => {
            let PublicKeyComponents::<Vec<u8>> { n, e } = pair.public_key().into();
            json!({"use": "sig", "alg": "RS256", "kid": id, "kty": "RSA", "n": encoded(n), "e": encoded(e)})
        }
    }
}

impl Keys {
    /// `given` is the tenant's `jwt_secret`.
    pub(crate) fn new(cluster: &Secret32, given: Option<&str>, month: u64) -> Option<Self> {
        let mixed = given.map(|given| Secret32(secret::mac(cluster, &format!("jwt_secret {given}")).0));
        let secret = mixed.as_ref().unwrap_or(cluster);
        let all: Vec<(String, Pair)> = match given.and_then(rsa_key) {
            Some(pair) => {
                vec![(secret::mac(secret, "names the key").to_string().split_off(48), Pair::Rsa(pair))]
            }
            None => [month, month.saturating_sub(1), month + 1]
                .map(|month| derive(secret, month))
                .into_iter()
                .collect::<Option<_>>()?,
        };
        let listed = json!({"keys": all.iter().map(public).collect::<Vec<_>>()}).to_string();
        let (id, pair) = all.into_iter().next()?;
        Some(Self { id, pair, public: KeySet::parse(listed.as_bytes()).ok()?, listed })
    }

    /// Whether the key is also known outside the cluster.
    pub(crate) fn is_given(&self) -> bool {
        matches!(self.pair, Pair::Rsa(_))
    }

    pub(crate) fn sign(&self, claims: &Value) -> Option<String> {
        let header =
            json!({"typ": "at+jwt", "alg": if self.is_given() { "RS256" } else { "EdDSA" }, "kid": self.id});
        let text = format!("{}.{}", encoded(header.to_string()), encoded(claims.to_string()));
        let signature = match &self.pair {
            Pair::Edwards(pair) => encoded(pair.sign(text.as_bytes())),
            Pair::Rsa(pair) => {
                let mut signature = vec![0; pair.public_modulus_len()];
                pair.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), text.as_bytes(), &mut signature).ok()?;
                encoded(signature)
            }
        };
        Some(format!("{text}.{signature}"))
    }
}
