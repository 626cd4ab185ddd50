//! Generates short codes without bias, and compares them in constant time.

use subtle::ConstantTimeEq as _;

use crate::FactorError;

/// The longest input that is treated as a code.
pub(crate) const TYPED_BYTES_MAX: usize = 64;

pub(crate) fn random<const BYTES: usize>() -> Result<[u8; BYTES], FactorError> {
    let mut bytes = [0; BYTES];
    aws_lc_rs::rand::fill(&mut bytes).map_err(|_| FactorError::Busy)?;
    Ok(bytes)
}

/// Six random digits, to be sent to a user.
pub fn digits() -> Result<String, FactorError> {
    // Out of 128 bits the remainder's bias is below 2^-108.
    Ok(format!("{:06}", u128::from_le_bytes(random()?) % 1_000_000))
}

/// Whether `given`, without its spaces, is the code that was sent. Nothing matches an empty code.
pub fn same_code(given: &str, sent: &str) -> bool {
    if given.len() > TYPED_BYTES_MAX || sent.is_empty() {
        return false;
    }
    let given: String = given.split_whitespace().collect();
    given.as_bytes().ct_eq(sent.as_bytes()).into()
}
