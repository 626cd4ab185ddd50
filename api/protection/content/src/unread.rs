//! The bounds of the reader.

use std::fmt;

/// How many levels of escapes, and of documents inside values, are read.
pub(crate) const LEVELS_MAX: usize = 8;
/// The most values of one document whose labels are read.
pub(crate) const VALUES_MAX: usize = 2_000_000;

/// A bound kept part of a text from being decoded or labeled. The rest was visited, and that part as it is written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Unread;

impl fmt::Display for Unread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a text has more than {LEVELS_MAX} levels of encoding, or more than {VALUES_MAX} values")
    }
}

impl std::error::Error for Unread {}
