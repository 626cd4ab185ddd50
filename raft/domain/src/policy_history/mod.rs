//! The policy history, with which decisions are evaluated as of a past time. `strip.rs` selects the fields to keep,
//! `versions.rs` stores them, and `rewind.rs` restores them.

mod rewind;
mod strip;
mod versions;

pub use strip::PolicyRecord;
