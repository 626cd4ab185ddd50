//! The Raft log as a write-ahead log in files. Start at `log.rs`.
//!
//! `record.rs` is the format and `files.rs` names the files. `buffer.rs` encodes changes and indexes the entries, and
//! `writer.rs` syncs them in groups. `recover.rs` reads the files at startup, where `torn.rs` classifies damage.

mod buffer;
mod files;
mod log;
mod record;
mod recover;
mod torn;
mod writer;

pub use log::{FileRaftLog, RaftLogOptions};
