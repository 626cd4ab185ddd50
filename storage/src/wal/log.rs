//! [`RaftLog`] in files. Only an index of the entries is in memory.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::mpsc::sync_channel;
use std::sync::{Arc, MutexGuard};
use std::thread::{self, JoinHandle};

use only1mcp_domain::limits::{LOG_CHUNK_BYTES, LOG_RECORD_BYTES_MAX};

use super::anchor::Anchor;
use super::buffer::Location;
use super::files::{self, path_of};
use super::guard::{Guard, Guarded};
use super::record::Record;
use super::recover::{Recovered, recover};
use super::writer::{Queue, Shared, Writer};
use crate::encryption::SEALED_BYTES;
use crate::error::StorageError;
use crate::files::{CheckedFile, lock_directory};
use crate::log_content::Change;
use crate::raft_log::{Flushed, LogDamage, LogPosition, LogRecord, LogState, RaftLog, SavedVote};

/// The file that marks a log as begun, written when the first log file is durable. With it, an empty directory is
/// damage and not a new node.
pub(crate) const FORMAT: CheckedFile = CheckedFile { kind: "raft-log", version: 1 };

/// The size of the log's files.
#[derive(Clone, Copy, Debug)]
pub struct RaftLogOptions {
    pub chunk_bytes: usize,
}

impl Default for RaftLogOptions {
    fn default() -> Self {
        Self { chunk_bytes: LOG_CHUNK_BYTES }
    }
}

/// A Raft log in a directory of files.
pub struct FileRaftLog {
    shared: Arc<Shared>,
    writer: Option<JoinHandle<()>>,
    cut: Option<String>,
}

impl FileRaftLog {
    /// Opens the log in `directory`, or creates one. An unfinished write at its end is cut off and reported by
    /// [`RaftLog::truncated_at_open`].
    /// Errors: `Corrupt` on any other damage. This node's vote is lost then.
    pub fn open(directory: impl AsRef<Path>, options: RaftLogOptions) -> Result<Self, StorageError> {
        Self::open_with(directory.as_ref(), None, options)
    }

    /// Like [`Self::open`], and detects an earlier copy of `directory` by the file [`Self::anchor_of`] it.
    pub fn open_anchored(directory: impl AsRef<Path>, options: RaftLogOptions) -> Result<Self, StorageError> {
        Self::open_with(directory.as_ref(), Some(Self::anchor_of(directory.as_ref())), options)
    }

    /// Returns the file beside `directory` that records how far its log reached.
    pub fn anchor_of(directory: &Path) -> PathBuf {
        directory.with_extension("end")
    }

    fn open_with(
        directory: &Path,
        anchor: Option<PathBuf>,
        options: RaftLogOptions,
    ) -> Result<Self, StorageError> {
        let format = directory.join("format");
        let directory = directory.join("wal");
        std::fs::create_dir_all(&directory)
            .map_err(|e| StorageError::io("create directory", &directory, e))?;
        let directory_lock = lock_directory(&directory, "LOCK")?;
        let begun = FORMAT.read(&format)?.is_some();
        let mut guard = Guard::open(format.with_file_name("guard"), begun)?;
        let Recovered { mut buffer, cut } = recover(&directory, begun, &guard)?;
        if begun && buffer.files.is_empty() {
            return Err(StorageError::corrupt(&directory, "the log's files are missing"));
        }
        if !begun && buffer.content.state != LogState::default() {
            return Err(StorageError::corrupt(&format, "missing, although the directory holds a log"));
        }
        guard.anchor = anchor.map(|path| Anchor::open(path, buffer.end, &guard)).transpose()?;
        buffer.file_bytes = options.chunk_bytes as u64;
        let is_marked = buffer.mark.is_some();
        let found = buffer.content.state.vote.map(|vote| (vote.term, vote.node));
        let lost_vote = guard.get().vote.filter(|copy| Some(*copy) > found);
        guard.update(|content| {
            let damage = content.damage.filter(|_| begun);
            *content = Guarded { end: buffer.end, is_open: false, vote: lost_vote.or(found), damage };
        })?;
        let shared = Shared::new(directory, buffer, guard);
        let writer = Writer::new(Arc::clone(&shared), directory_lock)?;
        let writer = thread::Builder::new()
            .name("raft-log".to_owned())
            .spawn(move || writer.run())
            .map_err(|e| StorageError::io("start thread for", &shared.directory, e))?;
        let opened = Self { shared, writer: Some(writer), cut: cut.filter(|_| begun) };
        if !is_marked {
            opened.sync(opened.shared.queue()?)?;
        }
        if let Some((term, node)) = lost_vote {
            // INVARIANT: P6
            opened.save_vote(SavedVote { term, node, committed: false })?;
        }
        if !begun {
            FORMAT.write(&format, b"")?;
        }
        Ok(opened)
    }

