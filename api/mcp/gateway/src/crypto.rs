//! Digests and random bytes.

use only1mcp_domain::ids::Digest;
use sha3::{Digest as _, Sha3_256};

pub(crate) fn digest_of(bytes: &[u8]) -> Digest {
    Digest(Sha3_256::digest(bytes).into())
}

/// `None` if the system provides no randomness.
pub(crate) fn random<const N: usize>() -> Option<[u8; N]> {
    let mut bytes = [0u8; N];
    aws_lc_rs::rand::fill(&mut bytes).ok().map(|()| bytes)
}
