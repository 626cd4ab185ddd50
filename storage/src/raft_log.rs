//! The interface of the Raft log and vote. It handles positions and bytes, and contains none of Raft's rules.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::error::{StorageError, data_keys_unavailable};

/// The position of a log entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct LogPosition {
    pub term: u64,
    /// The leader that wrote it.
    pub node: u64,
    pub index: u64,
}

/// A log entry as bytes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogRecord {
    pub position: LogPosition,
    pub payload: Bytes,
}

/// A vote as Raft saves it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SavedVote {
    pub term: u64,
    pub node: u64,
    pub committed: bool,
}

/// The vote and the bounds of a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LogState {
    pub vote: Option<SavedVote>,
    pub last: Option<LogPosition>,
    pub purged: Option<LogPosition>,
    /// The last position known to be committed. It is a hint and may lag.
    pub committed: Option<LogPosition>,
}

/// What a node knows to be wrong with its log. It is stored with the log until it is cleared.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LogDamage {
    /// Acknowledged entries may be missing at the end. The vote is intact.
    Truncated,
    /// The log may be an older copy, which lacks entries and votes.
    RolledBack,
    /// The cluster continued without some of this log's committed entries.
    Overwritten {
        /// The last index that this node knew to be committed.
        committed: u64,
        /// The first audit event that the cluster lacks, once that is known.
        first_event: Option<u64>,
    },
}

/// A callback that is called once, when the bytes are on disk or writing them failed. It is not called when the call
/// that it was passed to returned an error. It runs on the writer's thread, so it must be quick and not wait for
/// another write.
pub type Flushed = Box<dyn FnOnce(Result<(), StorageError>) + Send>;

/// The log and vote of one node. A change that does not fit is `Refused` and changes nothing: an entry that does not
/// follow the last one, or a truncation into committed or purged entries. An empty log takes any first entry.
pub trait RaftLog: Send + Sync + 'static {
    fn state(&self) -> Result<LogState, StorageError>;
    /// Saves the vote, durably on return.
    fn save_vote(&self, vote: SavedVote) -> Result<(), StorageError>;
    /// Appends records, which are readable on return. `flushed` is called, from any thread, when they are durable.
    /// This and [`RaftLog::save_committed`] never wait for a disk; every other call may.
    fn append(&self, records: Vec<LogRecord>, flushed: Flushed) -> Result<(), StorageError>;
    /// Saves how far the log is known to be committed. This is a hint and need not be durable. A position older than
    /// the last one or past the end of the log is ignored.
    fn save_committed(&self, committed: LogPosition) -> Result<(), StorageError>;
    /// Returns the stored records with `from <= index < to`, without gaps.
    fn read(&self, from: u64, to: u64) -> Result<Vec<LogRecord>, StorageError>;
    /// Removes all records after `last`; with `None`, all records. Durable on return.
    fn truncate_after(&self, last: Option<LogPosition>) -> Result<(), StorageError>;
    /// Removes all records up to and including `upto`, which may lie past the end of the log. The next entry then has
    /// to follow it. Durable with the next durable write.
    fn purge(&self, upto: LogPosition) -> Result<(), StorageError>;
    /// Reads the first file that begins after `after` (`None`: the first of all) from disk, without caches, and checks
    /// each record. Returns where the file begins and its length in bytes. `None`: there is no such file, or the log is
    /// not kept in files.
    /// Errors: `Corrupt`.
    fn scrub(&self, _after: Option<u64>) -> Result<Option<(u64, u64)>, StorageError> {
        Ok(None)
    }
    /// Calls `each` with every stored payload in the first file that begins after `after` (`None`: the first of all),
    /// purged or not. Returns where the file begins. Concurrent appends may be missing.
    fn payloads(&self, after: Option<u64>, each: &mut dyn FnMut(&[u8])) -> Result<Option<u64>, StorageError> {
        let _ = (after, each);
        Err(data_keys_unavailable("log"))
    }
    /// Like [`RaftLog::payloads`], but returns the ids of the data keys that encrypt the payloads.
    fn sealed_under(&self, after: Option<u64>) -> Result<Option<(u64, BTreeSet<u32>)>, StorageError> {
        let _ = after;
        Err(data_keys_unavailable("log"))
    }
    /// Describes what opening the log cut off as an unfinished write; `None` if nothing.
    fn truncated_at_open(&self) -> Option<String>;
    /// Returns the damage that this or an earlier opening found, or that was set.
    fn damage(&self) -> Option<LogDamage>;
    /// Replaces the damage. On return it is durable, as is every earlier change.
    fn set_damage(&self, damage: Option<LogDamage>) -> Result<(), StorageError>;
}
