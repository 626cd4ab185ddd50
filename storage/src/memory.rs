//! An in-memory disk for simulations. It keeps only synced data across crashes, fails on request, and outlives the
//! node that uses it.
//!
//! It has no threads, clocks or randomness of its own: the same calls and seeds give the same outcome. A test holds the
//! [`MemDisk`]. A node gets [`MemDisk::engine`], [`MemDisk::log`], [`MemDisk::journal`] and [`MemDisk::segments`], and
//! opens them again after [`MemDisk::crash`].

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use only1mcp_domain::ids::Digest;

use crate::error::StorageError;
use crate::log_content::Content;
use crate::mem_engine::{EngineDisk, MemEngine};
use crate::mem_journal::{JournalCopy, JournalDisk, MemJournal};
use crate::mem_log::{LogDisk, MemRaftLog};
use crate::mem_segments::{MemSegments, SegmentDisk};
use crate::panic_safety::{PoisoningMutex, call, lock};
use crate::raft_log::{Flushed, LogState};

/// How a [`MemDisk`] syncs.
#[derive(Clone, Copy, Debug, Default)]
pub struct MemOptions {
    /// Whether appends to log and journal stay unsynced, without callbacks, until [`MemDisk::pump`] or a later write
    /// that is durable on return. Otherwise they are synced at once.
    pub unsynced_until_pump: bool,
}

/// How a disk fails. Every write fails until [`MemDisk::heal`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// EIO; reads fail too.
    Io,
    /// No space left.
    Full,
}

/// A disk with its content. Clones are the same disk.
#[derive(Clone, Debug)]
pub struct MemDisk {
    inner: Arc<PoisoningMutex<Inner>>,
}

#[derive(Debug)]
pub(crate) struct Inner {
    pub engine: EngineDisk,
    pub log: LogDisk,
    pub journal: JournalDisk,
    pub segments: SegmentDisk,
    pub options: MemOptions,
    fault: Option<(u64, Fault)>,
    /// Grows with each crash and replacement. Handles of an earlier generation are closed.
    generation: u64,
}

/// A copy of everything that was synced on a disk.
#[derive(Clone, Debug)]
pub struct MemCopy {
    engine: EngineDisk,
    log: Content,
    journal: JournalCopy,
    segments: BTreeMap<Digest, Vec<u8>>,
}

/// Callbacks to make once the disk is unlocked.
pub(crate) type Calls = Vec<Flushed>;

impl MemDisk {
    pub fn new(options: MemOptions) -> Self {
        let inner = Inner {
            engine: EngineDisk::default(),
            log: LogDisk::default(),
            journal: JournalDisk::default(),
            segments: SegmentDisk::default(),
            options,
            fault: None,
            generation: 0,
        };
        Self { inner: Arc::new(PoisoningMutex::new(inner)) }
    }

    pub fn engine(&self) -> MemEngine {
        MemEngine::new(self.handle())
    }

    pub fn log(&self) -> MemRaftLog {
        let cut = lock(&self.inner).ok().and_then(|mut inner| inner.log.cut.take());
        MemRaftLog::new(self.handle(), cut)
    }

    /// Returns the log's state without opening the log, so that a cut at its end is still reported at the next opening.
    pub fn log_state(&self) -> Option<LogState> {
        lock(&self.inner).ok().map(|inner| inner.log.state())
    }

    pub fn journal(&self) -> MemJournal {
        let cut = lock(&self.inner).ok().and_then(|mut inner| inner.journal.cut.take());
        MemJournal::new(self.handle(), cut)
    }

    pub fn segments(&self) -> MemSegments {
        MemSegments::new(self.handle())
    }

    /// Flips one bit of a whole segment, in the byte at `byte` modulo its length. Only a reader can notice it.
    pub fn corrupt_segment(&self, address: &Digest, byte: usize) {
        let Ok(mut inner) = lock(&self.inner) else { return };
        if let Some(bytes) = inner.segments.whole.get_mut(address) {
            let at = byte.checked_rem(bytes.len()).unwrap_or(0);
            if let Some(byte) = bytes.get_mut(at) {
                *byte ^= 1;
            }
        }
    }

