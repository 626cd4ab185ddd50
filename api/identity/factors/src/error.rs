//! Why a factor was rejected, as a message that may be shown to the user.

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FactorError {
    /// Verification failed. The cause is withheld to avoid helping an attacker.
    #[error("That is incorrect. Try again.")]
    Wrong,
    /// The value cannot be used as a factor; the message says what to do.
    #[error("{0}")]
    Invalid(String),
    /// Nothing was verified, so this does not count as a failed attempt.
    #[error("This cannot be done right now. Try again in a moment.")]
    Busy,
}
