//! Compares resource URIs with patterns. Servers differ in how they read a URI, so three rules apply. INVARIANT: P5
//!
//! - A URI that could lead anywhere is refused (`ambiguity.rs`).
//! - A pattern that allows must match its canonical form (`canonical.rs`).
//! - A pattern that restricts applies if it matches any way to read it (`readings.rs`).

mod ambiguity;
mod canonical;
mod escapes;
#[cfg(test)]
mod fuzz_tests;
mod matching;
mod parts;
mod readings;
#[cfg(test)]
mod tests;
mod unicode;
mod url_parsers;

pub use ambiguity::{ambiguity, has_dot_segment};
pub use canonical::{decoded_uri, normalize_uri};
pub use matching::Matching;
pub(super) use matching::Resource;
pub use parts::is_uri;
pub use readings::coarsest_reading;
pub(super) use unicode::{may_have_unicode, nfkc};
