//! Says why a login fails in words of our own: the library's quote the response, which strangers can write.

use saml_rs::SamlError as Library;
use saml_rs::error::SubjectConfirmationReason as Confirmation;

/// Why there is no login. The texts go on after a colon, and hold nothing of a response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SamlError {
    /// The metadata or the configuration is at fault.
    #[error("the SAML provider cannot be used: {0}")]
    Unusable(String),
    /// The response is at fault.
    #[error("the login is refused: {0}")]
    Refused(String),
}

pub(crate) const MALFORMED: &str = "the response is not well-formed SAML 2.0";
pub(crate) const WRAPPED: &str = "the response is not one assertion under its signature";
pub(crate) const ALGORITHM: &str =
    "the signature is not made with RSA, SHA-256 or stronger, and exclusive canonicalization";
const TIME: &str = "the assertion has expired or is not valid yet, or a clock is wrong";
const RECIPIENT: &str = "the response is meant for another address";
const REQUEST: &str = "the response does not answer this request";
/// The codes that tell an administrator what to change. Source: SAML 2.0 Core, section 3.2.2.2.
const STATUSES: [&str; 7] = [
    "AuthnFailed",
    "InvalidNameIDPolicy",
    "NoAuthnContext",
    "RequestDenied",
    "UnknownPrincipal",
    "Requester",
    "Responder",
];

pub(crate) fn unusable(why: impl ToString) -> SamlError {
    SamlError::Unusable(why.to_string())
}

pub(crate) fn refused(why: impl ToString) -> SamlError {
    SamlError::Refused(why.to_string())
}

/// Words a refusal of the library.
pub(crate) fn worded(error: Library) -> SamlError {
    refused(match error {
        Library::StatusNotSuccess { top, second } => {
            let is_named = |code: &&str| second.iter().chain([&top]).any(|status| status.ends_with(code));
            let code = STATUSES.into_iter().find(is_named).unwrap_or("an unusual status");
            return refused(format!("the provider does not confirm the login ({code})"));
        }
        Library::SignatureMissing => "the response is not signed",
        Library::SignatureVerification { .. } | Library::Crypto(_) => "the signature is not valid",
        Library::CertificateMismatch => "the response is signed with a key that the metadata does not have",
        Library::AlgorithmUnsupported => ALGORITHM,
        Library::PotentialWrappingAttack
        | Library::SignedReferenceMismatch
        | Library::ReferenceResolution { .. } => WRAPPED,
        Library::IssuerMismatch { .. } => "the assertion is from another issuer",
        Library::AudienceMismatch { .. } => "the assertion's audience is not this service",
        Library::DestinationMismatch { .. } => RECIPIENT,
        Library::InResponseToMismatch { .. } => REQUEST,
        Library::TimeWindowInvalid { .. } => TIME,
        Library::UnrecognizedCondition { .. } => "the assertion has a condition that is not known here",
        Library::SubjectConfirmationInvalid { reason } => match reason {
            Confirmation::TimeWindowInvalid => TIME,
            Confirmation::RecipientMismatch => RECIPIENT,
            Confirmation::InResponseToMismatch => REQUEST,
            _ => "the assertion has no bearer confirmation that expires",
        },
        _ => MALFORMED,
    })
}
