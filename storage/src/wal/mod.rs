//! The Raft log as a write-ahead log in files. Start at `log.rs`.
//!
//! `record.rs` is the format and `files.rs` names the files. `buffer.rs` encodes changes and indexes the entries, and
//! `writer.rs` syncs them in groups. `recover.rs` reads the files at startup, where `torn.rs` classifies damage.
//! `guard.rs` keeps what must survive a truncation of the files, and `anchor.rs` what must survive their rollback.

mod anchor;
mod buffer;
mod files;
mod guard;
mod log;
mod record;
mod recover;
mod torn;
mod writer;

pub(crate) use log::FORMAT;
pub use log::{FileRaftLog, RaftLogOptions};
pub(crate) use recover::check;
