//! Lets an email address name a person wherever a request takes a principal's id, and keeps addresses out of ids.
//!
//! `references.rs` finds the names in a request, `resolve.rs` replaces them before any handler runs, and `index.rs` finds
//! persons by address. `names.rs` goes the other way, for tables.

mod index;
pub(crate) mod names;
mod references;
mod resolve;

pub(crate) use index::MailIndex;
