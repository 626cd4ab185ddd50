//! The log's writer thread. It does group commit: while one group is synced, the next accumulates.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, MutexGuard, PoisonError};

use super::buffer::{Buffer, Write};
use super::files::{path_of, remove};
use super::guard::Guard;
use super::record::END;
use crate::error::StorageError;
use crate::files::sync_directory;
use crate::panic_safety::{PoisoningMutex, call, lock};
use crate::pending_writes::StoreKind;
use crate::preallocate::{AHEAD_BYTES, LARGE_GROUP_BYTES, write_zeros};
use crate::raft_log::{Flushed, LogState};
use crate::segments::len64;

/// The state that callers and the writer thread share.
pub(super) struct Shared {
    pub directory: PathBuf,
    pub guard: Guard,
    /// Never held during I/O.
    queue: PoisoningMutex<Queue>,
    wake: Condvar,
}

#[derive(Default)]
pub(super) struct Queue {
    pub buffer: Buffer,
    /// The offset up to which the log is on disk.
    pub synced: u64,
    /// The callbacks that wait for the next group.
    flushed: Vec<Flushed>,
    /// The state in the latest group's checkpoint.
    stored: LogState,
    is_writer_waiting: bool,
    is_stopping: bool,
    is_closed: bool,
}

struct Group {
    writes: Vec<Write>,
    end: u64,
    flushed: Vec<Flushed>,
    /// The files that are not needed once the group is on disk.
    purged: Vec<u64>,
}

impl Shared {
    pub fn new(directory: PathBuf, buffer: Buffer, guard: Guard) -> Arc<Self> {
        let queue = Queue { synced: buffer.end, stored: buffer.content.state, buffer, ..Queue::default() };
        Arc::new(Self { directory, guard, queue: PoisoningMutex::new(queue), wake: Condvar::new() })
    }

    /// Errors: `Closed`.
    pub fn queue(&self) -> Result<MutexGuard<'_, Queue>, StorageError> {
        Some(lock(&self.queue)?).filter(|queue| !queue.is_closed).ok_or(StorageError::Closed)
    }

    fn queue_even_if_closed(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Has `flushed` called when all changes so far are on disk.
    pub fn flush(&self, mut queue: MutexGuard<'_, Queue>, flushed: Flushed) {
        queue.flushed.push(flushed);
        let is_waiting = std::mem::take(&mut queue.is_writer_waiting);
        drop(queue);
        if is_waiting {
            self.wake.notify_one();
        }
    }

    /// Returns `result` unchanged, and closes the log if it is a failure.
    pub fn close_on_failure<T>(&self, result: Result<T, StorageError>) -> Result<T, StorageError> {
        if result.as_ref().is_err_and(StorageError::closes) {
            self.queue_even_if_closed().is_closed = true;
        }
        result
    }

    /// Signals the writer to stop once everything is on disk.
    pub fn stop(&self) {
        self.queue_even_if_closed().is_stopping = true;
        self.wake.notify_one();
    }

    /// Waits for the next group; `None` when the writer has to stop and everything is stored.
    fn next_group(&self) -> Option<Group> {
        let mut queue = self.queue_even_if_closed();
        while queue.flushed.is_empty() && !queue.is_stopping {
            queue.is_writer_waiting = true;
            queue = self.wake.wait(queue).unwrap_or_else(PoisonError::into_inner);
        }
        let Queue { buffer, synced, flushed, stored, .. } = &mut *queue;
        if flushed.is_empty() && *stored == buffer.content.state {
            return None;
        }
        *stored = buffer.content.state;
        let (writes, flushed) = (buffer.end_group(*synced), std::mem::take(flushed));
        Some(Group { writes, end: buffer.end, flushed, purged: buffer.purged_files().collect() })
    }
}

pub(super) struct Writer {
    shared: Arc<Shared>,
    /// `None` in a new log.
    active: Option<ActiveFile>,
    directory_lock: File,
}

impl Writer {
    pub fn new(shared: Arc<Shared>, directory_lock: File) -> Result<Self, StorageError> {
        let newest = shared.queue()?.buffer.files.back().copied();
        let active = newest.map(|file| ActiveFile::open(&shared.directory, file.start, false)).transpose()?;
        Ok(Self { shared, active, directory_lock })
    }

