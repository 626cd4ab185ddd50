//! The closing report of an access review, computed from audit events, and the wording that `ctl` and the console share.
//!
//! This crate does no I/O and reads no clock. Start at `tally.rs`.

mod finding;
mod render;
mod tally;
mod text;

pub use finding::is_conclusive;
pub use render::{csv, document};
pub use tally::{Report, Tally};
pub use text::{last_use, outcome_label, remedy, unused_permissions};
