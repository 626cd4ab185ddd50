//! Remembers which secrets of API keys were verified, because a client presents its key with every call.
//!
//! Only the comparison with the stored hash is skipped. Whether the key exists, has expired or is revoked is checked each time.

use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::secret;
use parking_lot::Mutex;

/// Two keys that share a slot displace each other, and are verified again.
const SLOTS: usize = 16_384;

/// The fingerprints of successful verifications. They are keyed, so the time of a lookup reveals nothing about a secret.
pub(crate) struct VerifiedKeys(Mutex<Vec<Option<Digest>>>);

impl Default for VerifiedKeys {
    fn default() -> Self {
        Self(Mutex::new(vec![None; SLOTS]))
    }
}

impl VerifiedKeys {
    /// Returns what [`secret::verify`] returns.
    pub(crate) fn verify(&self, key: &Secret32, presented: &str, stored: &Digest) -> bool {
        self.recall_or(secret::fingerprint(key, presented, stored), || secret::verify(key, presented, stored))
    }

    fn recall_or(&self, fingerprint: Digest, verify: impl FnOnce() -> bool) -> bool {
        let slots = || self.0.lock();
        let [low, high, ..] = fingerprint.0;
        let at = usize::from(u16::from_le_bytes([low, high])) % SLOTS;
        if slots().get(at) == Some(&Some(fingerprint)) {
            return true;
        }
        let is_right = verify();
        if is_right && let Some(slot) = slots().get_mut(at) {
            *slot = Some(fingerprint);
        }
        is_right
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_success_counts_only_for_the_same_key_secret_and_hash() {
        let (verified, key) = (VerifiedKeys::default(), Secret32([1; 32]));
        let stored = secret::mac(&key, "right");
        for _ in 0..2 {
            assert!(verified.verify(&key, "right", &stored));
            assert!(!verified.verify(&key, "wrong", &stored));
            assert!(!verified.verify(&Secret32([2; 32]), "right", &stored));
            assert!(!verified.verify(&key, "right", &secret::mac(&key, "rotated")));
        }
    }

    #[test]
    fn only_another_success_displaces_a_remembered_one() {
        let verified = VerifiedKeys::default();
        let (first, mut same_slot) = (Digest([0; 32]), Digest([0; 32]));
        same_slot.0[31] = 1;
        assert!(!verified.recall_or(first, || false) && verified.recall_or(first, || true));
        assert!(!verified.recall_or(same_slot, || false) && verified.recall_or(first, || false));
        assert!(verified.recall_or(same_slot, || true) && !verified.recall_or(first, || false));
    }
}
