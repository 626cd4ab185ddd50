//! Digests and random bytes.

use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::Digest;

pub(crate) fn digest_of(bytes: &[u8]) -> Digest {
    Sha3::digest(bytes)
}

/// `None` if the system provides no randomness.
pub(crate) fn random<const N: usize>() -> Option<[u8; N]> {
    let mut bytes = [0u8; N];
    aws_lc_rs::rand::fill(&mut bytes).ok().map(|()| bytes)
}
