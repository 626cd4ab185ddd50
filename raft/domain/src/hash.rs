//! SHA3-256 and SHA-256 for other crates. Their crates are generic and inlined, so each is compiled with the settings of the crate
//! that calls it, and is up to a hundred times slower in one that is not optimized. These functions are
//! compiled here.

use sha2::Sha256;
use sha3::digest::common::hazmat::SerializableState as _;
use sha3::{Digest as _, Sha3_256};

use crate::ids::Digest;

/// Returns the SHA-256 of the concatenated parts. Most CPUs compute it several times faster than SHA3-256.
#[inline(never)]
pub fn sha256(parts: &[&[u8]]) -> Digest {
    Digest(parts.iter().fold(Sha256::new(), Sha256::chain_update).finalize().into())
}

/// An incremental SHA3-256 hash.
#[derive(Clone, Debug, Default)]
pub struct Sha3(Sha3_256);

impl Sha3 {
    pub fn digest(bytes: impl AsRef<[u8]>) -> Digest {
        let mut hasher = Self::default();
        hasher.update(bytes);
        hasher.finish()
    }

    pub fn update(&mut self, bytes: impl AsRef<[u8]>) {
        self.absorb(bytes.as_ref());
    }

    #[inline(never)]
    fn absorb(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    #[inline(never)]
    pub fn finish(self) -> Digest {
        Digest(self.0.finalize().into())
    }

    /// Returns the internal state, so that another process can continue the hash.
    pub fn save(&self) -> Vec<u8> {
        self.0.serialize().to_vec()
    }

    /// `None` if `saved` is not a state that [`Sha3::save`] returns.
    pub fn restore(saved: &[u8]) -> Option<Self> {
        Sha3_256::deserialize(saved.try_into().ok()?).ok().map(Self)
    }
}
