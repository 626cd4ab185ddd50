//! The recorded arguments and results of calls: how a node encrypts and stores them, copies them from the other
//! members, finds them, and deletes them when they expire.
//!
//! Recordings are outside the replicated state and the log, and no call waits for one. They are blobs beside the audit
//! segments, so they share their encryption at rest and key rotation. This crate decides neither what is recorded nor
//! who may read it, and it never decrypts a recording.
//!
//! Start at `recorder.rs`. `store.rs` owns the files, `name.rs` explains how they are merged without coordination, and
//! `replicate.rs` copies them.

mod catalog;
mod expiry;
mod export;
mod file;
mod gaps;
mod name;
mod ports;
mod queue;
mod recorder;
mod replicate;
mod store;

pub use catalog::StoreUsage;
pub use export::import;
pub use gaps::Gap;
pub use ports::{Host, Peers};
pub use queue::QUEUE_BYTES_MAX;
pub use recorder::{Options, Recorder};
