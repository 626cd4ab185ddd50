//! Replaces parts of a text, so that the documents in it keep their structure at every level of nesting.

mod edits;
mod quotes;

pub use edits::replace;
