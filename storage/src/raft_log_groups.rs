//! Group commit for raft-log, whose worker syncs each request separately: while one group is synced, the next
//! accumulates.
//!
//! An appender must not block on disk, and should wake only one thread. So records are queued, and the current thread
//! submits a group to raft-log's worker: either the caller, or the worker after syncing the previous group. A helper
//! thread submits it when that could block: while the log is being read, or when a new file is needed.

use std::mem::take;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, ThreadId};

use raft_log::api::raft_log_writer::RaftLogWriter as _;

use crate::error::StorageError;
use crate::file_raft_log::{Log, failed};
use crate::mem_log_content::check_follows;
use crate::panic_safety::{call, lock};
use crate::raft_log::{Flushed, LogPosition, LogRecord};
use crate::raft_log_codec::{GroupMark, Payload, Position};

/// An upper bound on a record's size in a file, excluding its payload.
/// Units: bytes.
const RECORD_BYTES: usize = 256;

pub(crate) struct Groups {
    pub directory: PathBuf,
    chunk_bytes: usize,
    /// `None` once it is closed. Locked before `queue`.
    log: Mutex<Option<Log>>,
    queue: Mutex<GroupQueue>,
    wake_helper: Condvar,
    closed: AtomicBool,
}

#[derive(Default)]
struct GroupQueue {
    /// Records not yet submitted to raft-log.
    queued: Queued,
    /// The callbacks waiting for the next group.
    flushed: Vec<Flushed>,
    /// The end of the log, with what is queued.
    last: Option<LogPosition>,
    turn: Turn,
    /// The offset at which the next group begins.
    offset: u64,
    /// At least this much is left of the open file, after what is queued. Units: bytes.
    remaining_bytes: usize,
    /// Whether something was written without a waiting callback.
    unwaited: bool,
    /// The thread that is in a callback.
    calling_back: Option<ThreadId>,
    stop: bool,
}

#[derive(Default)]
struct Queued {
    records: Vec<LogRecord>,
    committed: Option<LogPosition>,
}

#[derive(Clone, Copy, PartialEq, Default)]
enum Turn {
    #[default]
    Idle,
    Helper,
    Syncing,
}

impl Groups {
    /// `end`: the offset at which `log` ends.
    pub fn new(directory: PathBuf, log: Log, end: u64, chunk_bytes: usize) -> Arc<Self> {
        let queue = Mutex::new(GroupQueue { last: last_of(&log), offset: end, ..GroupQueue::default() });
        let (log, closed) = (Mutex::new(Some(log)), AtomicBool::new(false));
        Arc::new(Self { directory, chunk_bytes, log, queue, wake_helper: Condvar::new(), closed })
    }

