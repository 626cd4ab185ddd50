//! Keys the digests of a call's arguments and result, so that nobody who reads the trail can guess short values.
//!
//! Shape: HMAC-SHA-256 of a label and the SHA3-256 of the value. The HMAC key is derived from the caller's personal
//! key, so the digests become meaningless when that user is erased. `apply` only stores the result.

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

use crate::ids::{Digest, PrincipalId, TenantId};
use crate::state::State;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Digested {
    Arguments,
    Result,
}

/// The key for the digests of one caller.
#[derive(Clone)]
pub struct DigestKey(Hmac<Sha256>);

impl DigestKey {
    /// Derives it from a user's key.
    pub fn of_person(key: &[u8; 32]) -> Self {
        Self::derive(key, &[])
    }

    /// Derives it from the cluster's secret, for a caller that has no personal key.
    pub fn of_cluster(state: &State, tenant: &TenantId, principal: &PrincipalId) -> Option<Self> {
        Some(Self::derive(&state.cluster.as_ref()?.key_hash_key.0, &[tenant.as_str(), principal.as_str()]))
    }

    /// Derives the key for [`DigestKey::pseudonym`] from the cluster's secret.
    pub fn of_pseudonyms(state: &State, tenant: &TenantId) -> Option<Self> {
        Some(Self::derive(&state.cluster.as_ref()?.key_hash_key.0, &[tenant.as_str()]))
    }

    /// Derives the key for pseudonyms that nobody can recompute once the generation's key is destroyed.
    pub fn of_generation(key: &[u8; 32], tenant: &TenantId) -> Self {
        Self::derive(key, &[tenant.as_str()])
    }

    /// Returns a name that is the same for equal texts, and from which readers cannot guess the text.
    pub fn pseudonym(&self, text: &str) -> String {
        let digest = Digest(self.0.clone().chain_update(text).finalize().into_bytes().into());
        format!("#{:.16}", digest.to_hex())
    }

    fn derive(secret: &[u8; 32], names: &[&str]) -> Self {
        let parts = ["only1mcp call digests"].iter().chain(names);
        let derived = parts.fold(hmac(secret), |mac, part| mac.chain_update(part).chain_update([0]));
        Self(hmac(&derived.finalize().into_bytes()))
    }

    /// `plain` is the SHA3-256 of the value. The digest of zeros, which represents no value, is returned unchanged.
    pub fn keyed(&self, what: Digested, plain: Digest) -> Digest {
        if plain == Digest::default() {
            return plain;
        }
        let label: &[u8] = match what {
            Digested::Arguments => b"arguments",
            Digested::Result => b"result",
        };
        Digest(self.0.clone().chain_update(label).chain_update(plain.0).finalize().into_bytes().into())
    }
}

fn hmac(key: &[u8]) -> Hmac<Sha256> {
    Hmac::new_from_slice(key).unwrap_or_else(|_| unreachable!("HMAC takes keys of any length"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Stored events are checked against this construction for as long as they are kept. The value is from Python's `hmac`.
    #[test]
    fn construction_is_frozen() {
        let keyed = DigestKey::of_person(&[1; 32]).keyed(Digested::Arguments, Digest([2; 32]));
        assert_eq!(keyed.to_string(), "945ba73d64de44ad84159bf74454e5415d89a3c2210dce70b8e6aab361b23c95");
    }
}