    /// Flips one bit of a synced row that `seed` selects. Only a reader can notice it. Returns false if there is no
    /// row.
    pub fn rot_row(&self, seed: u64) -> bool {
        lock(&self.inner).is_ok_and(|mut inner| inner.engine.rot(&mut SplitMix(seed)))
    }

    /// Flips one bit of a synced record of the Raft log that `seed` selects. Only a reader can notice it. Returns false
    /// if there is no record.
    pub fn rot_log(&self, seed: u64) -> bool {
        lock(&self.inner).is_ok_and(|mut inner| inner.log.rot(&mut SplitMix(seed)))
    }

    /// Makes the vote unreadable. Opening the log notices this, as a log in files does.
    pub fn rot_vote(&self) {
        if let Ok(mut inner) = lock(&self.inner) {
            inner.log.rot_vote();
        }
    }

    /// Like [`MemDisk::rot_log`] to the journal.
    pub fn rot_journal(&self, seed: u64) -> bool {
        lock(&self.inner).is_ok_and(|mut inner| inner.journal.rot(&mut SplitMix(seed)))
    }

    /// Like [`MemDisk::corrupt_segment`] to a segment and byte that `seed` selects. Returns the segment's
    /// address; `None` if there is no segment.
    pub fn rot_some_segment(&self, seed: u64) -> Option<Digest> {
        lock(&self.inner).ok().and_then(|mut inner| inner.segments.rot(&mut SplitMix(seed)))
    }

    /// Returns the bytes of a whole segment as they are stored.
    pub fn segment_bytes(&self, address: &Digest) -> Option<Vec<u8>> {
        lock(&self.inner).ok().and_then(|inner| inner.segments.whole.get(address).cloned())
    }

    /// Simulates a power failure. Of what was not synced only a beginning survives; `seed` decides its length
    /// separately for rows, log and journal. Earlier handles return `Closed`, and their pending callbacks are never
    /// made.
    pub fn crash(&self, seed: u64) {
        let Ok(mut inner) = lock(&self.inner) else { return };
        inner.generation += 1;
        let mut random = SplitMix(seed);
        inner.engine.crash(&mut random);
        let dropped = (inner.log.crash(&mut random), inner.journal.crash(&mut random));
        inner.segments.crash(&mut random);
        drop(inner);
        // The callbacks are dropped outside the lock, because what they own may use the disk when it is dropped.
        drop(dropped);
    }

    /// Simulates a disk that reported a sync it did not make: the last `records` of the Raft log are lost, synced or
    /// not. With `torn`, opening the log notices it. Earlier handles return `Closed`.
    pub fn drop_log_end(&self, records: usize, torn: bool) {
        let Ok(mut inner) = lock(&self.inner) else { return };
        inner.generation += 1;
        let dropped = inner.log.lose_end(records, torn);
        drop(inner);
        drop(dropped);
    }

    /// Copies everything that is synced, as a backup of the whole directory does.
    pub fn copy(&self) -> Option<MemCopy> {
        lock(&self.inner).ok().map(|inner| MemCopy {
            engine: inner.engine.copy(),
            log: inner.log.copy(),
            journal: inner.journal.copy(),
            segments: inner.segments.whole.clone(),
        })
    }

    /// Restores an older copy of the whole directory. Earlier handles return `Closed`.
    pub fn put_back(&self, copy: MemCopy) {
        let Ok(mut inner) = lock(&self.inner) else { return };
        inner.generation += 1;
        inner.engine = copy.engine;
        inner.segments = SegmentDisk { whole: copy.segments, parts: BTreeMap::new() };
        let dropped = (inner.log.put_back(copy.log), inner.journal.put_back(copy.journal));
        drop(inner);
        drop(dropped);
    }

    /// Restores only the journal of an older copy. Earlier handles return `Closed`.
    pub fn restore_journal(&self, copy: MemCopy) {
        let Ok(mut inner) = lock(&self.inner) else { return };
        inner.generation += 1;
        let dropped = inner.journal.put_back(copy.journal);
        drop(inner);
        drop(dropped);
    }

    /// Makes the disk fail after `operations` more writes and syncs.
    pub fn fail_after(&self, operations: u64, fault: Fault) {
        if let Ok(mut inner) = lock(&self.inner) {
            inner.fault = Some((operations, fault));
        }
    }