    fn change(&self, change: &Change<Location>) -> Result<MutexGuard<'_, Queue>, StorageError> {
        let mut queue = self.shared.queue()?;
        queue.buffer.change(change)?;
        Ok(queue)
    }

    /// Waits until all changes so far are on disk.
    fn sync(&self, queue: MutexGuard<'_, Queue>) -> Result<(), StorageError> {
        let (done, wait) = sync_channel(1);
        self.shared.flush(queue, Box::new(move |result| drop(done.send(result))));
        wait.recv().map_err(|_| StorageError::Closed)?
    }

    /// Returns the entries in `from..to`, each with the start of its file, once they are written.
    fn locate(&self, from: u64, to: u64) -> Result<Vec<(u64, Location)>, StorageError> {
        let queue = self.shared.queue()?;
        let entries = queue.buffer.content.records.range(from..to.max(from));
        let found: Vec<_> =
            entries.map(|(_, entry)| (queue.buffer.file_of(entry.bytes.start), entry.clone())).collect();
        if found.last().is_some_and(|(_, last)| last.bytes.end > queue.synced) {
            self.sync(queue)?;
        }
        Ok(found)
    }

    fn read_located(&self, located: &[(u64, Location)]) -> Result<Vec<LogRecord>, StorageError> {
        let mut records = Vec::with_capacity(located.len());
        for entries in located.chunk_by(|a, b| a.0 == b.0) {
            let Some((start, _)) = entries.first() else { continue };
            let path = path_of(&self.shared.directory, *start);
            let failed = |e| StorageError::io("read", &path, e);
            let file = File::open(&path).map_err(failed)?;
            for (_, Location { position, bytes }) in entries {
                let mut stored = vec![0; usize::try_from(bytes.end - bytes.start).unwrap_or(0)];
                file.read_exact_at(&mut stored, bytes.start - start).map_err(failed)?;
                match Record::decode(&stored.into(), 0) {
                    Ok((Record::Change(Change::Append(record)), _)) if record.position == *position => {
                        records.push(record);
                    }
                    _ => {
                        return Err(StorageError::corrupt(
                            &path,
                            format!("entry {} is damaged", position.index),
                        ));
                    }
                }
            }
        }
        Ok(records)
    }

    /// Whether the writer may have removed the file that begins at `start`.
    fn is_purged(&self, start: u64) -> Result<bool, StorageError> {
        let buffer = &self.shared.queue()?.buffer;
        Ok(buffer.file_of(start) > start || buffer.purged_files().any(|purged| purged == start))
    }

    /// Checks the synced records of the first file that begins after `after`. Returns its start and their length.
    fn scan(
        &self,
        after: Option<u64>,
        mut each: impl FnMut(Record),
    ) -> Result<Option<(u64, u64)>, StorageError> {
        let (start, length) = {
            let queue = self.shared.queue()?;
            let starts = queue.buffer.files.iter().map(|file| file.start);
            let mut starts = starts.filter(|start| Some(*start) > after && *start < queue.synced);
            let Some(start) = starts.next() else { return Ok(None) };
            (start, starts.next().unwrap_or(queue.synced) - start)
        };
        let path = path_of(&self.shared.directory, start);
        let mut bytes = match files::read(&path) {
            Ok(bytes) => bytes,
            Err(error) if path.try_exists().unwrap_or(true) => return Err(error),
            Err(_) if self.is_purged(start)? => return Ok(Some((start, 0))),
            Err(_) => return Err(StorageError::corrupt(&path, "the file is missing")),
        };
        bytes.truncate(usize::try_from(length).unwrap_or(usize::MAX));
        let mut sound = 0;
        for (record, end) in Record::decode_all(&bytes, 0) {
            each(record);
            sound = end as u64;
        }
        if sound < length {
            return Err(StorageError::corrupt(&path, format!("damaged at byte {sound}")));
        }
        Ok(Some((start, length)))
    }
}

