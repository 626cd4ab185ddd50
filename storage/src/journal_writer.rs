//! The journal's writer thread. It writes everything queued as one frame, syncs once and calls back.

use std::collections::VecDeque;
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar};

use bytes::Bytes;

use crate::error::StorageError;
use crate::files::sync_directory;
use crate::journal_files::{Segment, create};
use crate::journal_format::{FILE_HEADER_BYTES, encode_frame};
use crate::panic_safety::{PoisoningMutex, call, lock};
use crate::pending_writes::StoreKind;
use crate::preallocate::{AHEAD_BYTES, LARGE_GROUP_BYTES, write_zeros};
use crate::raft_log::Flushed;

/// The maximum size of a group. A larger single record is a group of its own. Units: bytes.
const GROUP_BYTES_MAX: usize = 4 << 20;

/// The state that callers and the writer thread share.
pub(crate) struct Shared {
    pub directory: PathBuf,
    pub queue: PoisoningMutex<Queue>,
    pub wake: Condvar,
    /// The journal's files, oldest first. The last one is being written.
    pub segments: PoisoningMutex<Vec<Segment>>,
    pub wants_new_file: AtomicBool,
    pub closed: AtomicBool,
}

#[derive(Default)]
pub(crate) struct Queue {
    pub records: VecDeque<(Bytes, Flushed)>,
    pub bytes: usize,
    /// The position that the next record gets.
    pub next: u64,
    /// The position up to which records may be removed.
    pub discard: Option<u64>,
    /// No file can be removed before the records up to this position, without it, are released.
    pub oldest_file_end: u64,
    pub stop: bool,
}

/// One group of records, and their callbacks.
struct Work {
    first: u64,
    records: Vec<Bytes>,
    flushed: Vec<Flushed>,
    discard: Option<u64>,
}

pub(crate) struct Writer {
    pub shared: Arc<Shared>,
    pub file: File,
    pub segment_bytes: u64,
    /// The offset up to which `file` was filled with zeros.
    pub zeroed: u64,
}

impl Writer {
    pub fn run(mut self) {
        while let Some(work) = self.shared.next_work() {
            let _pending = StoreKind::Journal.begin_write();
            let result = self.perform(&work.records, work.first, work.discard);
            if result.is_err() {
                self.shared.closed.store(true, Ordering::Release);
            }
            for flushed in work.flushed {
                call(flushed, result.clone());
            }
        }
    }

    fn perform(&mut self, records: &[Bytes], first: u64, discard: Option<u64>) -> Result<(), StorageError> {
        if self.shared.closed.load(Ordering::Acquire) {
            return Err(StorageError::Closed);
        }
        if !records.is_empty() {
            self.write(records, first)?;
        }
        discard.map_or(Ok(()), |upto| self.remove_upto(upto))
    }

    // INVARIANT: P6
    fn write(&mut self, records: &[Bytes], first: u64) -> Result<(), StorageError> {
        let too_large = StorageError::TooLarge { what: "journal group", max: GROUP_BYTES_MAX };
        let frame = encode_frame(first, records).ok_or(too_large)?;
        let active = self.active()?;
        let full = self.shared.wants_new_file.swap(false, Ordering::AcqRel)
            || (active.len + frame.len()) as u64 > self.segment_bytes;
        let active =
            if full && active.len > FILE_HEADER_BYTES { self.begin_segment(active, first)? } else { active };
        self.write_frame(&frame, active.len as u64)
            .map_err(|e| StorageError::io("write", &active.path, e))?;
        let mut segments = lock(&self.shared.segments)?;
        let active = segments.last_mut().ok_or(StorageError::Closed)?;
        active.len += frame.len();
        active.end = first.saturating_add(records.len() as u64);
        Ok(())
    }

    fn write_frame(&mut self, frame: &[u8], at: u64) -> std::io::Result<()> {
        self.file.write_all_at(frame, at)?;
        let end = at + frame.len() as u64;
        if end > self.zeroed && frame.len() < LARGE_GROUP_BYTES {
            self.zeroed = self.segment_bytes.min(end + AHEAD_BYTES);
            write_zeros(&self.file, end, self.zeroed)?;
        }
        self.file.sync_data()
    }

    fn active(&self) -> Result<Segment, StorageError> {
        lock(&self.shared.segments)?.last().cloned().ok_or(StorageError::Closed)
    }

    /// Starts a new file. Everything in the old one is already on disk.
    fn begin_segment(&mut self, old: Segment, first: u64) -> Result<Segment, StorageError> {
        // Frees reserved space that was not used. It does not matter if a crash undoes this.
        self.file.set_len(old.len as u64).map_err(|e| StorageError::io("truncate", &old.path, e))?;
        let (file, segment) = create(&self.shared.directory, first, self.segment_bytes)?;
        (self.file, self.zeroed) = (file, 0);
        lock(&self.shared.segments)?.push(segment.clone());
        Ok(segment)
    }

    /// Removes the files whose records all have positions up to `upto`, oldest first, so that no gap can arise.
    fn remove_upto(&self, upto: u64) -> Result<(), StorageError> {
        let mut segments = lock(&self.shared.segments)?;
        let spare = segments.len().saturating_sub(1);
        let unneeded = segments.iter().take(spare).take_while(|s| s.end <= upto.saturating_add(1)).count();
        for segment in segments.drain(..unneeded) {
            std::fs::remove_file(&segment.path).map_err(|e| StorageError::io("remove", &segment.path, e))?;
            sync_directory(&self.shared.directory)?;
        }
        Ok(())
    }
}

impl Shared {
    /// Waits for the next group; `None` when the writer has to stop and nothing is queued.
    fn next_work(&self) -> Option<Work> {
        let oldest_file_end = match self.segments.lock().ok()?.as_slice() {
            [oldest, _, ..] => oldest.end,
            _ => u64::MAX,
        };
        let mut queue = self.queue.lock().ok()?;
        queue.oldest_file_end = oldest_file_end;
        while queue.records.is_empty() && queue.discard.is_none() && !queue.stop {
            queue = self.wake.wait(queue).ok()?;
        }
        if queue.records.is_empty() && queue.discard.is_none() {
            return None;
        }
        let first = queue.next.saturating_sub(queue.records.len() as u64);
        let mut work =
            Work { first, records: Vec::new(), flushed: Vec::new(), discard: queue.discard.take() };
        let mut bytes = 0;
        while let Some((record, _)) = queue.records.front() {
            bytes += record.len();
            if bytes > GROUP_BYTES_MAX && !work.records.is_empty() {
                break;
            }
            let Some((record, flushed)) = queue.records.pop_front() else { break };
            queue.bytes = queue.bytes.saturating_sub(record.len());
            work.records.push(record);
            work.flushed.push(flushed);
        }
        Some(work)
    }
}