    /// Whether the writes that [`Self::fail_after`] allowed are used up.
    pub fn has_failed(&self) -> bool {
        lock(&self.inner).is_ok_and(|inner| matches!(inner.fault, Some((0, _))))
    }

    /// Ends a failure. Handles that saw it stay closed: open new ones.
    pub fn heal(&self) {
        if let Ok(mut inner) = lock(&self.inner) {
            inner.fault = None;
        }
    }

    /// Syncs the pending appends, oldest first, and makes their callbacks. For [`MemOptions::unsynced_until_pump`].
    pub fn pump(&self) {
        let Ok(mut inner) = lock(&self.inner) else { return };
        if inner.log.is_synced() && inner.journal.is_synced() {
            return;
        }
        let result = inner.write_allowed();
        let calls = match &result {
            Ok(()) => [inner.log.sync(), inner.journal.sync()],
            Err(_) => [inner.log.take_calls(), inner.journal.take_calls()],
        };
        drop(inner);
        calls.into_iter().flatten().for_each(|flushed| call(flushed, result.clone()));
    }

    fn handle(&self) -> Handle {
        let generation = lock(&self.inner).map_or(0, |inner| inner.generation);
        Handle { disk: self.clone(), generation, closed: PoisoningMutex::new(false) }
    }
}

impl Inner {
    /// Counts one write, which fails if the disk is to fail by then.
    pub fn write_allowed(&mut self) -> Result<(), StorageError> {
        match &mut self.fault {
            None => Ok(()),
            Some((0, fault)) => Err(fault.error()),
            Some((left, _)) => {
                *left -= 1;
                Ok(())
            }
        }
    }

    fn read_allowed(&self) -> Result<(), StorageError> {
        match self.fault {
            Some((0, Fault::Io)) => Err(Fault::Io.error()),
            _ => Ok(()),
        }
    }
}

impl Fault {
    fn error(self) -> StorageError {
        let source = match self {
            Fault::Io => io::Error::other("injected I/O error"),
            Fault::Full => io::ErrorKind::StorageFull.into(),
        };
        StorageError::io("write", "memory", source)
    }
}

/// An opened store on the disk. It closes itself at the first failure, as stores in files do.
#[derive(Debug)]
pub(crate) struct Handle {
    disk: MemDisk,
    generation: u64,
    closed: PoisoningMutex<bool>,
}

impl Handle {
    pub fn is_closed(&self) -> bool {
        lock(&self.closed).map_or(true, |closed| *closed)
    }

    pub fn read<T>(&self, run: impl FnOnce(&Inner) -> Result<T, StorageError>) -> Result<T, StorageError> {
        self.run(|inner| {
            inner.read_allowed()?;
            run(inner)
        })
    }

    /// Runs a write, then makes the callbacks it returned.
    pub fn write<T>(
        &self,
        run: impl FnOnce(&mut Inner) -> Result<(T, Calls), StorageError>,
    ) -> Result<T, StorageError> {
        let (value, calls) = self.run(run)?;
        calls.into_iter().for_each(|flushed| call(flushed, Ok(())));
        Ok(value)
    }

    fn run<T>(&self, run: impl FnOnce(&mut Inner) -> Result<T, StorageError>) -> Result<T, StorageError> {
        let mut closed = lock(&self.closed)?;
        let mut inner = lock(&self.disk.inner)?;
        if *closed || inner.generation != self.generation {
            return Err(StorageError::Closed);
        }
        let result = run(&mut inner);
        *closed = result.as_ref().is_err_and(StorageError::closes);
        result
    }
}

/// Flips one bit of `bytes`.
pub(crate) fn flip_bit(bytes: &mut [u8], random: &mut SplitMix) {
    let at = random.up_to(bytes.len().saturating_sub(1));
    if let Some(byte) = bytes.get_mut(at) {
        *byte ^= 1 << random.up_to(7);
    }
}

/// A small random number generator (splitmix64) that gives the same numbers on every platform.
#[derive(Debug)]
pub(crate) struct SplitMix(u64);

impl SplitMix {
    /// Returns a number of `0..=max`.
    pub fn up_to(&mut self, max: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^= z >> 31;
        let choices = (max as u64).saturating_add(1);
        usize::try_from(z % choices).unwrap_or(0)
    }
}
