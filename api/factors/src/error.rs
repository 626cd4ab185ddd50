//! Why a factor was not taken, in words that the person may read.

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FactorError {
    /// The proof does not hold. Why not is kept from whoever guesses.
    #[error("That was not right. Try again.")]
    Wrong,
    /// It cannot become a factor; the sentence says what to do.
    #[error("{0}")]
    Unfit(String),
    /// Nothing was judged, so this is no failure of the person.
    #[error("This cannot be done right now. Try again in a moment.")]
    Busy,
}
