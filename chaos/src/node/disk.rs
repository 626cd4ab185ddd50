//! The disk of a simulated node. It reports writes to the invariants, and as a mutant it lies about what is stored.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use only1mcp_domain::ids::NodeId;
use only1mcp_storage::{
    EncryptedJournal, EncryptedLog, Flushed, Journal, JournalPosition, LogDamage, LogPosition, LogRecord,
    LogState, MemJournal, MemRaftLog, PendingWrite, PendingWrites, RaftLog, SavedVote, StorageError,
    StoreKind,
};
use parking_lot::Mutex;

use crate::shared::{Shared, locked};
use crate::world::Mutant;

/// Keeps `write` pending until it is synced.
fn tracked(write: PendingWrite, flushed: Flushed) -> Flushed {
    Box::new(move |result| {
        drop(write);
        flushed(result);
    })
}

/// A Raft log that reports its writes to the invariants.
pub struct WatchedLog {
    pub node: NodeId,
    pub inner: EncryptedLog<MemRaftLog>,
    pub shared: Arc<Shared>,
    pub writes: PendingWrites,
    pub mutant: Mutant,
}

impl WatchedLog {
    /// Reports the log to the invariants when the node starts.
    pub fn opened(&self) {
        let last = self.inner.state().ok().and_then(|state| state.last.max(state.purged));
        let last = last.map_or(0, |position| position.index);
        let result = locked(&self.shared.watch).acknowledged.opened(self.node, last);
        self.shared.check("P6 acknowledged entries", result);
        locked(&self.shared.history).ends_at(self.node, last);
    }

    fn watched(&self, records: &[LogRecord], flushed: Flushed) -> Flushed {
        let (node, shared) = (self.node, self.shared.clone());
        let last = records.last().map(|record| record.position.index);
        Box::new(move |result| {
            if let (Ok(()), Some(index)) = (&result, last) {
                locked(&shared.watch).acknowledged.flushed(node, index);
            }
            flushed(result);
        })
    }
}

impl RaftLog for WatchedLog {
    fn state(&self) -> Result<LogState, StorageError> {
        self.inner.state()
    }

    fn save_vote(&self, vote: SavedVote) -> Result<(), StorageError> {
        if self.mutant != Mutant::VoteNotSaved {
            self.inner.save_vote(vote)?;
        }
        let result = locked(&self.shared.watch).votes.saved(self.node, vote);
        self.shared.check("votes", result);
        Ok(())
    }

    fn append(&self, records: Vec<LogRecord>, flushed: Flushed) -> Result<(), StorageError> {
        let state = self.inner.state()?;
        let result =
            locked(&self.shared.watch).log.appended(self.node, state.last.max(state.purged), &records);
        self.shared.check("log matching", result);
        locked(&self.shared.history).appended(self.node, &records);
        let flushed = tracked(self.writes.begin(StoreKind::Log), self.watched(&records, flushed));
        if self.mutant == Mutant::LogBeforeSync {
            self.inner.append(records, Box::new(|_| {}))?;
            flushed(Ok(()));
            return Ok(());
        }
        self.inner.append(records, flushed)
    }

    fn save_committed(&self, committed: LogPosition) -> Result<(), StorageError> {
        self.inner.save_committed(committed)
    }

    fn read(&self, from: u64, to: u64) -> Result<Vec<LogRecord>, StorageError> {
        self.inner.read(from, to)
    }

    fn truncate_after(&self, last: Option<LogPosition>) -> Result<(), StorageError> {
        let end = last.map_or(0, |last| last.index);
        locked(&self.shared.watch).acknowledged.truncated(self.node, end);
        locked(&self.shared.history).ends_at(self.node, end);
        self.inner.truncate_after(last)
    }

    fn purge(&self, upto: LogPosition) -> Result<(), StorageError> {
        self.inner.purge(upto)
    }

    fn damage(&self) -> Option<LogDamage> {
        self.inner.damage()
    }

    fn set_damage(&self, damage: Option<LogDamage>) -> Result<(), StorageError> {
        self.inner.set_damage(damage)
    }

    fn truncated_at_open(&self) -> Option<String> {
        self.inner.truncated_at_open()
    }
}

/// A journal that, as a mutant, acknowledges records that it has not synced or stored.
pub struct WatchedJournal {
    pub inner: EncryptedJournal<MemJournal>,
    pub writes: PendingWrites,
    pub mutant: Mutant,
    pub appended: AtomicU64,
    /// A record that is acknowledged but not written yet. The mutant writes it when the next one comes.
    pub late: Mutex<Option<Bytes>>,
}

impl Journal for WatchedJournal {
    fn append(&self, record: Bytes, flushed: Flushed) -> Result<JournalPosition, StorageError> {
        let number = self.appended.fetch_add(1, Ordering::Relaxed);
        let flushed = tracked(self.writes.begin(StoreKind::Journal), flushed);
        match self.mutant {
            Mutant::JournalBeforeSync => {
                let earlier = locked(&self.late).replace(record);
                if let Some(earlier) = earlier {
                    self.inner.append(earlier, Box::new(|_| {}))?;
                }
                flushed(Ok(()));
                self.inner.next()
            }
            // The first record after a start carries what earlier runs left, so it is kept.
            Mutant::JournalDrops if number % 3 == 2 => {
                flushed(Ok(()));
                Ok(JournalPosition(number))
            }
            Mutant::JournalDrops
            | Mutant::None
            | Mutant::LogBeforeSync
            | Mutant::VoteNotSaved
            | Mutant::StallUnnoticed
            | Mutant::Model(_)
            | Mutant::Inside(_) => self.inner.append(record, flushed),
        }
    }

    fn next(&self) -> Result<JournalPosition, StorageError> {
        let late = u64::from(locked(&self.late).is_some());
        Ok(JournalPosition(self.inner.next()?.0.saturating_add(late)))
    }

    fn read_after(&self, after: JournalPosition) -> Result<Vec<(JournalPosition, Bytes)>, StorageError> {
        self.inner.read_after(after)
    }

    fn discard(&self, upto: JournalPosition) -> Result<(), StorageError> {
        self.inner.discard(upto)
    }

    fn truncated_at_open(&self) -> Option<String> {
        self.inner.truncated_at_open()
    }
}
