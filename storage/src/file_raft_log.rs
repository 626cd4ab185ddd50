//! [`RaftLog`] over the crate raft-log. `raft_log_groups.rs` implements its group commit.

use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::sync_channel;
use std::thread::JoinHandle;
use std::time::Duration;

use only1mcp_domain::limits::{LOG_CHUNK_BYTES, LOG_RECORD_BYTES_MAX};
use raft_log::api::raft_log_writer::RaftLogWriter as _;

use crate::encryption::SEALED_BYTES;
use crate::error::StorageError;
use crate::files::CheckedFile;
use crate::raft_log::{Flushed, LogPosition, LogRecord, LogState, RaftLog, SavedVote};
use crate::raft_log_codec::{LogTypes, Position, Vote};
use crate::raft_log_groups::Groups;
use crate::raft_log_scan::{payload_of, scan_and_cut, scrub_file};

pub(crate) type Log = raft_log::RaftLog<LogTypes>;

/// The file that marks a log as begun, written when the first log file is durable. With it, an empty directory is
/// damage and not a new node.
const FORMAT: CheckedFile = CheckedFile { kind: "raft-log", version: 1 };
const READ_BUFFER_BYTES: usize = 1 << 20;

/// Sizes of the log's files and caches.
#[derive(Clone, Copy, Debug)]
pub struct RaftLogOptions {
    pub chunk_bytes: usize,
    pub cache_bytes_max: usize,
}

impl Default for RaftLogOptions {
    fn default() -> Self {
        // The newest file is held in memory in any case, and consensus caches recent entries itself.
        Self { chunk_bytes: LOG_CHUNK_BYTES, cache_bytes_max: 0 }
    }
}

/// A Raft log in a directory of files.
pub struct FileRaftLog {
    groups: Arc<Groups>,
    helper: Option<JoinHandle<()>>,
    cut: Option<String>,
}

impl FileRaftLog {
    /// Opens the log in `directory`, or creates one. An unfinished write at its end is cut off and reported by
    /// [`RaftLog::truncated_at_open`].
    /// Errors: `Corrupt` on any other damage. This node's vote is lost then.
    pub fn open(directory: impl AsRef<Path>, options: RaftLogOptions) -> Result<Self, StorageError> {
        let format = directory.as_ref().join("format");
        let directory = directory.as_ref().join("wal");
        std::fs::create_dir_all(&directory)
            .map_err(|e| StorageError::io("create directory", &directory, e))?;
        let begun = FORMAT.read(&format)?.is_some();
        let scanned = scan_and_cut(&directory, begun)?;
        if begun && scanned.records == 0 {
            return Err(StorageError::corrupt(&directory, "the log's files are missing"));
        }
        if !begun && (scanned.files > 1 || scanned.records > 1) {
            return Err(StorageError::corrupt(&format, "missing, although the directory holds a log"));
        }
        let log = open_log(&directory, options)?;
        let groups = Groups::new(directory, log, scanned.end, options.chunk_bytes);
        let helper = std::thread::Builder::new()
            .name("raft-log-helper".to_owned())
            .spawn({
                let groups = Arc::clone(&groups);
                move || groups.help()
            })
            .map_err(|e| StorageError::io("start thread for", &groups.directory, e))?;
        let opened = Self { groups, helper: Some(helper), cut: if begun { scanned.cut } else { None } };
        if !scanned.marked {
            opened.write_durably(|_| Ok(()))?;
        }
        if !begun {
            FORMAT.write(&format, b"")?;
        }
        Ok(opened)
    }

    fn write_durably(
        &self,
        change: impl FnOnce(&mut Log) -> Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        let (done, wait) = sync_channel(1);
        self.groups.with_log(change)?;
        self.groups.append(Vec::new(), Box::new(move |result| drop(done.send(result))))?;
        wait.recv().map_err(|_| StorageError::Closed)?
    }
}

fn open_log(directory: &Path, options: RaftLogOptions) -> Result<Log, StorageError> {
    let Some(dir) = directory.to_str() else {
        let source = std::io::Error::new(std::io::ErrorKind::InvalidInput, "the path is not UTF-8");
        return Err(StorageError::io("open", directory, source));
    };
    let mut config = raft_log::Config::new(dir);
    config.wal.truncate_incomplete_record = Some(false);
    // The worker would otherwise wait 1 ms to batch before each sync.
    config.wal.flush_batch_wait = Some(Duration::ZERO);
    // The worker hands groups to itself, and must not wait for itself. It has one group at a time.
    config.wal.flush_queue_max_bytes = Some(usize::MAX / 2);
    config.wal.read_buffer_size = Some(READ_BUFFER_BYTES);
    config.wal.chunk_max_size = Some(options.chunk_bytes);
    config.log_cache_capacity = Some(options.cache_bytes_max);
    Log::open(Arc::new(config)).map_err(|e| failed("open", directory, e))
}

