//! Reading the audit trail: events, the stories that join them, and the files of proofs.

mod event;
mod proof;
mod story;

pub use event::{AuditError, Event, digest, find, find_call};
pub use proof::{bundle, hashes, pinned};
pub use story::Story;
