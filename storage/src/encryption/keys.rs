//! Key material in memory. It is never shown, and is wiped when it is dropped.

use std::collections::BTreeMap;
use std::fmt;

use zeroize::{Zeroize as _, ZeroizeOnDrop};

/// A key of 256 bits.
#[derive(Clone, PartialEq, Eq, ZeroizeOnDrop)]
pub struct Key32([u8; 32]);

impl Key32 {
    /// Copies the key from `bytes`, which are wiped.
    pub fn take(bytes: &mut [u8; 32]) -> Self {
        let key = Self(*bytes);
        bytes.zeroize();
        key
    }

    pub fn bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

impl fmt::Debug for Key32 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Key32(…)")
    }
}

/// The unwrapped keys of a node's key ring, for a [`super::Encryptor`].
#[derive(Clone, Debug)]
pub struct EncryptionKeys {
    /// The id of the key ring, and so of the data directory. Data that is encrypted here cannot be decrypted in another
    /// directory.
    pub ring: [u8; 16],
    /// Data keys by id. All but the current one only decrypt.
    pub data: BTreeMap<u32, Key32>,
    pub current: u32,
    /// The key that hides names in row keys and protects the tally of rows. It never changes while the rows exist.
    pub names: Key32,
    /// The cluster's keys that wrap personal keys. They are stored in the same ring, but encrypt nothing in this crate.
    pub generations: BTreeMap<u32, Key32>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_is_redacted_and_its_source_wiped() {
        let mut bytes = [0xa5; 32];
        let key = Key32::take(&mut bytes);
        assert_eq!(bytes, [0; 32]);
        assert_eq!(key.bytes(), &[0xa5; 32]);
        assert_eq!(format!("{key:?}"), "Key32(…)");
    }

    /// Safe code cannot read freed memory, so this checks that the type wipes itself when dropped.
    #[test]
    fn dropped_key_is_wiped() {
        fn wiped_on_drop<T: ZeroizeOnDrop>() {}
        wiped_on_drop::<Key32>();
        assert!(std::mem::needs_drop::<Key32>());
    }
}