impl RaftLog for FileRaftLog {
    fn state(&self) -> Result<LogState, StorageError> {
        Ok(self.shared.queue()?.buffer.content.state)
    }

    fn save_vote(&self, vote: SavedVote) -> Result<(), StorageError> {
        // Both copies are synced concurrently, because an election waits for them.
        let (done, wait) = sync_channel(1);
        self.shared.flush(self.change(&Change::Vote(vote))?, Box::new(move |result| drop(done.send(result))));
        let copied = self.shared.guard.update(|content| content.vote = Some((vote.term, vote.node)));
        self.shared.close_on_failure(copied)?;
        wait.recv().map_err(|_| StorageError::Closed)?
    }

    fn append(&self, records: Vec<LogRecord>, flushed: Flushed) -> Result<(), StorageError> {
        if records.iter().any(|r| r.payload.len() > LOG_RECORD_BYTES_MAX + SEALED_BYTES) {
            return Err(StorageError::TooLarge { what: "log record", max: LOG_RECORD_BYTES_MAX });
        }
        let mut queue = self.shared.queue()?;
        queue.buffer.append(records)?;
        self.shared.flush(queue, flushed);
        Ok(())
    }

    fn save_committed(&self, committed: LogPosition) -> Result<(), StorageError> {
        self.change(&Change::Committed(committed)).map(drop)
    }

    fn read(&self, from: u64, to: u64) -> Result<Vec<LogRecord>, StorageError> {
        loop {
            let located = self.locate(from, to)?;
            let Some((oldest, _)) = located.first() else { return Ok(Vec::new()) };
            match self.read_located(&located) {
                // The next attempt begins after the entries that were purged meanwhile.
                Err(_) if self.is_purged(*oldest)? => {}
                result => return self.shared.close_on_failure(result),
            }
        }
    }

    fn truncate_after(&self, last: Option<LogPosition>) -> Result<(), StorageError> {
        self.sync(self.change(&Change::TruncateAfter(last))?)
    }

    fn purge(&self, upto: LogPosition) -> Result<(), StorageError> {
        // Files are removed after the sync that makes the purge durable. Nobody waits for it.
        self.shared.flush(self.change(&Change::Purge(upto))?, Box::new(|_| ()));
        Ok(())
    }

    fn scrub(&self, after: Option<u64>) -> Result<Option<(u64, u64)>, StorageError> {
        self.shared.close_on_failure(self.scan(after, drop))
    }

    fn payloads(&self, after: Option<u64>, each: &mut dyn FnMut(&[u8])) -> Result<Option<u64>, StorageError> {
        let found = self.scan(after, |record| {
            if let Record::Change(Change::Append(entry)) = record {
                each(&entry.payload);
            }
        })?;
        Ok(found.map(|(start, _)| start))
    }

    fn damage(&self) -> Option<LogDamage> {
        self.shared.guard.get().damage
    }

    fn set_damage(&self, damage: Option<LogDamage>) -> Result<(), StorageError> {
        self.sync(self.shared.queue()?)?;
        self.shared.close_on_failure(self.shared.guard.update(|content| content.damage = damage))
    }

    fn truncated_at_open(&self) -> Option<String> {
        self.cut.clone()
    }
}

impl Drop for FileRaftLog {
    fn drop(&mut self) {
        self.shared.stop();
        // The last handle may be dropped in a callback, which runs on the writer thread itself.
        if let Some(writer) =
            self.writer.take().filter(|writer| writer.thread().id() != thread::current().id())
        {
            drop(writer.join());
        }
    }
}
