//! Compares resource URIs with patterns. Servers differ in how they read a URI, so three rules apply. INVARIANT: P5
//!
//! - A URI that could lead anywhere is refused (`ambiguity.rs`).
//! - A pattern that allows must match its canonical form (`canonical.rs`).
//! - A pattern that restricts applies if it matches any way to read it (`readings.rs`).

mod ambiguity;
mod canonical;
mod escapes;
mod matching;
mod parts;
mod readings;
#[cfg(test)]
mod tests;

pub(super) use ambiguity::ambiguity;
pub use ambiguity::has_dot_segment;
pub use canonical::normalize_uri;
pub(crate) use matching::Matching;
pub(super) use matching::Resource;
pub(super) use parts::is_uri;
