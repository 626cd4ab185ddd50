//! Random bytes.

/// `None` if the system provides no randomness.
pub fn random<const N: usize>() -> Option<[u8; N]> {
    let mut bytes = [0u8; N];
    aws_lc_rs::rand::fill(&mut bytes).ok().map(|()| bytes)
}