/// Converts an error of raft-log, which reports damage as `InvalidData` or `UnexpectedEof`.
pub(crate) fn failed(operation: &'static str, directory: &Path, e: std::io::Error) -> StorageError {
    match e.kind() {
        std::io::ErrorKind::InvalidData | std::io::ErrorKind::UnexpectedEof => {
            StorageError::corrupt(directory, format!("{operation}: {e}"))
        }
        std::io::ErrorKind::InvalidInput => StorageError::Refused { operation, detail: e.to_string() },
        _ => StorageError::io(operation, directory, e),
    }
}

impl RaftLog for FileRaftLog {
    fn state(&self) -> Result<LogState, StorageError> {
        let state = self.groups.with_log(|log| Ok(log.log_state().clone()))?;
        Ok(LogState {
            vote: state.vote().map(|v| v.0),
            last: state.last().map(|p| p.0),
            purged: state.purged().map(|p| p.0),
            committed: state.committed().map(|p| p.0),
        })
    }

    fn save_vote(&self, vote: SavedVote) -> Result<(), StorageError> {
        let directory = &self.groups.directory;
        self.write_durably(|log| {
            log.save_vote(Vote(vote)).map(drop).map_err(|e| failed("save vote", directory, e))
        })
    }

    fn append(&self, records: Vec<LogRecord>, flushed: Flushed) -> Result<(), StorageError> {
        if records.iter().any(|r| r.payload.len() > LOG_RECORD_BYTES_MAX + SEALED_BYTES) {
            return Err(StorageError::TooLarge { what: "log record", max: LOG_RECORD_BYTES_MAX });
        }
        self.groups.append(records, flushed)
    }

    fn save_committed(&self, committed: LogPosition) -> Result<(), StorageError> {
        self.groups.save_committed(committed)
    }

    fn read(&self, from: u64, to: u64) -> Result<Vec<LogRecord>, StorageError> {
        let directory = &self.groups.directory;
        self.groups.with_log(|log| {
            let mut out: Vec<LogRecord> = Vec::new();
            if from >= to {
                return Ok(out);
            }
            for entry in log.read(from, to) {
                let (position, payload) = entry.map_err(|e| failed("read", directory, e))?;
                if out.last().is_some_and(|l| l.position.index.saturating_add(1) != position.0.index) {
                    let detail = format!("the entry before {} is missing", position.0.index);
                    return Err(StorageError::corrupt(directory, detail));
                }
                out.push(LogRecord { position: position.0, payload: payload.0 });
            }
            Ok(out)
        })
    }

    fn truncate_after(&self, last: Option<LogPosition>) -> Result<(), StorageError> {
        let directory = &self.groups.directory;
        self.write_durably(|log| {
            let state = log.log_state();
            let purged = state.purged().map(|p| p.0);
            if last >= state.last().map(|p| p.0) {
                return Ok(());
            }
            let keep = last.max(purged);
            let next = keep.map_or(0, |k| k.index.saturating_add(1));
            if let Some(keep) = keep.filter(|k| Some(*k) != purged) {
                check_stored(log, keep)?;
            }
            log.truncate(next).map(drop).map_err(|e| failed("truncate", directory, e))
        })
    }

    fn purge(&self, upto: LogPosition) -> Result<(), StorageError> {
        let directory = &self.groups.directory;
        let change = |log: &mut Log| {
            let last = log.log_state().last().map(|p| p.0);
            if log.log_state().purged().is_some_and(|p| p.0.index >= upto.index) {
                return Ok(());
            }
            if last.is_some_and(|l| l.index >= upto.index || l >= upto) {
                check_stored(log, upto)?;
            }
            log.purge(Position(upto)).map(drop).map_err(|e| failed("purge", directory, e))
        };
        self.groups.with_log(change)?;
        // Files are removed by the flush that makes the purge durable. Nobody waits for it.
        self.groups.append(Vec::new(), Box::new(|_| ()))
    }

    fn scrub(&self, after: Option<u64>) -> Result<Option<(u64, u64)>, StorageError> {
        self.groups.close_on_failure(scrub_file(&self.groups.directory, after, |_| ()))
    }

    fn payloads(&self, after: Option<u64>, each: &mut dyn FnMut(&[u8])) -> Result<Option<u64>, StorageError> {
        let found = scrub_file(&self.groups.directory, after, |record| {
            if let Some(payload) = payload_of(record) {
                each(payload);
            }
        })?;
        Ok(found.map(|(start, _)| start))
    }

    fn truncated_at_open(&self) -> Option<String> {
        self.cut.clone()
    }
}

fn check_stored(log: &Log, position: LogPosition) -> Result<(), StorageError> {
    let end = position.index.saturating_add(1);
    let found = log.read(position.index, end).next().transpose();
    let found = found.map_err(|e| failed("read", Path::new("the log"), e))?.map(|(p, _)| p.0);
    if found == Some(position) {
        return Ok(());
    }
    Err(StorageError::Refused {
        operation: "find",
        detail: format!("{position:?} was expected, {found:?} is stored"),
    })
}

impl Drop for FileRaftLog {
    fn drop(&mut self) {
        if self.groups.stop()
            && let Some(helper) = self.helper.take()
        {
            drop(helper.join());
        }
    }
}