    pub fn run(mut self) {
        while let Some(Group { writes, end, flushed, purged }) = self.shared.next_group() {
            let _pending = StoreKind::Log.begin_write();
            let result = self.write(writes, end);
            let result = self.shared.close_on_failure(result);
            for flushed in flushed {
                call(flushed, result.clone());
            }
            if result.is_ok()
                && let Err(error) = self.shared.close_on_failure(self.remove(&purged))
            {
                tracing::error!(%error, "cannot remove a purged file of the Raft log");
            }
        }
        if let Some(active) = self.active.as_ref().filter(|_| self.shared.queue().is_ok()) {
            // Older versions would report the preallocated space as a torn write. If this fails, the next start trims it.
            let _ = active.trim(&self.shared.guard);
        }
        // A child process that is being started may share the descriptor, and with it the lock.
        let _ = self.directory_lock.unlock();
    }

    // INVARIANT: P6: later records are written only after this group is synced. So a record after a mark proves that the
    // mark's group is on disk, and damage in that group was not caused by a crash.
    fn write(&mut self, writes: Vec<Write>, end: u64) -> Result<(), StorageError> {
        drop(self.shared.queue()?);
        for Write { file, bytes } in writes {
            if let Some(full) = self.active.take_if(|active| active.start != file) {
                full.trim(&self.shared.guard)?;
            }
            let is_new = self.active.is_none();
            let active = match &mut self.active {
                Some(active) => active,
                none => none.insert(ActiveFile::open(&self.shared.directory, file, true)?),
            };
            active.append(bytes).map_err(|e| StorageError::io("write", &active.path, e))?;
            active.file.sync_data().map_err(|e| StorageError::io("fdatasync", &active.path, e))?;
            if is_new {
                sync_directory(&self.shared.directory)?;
            }
        }
        self.shared.guard.update(|content| (content.end, content.is_open) = (end, true))?;
        if let Some(anchor) = &self.shared.guard.anchor {
            anchor.advance(end)?;
        }
        self.shared.queue()?.synced = end;
        Ok(())
    }

    /// Removes the oldest files one by one, so that a crash leaves no gap.
    fn remove(&self, purged: &[u64]) -> Result<(), StorageError> {
        for start in purged {
            remove(&path_of(&self.shared.directory, *start))?;
            sync_directory(&self.shared.directory)?;
            self.shared.queue()?.buffer.files.pop_front();
        }
        Ok(())
    }
}

/// The file that is being written.
struct ActiveFile {
    file: File,
    path: PathBuf,
    start: u64,
    /// The length of its records. Units: bytes.
    used: u64,
    /// Its length with the preallocated space. Units: bytes.
    allocated: u64,
}

impl ActiveFile {
    fn open(directory: &Path, start: u64, is_new: bool) -> Result<Self, StorageError> {
        let path = path_of(directory, start);
        let failed = |e| StorageError::io("open", &path, e);
        let file = OpenOptions::new().write(true).create_new(is_new).open(&path).map_err(failed)?;
        let used = file.metadata().map_err(failed)?.len();
        Ok(Self { file, path, start, used, allocated: used })
    }

    /// Afterwards the file ends with `records`, [`END`] and at least one zero.
    fn append(&mut self, mut records: Vec<u8>) -> io::Result<()> {
        let at = self.used;
        self.used += len64(&records);
        if self.used >= self.allocated && records.len() >= LARGE_GROUP_BYTES {
            records.extend([END, 0]);
            self.allocated = self.used + 2;
            return self.file.write_all_at(&records, at);
        }
        records.push(END);
        self.file.write_all_at(&records, at)?;
        if self.used + 1 >= self.allocated {
            self.allocated = self.used + AHEAD_BYTES;
            write_zeros(&self.file, self.used + 1, self.allocated)?;
        }
        Ok(())
    }

    /// Frees the preallocated space, durably.
    fn trim(&self, guard: &Guard) -> Result<(), StorageError> {
        guard.update(|content| content.is_open = false)?;
        let trimmed = self.file.set_len(self.used).and_then(|()| self.file.sync_all());
        trimmed.map_err(|e| StorageError::io("truncate", &self.path, e))
    }
}