    fn queue(&self) -> MutexGuard<'_, GroupQueue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn check_open(&self) -> Result<(), StorageError> {
        if self.closed.load(Ordering::Acquire) { Err(StorageError::Closed) } else { Ok(()) }
    }

    /// Returns `result` unchanged, and closes the log where it is a failure.
    pub fn close_on_failure<T>(&self, result: Result<T, StorageError>) -> Result<T, StorageError> {
        if result.as_ref().is_err_and(StorageError::closes) {
            self.closed.store(true, Ordering::Release);
        }
        result
    }

    /// Queues records, and has `flushed` called when they and all earlier changes are on disk.
    pub fn append(self: &Arc<Self>, records: Vec<LogRecord>, flushed: Flushed) -> Result<(), StorageError> {
        self.check_open()?;
        let mut queue = self.queue();
        check_follows(queue.last, &records)?;
        queue.last = records.last().map(|record| record.position).or(queue.last);
        // A vote, truncation or purge may have come before, and a mark follows.
        queue.remaining_bytes = queue.remaining_bytes.saturating_sub(bytes_of(&records) + 2 * RECORD_BYTES);
        queue.queued.records.extend(records);
        queue.flushed.push(flushed);
        self.begin_next(queue);
        Ok(())
    }

    pub fn save_committed(&self, committed: LogPosition) -> Result<(), StorageError> {
        self.check_open()?;
        let mut queue = self.queue();
        if Some(committed) <= queue.last {
            queue.queued.committed = queue.queued.committed.max(Some(committed));
            queue.remaining_bytes = queue.remaining_bytes.saturating_sub(RECORD_BYTES);
            queue.unwaited = true;
        }
        Ok(())
    }

    /// Runs `work` on the log with everything that was queued. It may wait for the disk.
    pub fn with_log<T>(
        &self,
        work: impl FnOnce(&mut Log) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        self.check_open()?;
        let mut log = lock(&self.log)?;
        let log = log.as_mut().ok_or(StorageError::Closed)?;
        let queued = take(&mut self.queue().queued);
        self.give(log, queued)?;
        let last = last_of(log);
        let result = work(log);
        if last_of(log) != last {
            self.queue().last = last_of(log);
        }
        self.close_on_failure(result)
    }

    /// Submits the queued records to raft-log. Their appends have already returned success, so any error closes the
    /// log.
    fn give(&self, log: &mut Log, Queued { records, committed }: Queued) -> Result<(), StorageError> {
        let give = || {
            if !records.is_empty() {
                log.append(
                    records.into_iter().map(|record| (Position(record.position), Payload(record.payload))),
                )?;
            }
            let newer = committed.map(Position).filter(|at| Some(at) > log.log_state().committed());
            newer.map_or(Ok(()), |at| log.commit(at).map(drop))
        };
        give().map_err(|error| {
            self.closed.store(true, Ordering::Release);
            failed("append", &self.directory, error)
        })
    }

    /// Begins the next group if somebody waits for it and none is being synced. Never waits.
    fn begin_next(self: &Arc<Self>, mut queue: MutexGuard<'_, GroupQueue>) {
        if queue.turn != Turn::Idle {
            return;
        }
        if !queue.flushed.is_empty() {
            if queue.remaining_bytes > 0
                && let Ok(mut log) = self.log.try_lock()
            {
                return self.begin(log.as_mut(), queue);
            }
            queue.turn = Turn::Helper;
        }
        if queue.turn == Turn::Helper || queue.stop {
            drop(queue);
            self.wake_helper.notify_one();
        }
    }

    fn begin(self: &Arc<Self>, log: Option<&mut Log>, mut queue: MutexGuard<'_, GroupQueue>) {
        (queue.turn, queue.unwaited) = (Turn::Syncing, false);
        let (queued, mark) = (take(&mut queue.queued), GroupMark(queue.offset));
        let flushed = take(&mut queue.flushed);
        drop(queue);
        let mut group =
            Group { groups: Arc::clone(self), flushed, end: 0, result: Err(StorageError::Closed) };
        let (Some(log), Ok(())) = (log, self.check_open()) else { return };
        // INVARIANT: P6: raft-log has one worker, which writes later records only after it has synced this group. So a
        // record after a mark proves that the mark's group is on disk, and damage in that group was not caused by a
        // crash.
        let marked = self.give(log, queued).and_then(|()| {
            log.save_user_data(Some(mark)).map_err(|error| failed("mark", &self.directory, error))
        });
        match marked {
            Ok(marked) => {
                group.end = marked.offset.saturating_add(marked.size);
                if log.flush(true, Some(group)).is_err() {
                    self.closed.store(true, Ordering::Release);
                }
            }
            Err(error) => group.result = Err(error),
        }
    }

    /// The helper thread. It also closes the log, which raft-log's own worker could not.
    pub fn help(self: &Arc<Self>) {
        loop {
            let rests = |queue: &mut GroupQueue| {
                queue.turn == Turn::Syncing || (queue.turn == Turn::Idle && !queue.stop)
            };
            drop(self.wake_helper.wait_while(self.queue(), rests));
            let mut log = self.log.lock().unwrap_or_else(|poisoned| {
                self.closed.store(true, Ordering::Release);
                poisoned.into_inner()
            });
            let used = log.as_ref().and_then(|log| usize::try_from(log.stat().open_chunk.size).ok());
            let mut queue = self.queue();
            // A log that is closed always ends with a mark.
            if queue.turn == Turn::Idle && !queue.unwaited {
                drop(queue);
                return drop(log.take());
            }
            let left = self.chunk_bytes.saturating_sub(used.unwrap_or(usize::MAX));
            queue.remaining_bytes = left.saturating_sub(bytes_of(&queue.queued.records) + 2 * RECORD_BYTES);
            self.begin(log.as_mut(), queue);
        }
    }

    /// Signals the helper to stop once everything is on disk. Returns false in a callback, which cannot wait for
    /// that.
    pub fn stop(&self) -> bool {
        let mut queue = self.queue();
        queue.stop = true;
        self.wake_helper.notify_one();
        queue.calling_back != Some(thread::current().id())
    }
}

fn last_of(log: &Log) -> Option<LogPosition> {
    log.log_state().last().map(|last| last.0)
}

fn bytes_of(records: &[LogRecord]) -> usize {
    records.iter().map(|record| record.payload.len() + RECORD_BYTES).sum()
}

/// A group being written. Its callers are notified when it is dropped, even by a worker that stopped on an error.
pub(crate) struct Group {
    groups: Arc<Groups>,
    flushed: Vec<Flushed>,
    /// The offset after its mark.
    end: u64,
    result: Result<(), StorageError>,
}

impl raft_log::Callback for Group {
    fn send(mut self, result: std::io::Result<()>) {
        self.result = result.map_err(|error| StorageError::io("fdatasync", &self.groups.directory, error));
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        if self.result.is_err() {
            self.groups.closed.store(true, Ordering::Release);
        }
        self.groups.queue().calling_back = Some(thread::current().id());
        for flushed in self.flushed.drain(..) {
            call(flushed, self.result.clone());
        }
        let mut queue = self.groups.queue();
        (queue.turn, queue.offset, queue.calling_back) = (Turn::Idle, self.end, None);
        self.groups.begin_next(queue);
    }
}
