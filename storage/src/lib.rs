//! A node's storage: rows (sled), the Raft log and vote, the node's journal, closed segments of the audit
//! trail, and the data directory that holds them. For simulations there are versions of all four stores in memory,
//! which keep only what was synced.
//!
//! Everything can be encrypted at rest: see `encryption/`. Segments and blobs are compressed first: see `compression/`.
//!
//! This crate makes no decisions and contains none of Raft's rules. Start at the interfaces: `engine.rs`,
//! `raft_log.rs`, `journal.rs`, `segments.rs`. Every store except segments closes itself at its first failure. Each
//! later call returns `StorageError::Closed`, and the node must stop.

pub mod archive;
pub mod atomic_file;
pub mod blob;
pub mod chunked_blob;
pub mod directory;
pub mod encryption;
pub mod engine;
pub mod error;
pub mod files;
pub mod journal;
pub mod memory;
pub mod object;
pub mod raft_log;
pub mod segments;
pub mod stores;

mod compression;
mod file_journal;
mod file_segments;
mod journal_files;
mod journal_format;
mod journal_writer;
mod log_content;
mod mem_engine;
mod mem_journal;
mod mem_log;
mod mem_segments;
mod open_file;
mod panic_safety;
mod part_writer;
mod pending_writes;
mod preallocate;
mod segment_check;
mod segment_entry;
mod segment_format;
mod segment_payloads;
mod segment_read;
mod segment_write;
mod sled_engine;
mod sled_fragmentation;
mod sled_generations;
mod sled_rows;
mod sled_store;
mod temporary_thread;
mod torn_write;
mod wal;

pub use compression::CompressedSegments;
pub use directory::DataDirectory;
pub use encryption::{
    CiphertextHeader, EncryptedEngine, EncryptedJournal, EncryptedLog, EncryptedSegments, EncryptionKeys,
    Encryptor, Key32, RowGuard, SEALED_BYTES, STORED_ROW_BYTES_MAX,
};
pub use engine::{Engine, KeysInUse, Reencrypted, Row, Rows};
pub use error::StorageError;
pub use file_journal::{FileJournal, JournalOptions};
pub use file_segments::FileSegments;
pub use files::{disk_space, free_bytes, inodes};
pub use journal::{Journal, JournalPosition};
pub use mem_engine::MemEngine;
pub use mem_journal::MemJournal;
pub use mem_log::MemRaftLog;
pub use mem_segments::MemSegments;
pub use memory::{Fault, MemCopy, MemDisk, MemOptions};
pub use open_file::OpenFile;
pub use part_writer::PartWriter;
pub use pending_writes::{PendingWrite, PendingWrites, StoreKind};
pub use raft_log::{Flushed, LogDamage, LogPosition, LogRecord, LogState, RaftLog, SavedVote};
pub use segment_check::SegmentCheck;
pub use segment_entry::{CostFileName, FileKind, RetiredFile, SegmentEntry, StoredFile, stored_files};
pub use segment_format::SegmentName;
pub use segment_payloads::PayloadReader;
pub use segment_read::{read_segment, segment_exists, segment_range};
pub use segment_write::{SegmentDraft, SegmentPlan, SegmentWriter};
pub use segments::{CompressedFrame, SegmentCopy, Segments};
pub use sled_engine::SledEngine;
pub use wal::{FileRaftLog, RaftLogOptions};
