//! The interface of the node's journal: its durable record of activity that is not yet applied.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::error::{StorageError, data_keys_unavailable};
use crate::raft_log::Flushed;

/// A record's position in the journal. Positions only grow.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct JournalPosition(pub u64);

/// An append-only file of checksummed records. One writer commits the records of many callers in groups.
pub trait Journal: Send + Sync + 'static {
    /// Appends a record, in the order of calls. `flushed` is called, from any thread, when the record is on disk. One
    /// `fdatasync` serves every record queued meanwhile. When this returns an error, `flushed` is not called.
    /// Errors: `TooLarge` for a record above its limit, and, with `what` "journal queue", while the disk is too slow:
    /// the caller is overloaded. Nothing has changed then.
    fn append(&self, record: Bytes, flushed: Flushed) -> Result<JournalPosition, StorageError>;

    /// Returns the position that the next record will get.
    fn next(&self) -> Result<JournalPosition, StorageError>;

    /// Returns every flushed record after `after`, oldest first. It is called once, at start. Discarded records may be
    /// among them.
    fn read_after(&self, after: JournalPosition) -> Result<Vec<(JournalPosition, Bytes)>, StorageError>;

    /// Releases the records up to `upto`. Their disk space is freed later, by whole files.
    fn discard(&self, upto: JournalPosition) -> Result<(), StorageError>;

    /// Puts later records into a new file, so that the present one can be freed although it is not full.
    fn begin_file(&self) {}

    /// Returns the ids of the data keys that encrypt the records in the journal's files.
    fn sealed_under(&self) -> Result<BTreeSet<u32>, StorageError> {
        Err(data_keys_unavailable("journal"))
    }

    /// Describes what opening the journal cut off as an unfinished write; `None` if nothing.
    fn truncated_at_open(&self) -> Option<String>;
}
