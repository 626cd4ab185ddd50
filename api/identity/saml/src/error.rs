//! Explains a failed login in fixed messages, because anybody can write a response.

use crate::status::Status;

/// Why there is no login. The messages continue a sentence after a colon, and never quote a response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SamlError {
    /// The metadata or the configuration is at fault.
    #[error("the SAML provider cannot be used: {0}")]
    Unusable(String),
    /// The response is at fault.
    #[error("the login is refused: {0}")]
    Refused(String),
    /// The response reports a failure instead of an assertion.
    #[error("the login is refused: {}", .0.summary())]
    Denied(Status),
}

pub(crate) const MALFORMED: &str = "the response is not well-formed SAML 2.0";
pub(crate) const WRAPPED: &str = "the response is not one assertion under its signature";
/// The only message for failures that depend on the private key or on unauthenticated plaintext. Any distinction
/// between them would let a sender decrypt AES-CBC piece by piece.
pub(crate) const UNDECRYPTABLE: &str = "the encrypted content cannot be decrypted and verified; the provider must \
     encrypt for this service's current certificate, and sign with SHA-256 or stronger and a key from its metadata";

pub(crate) fn unusable(why: impl ToString) -> SamlError {
    SamlError::Unusable(why.to_string())
}

pub(crate) fn refused(why: impl ToString) -> SamlError {
    SamlError::Refused(why.to_string())
}

/// Refuses the response unless `condition` holds.
pub(crate) fn require(condition: bool, why: &str) -> Result<(), SamlError> {
    if condition { Ok(()) } else { Err(refused(why)) }
}
