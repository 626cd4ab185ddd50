//! openraft's `RaftLogStorage` over [`RaftLog`].
//!
//! Appends, and reads of the newest entries, are made in place. Whatever may wait for a disk runs in the background.

use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use futures_util::{Stream, stream};
use only1mcp_cluster::Background;
use only1mcp_domain::limits;
use only1mcp_storage::{LogState, RaftLog, StorageError};
use openraft::entry::RaftEntry as _;
use openraft::storage::{IOFlushed, RaftLogReader, RaftLogStorage};
use openraft::{EntryPayload, OptionalSend, storage};
use parking_lot::Mutex;

use super::durable::Durable;
use super::rows;
use super::sole_member::SoleMember;
use super::tail::{Tail, size_bytes};
use crate::convert;
use crate::trail::Trail;
use crate::types::{LogId, RaftEntry, RaftVote, TypeConfig};

/// Log entries read at a time.
const ENTRIES_PER_READ: u64 = 32;

/// Checks, before log entries are purged, that their effects are on disk.
#[derive(Clone)]
pub struct PurgeGuard {
    pub trail: Arc<Trail>,
}

impl PurgeGuard {
    /// Returns how far the log may be purged now, `upto` at most: as far as the rows on disk reach. Not at all while this
    /// node lacks a segment, unless a snapshot from another member replaced the entries: then the log has to begin after
    /// that snapshot. Raft counts the rest as purged, and the next purge includes it.
    // INVARIANT: P6
    fn purgeable(&self, upto: LogId) -> Result<Option<LogId>, io::Error> {
        let (stored, engine) = (self.trail.stored(), self.trail.engine());
        engine.sync().map_err(io::Error::other)?;
        let installed = rows::installed(engine).map_err(io::Error::other)?;
        if !self.trail.is_whole() && installed.is_none_or(|installed| upto.index > installed.index) {
            tracing::info!(upto = upto.index, "the log is not purged until this node has every segment");
            return Ok(None);
        }
        Ok(stored.min(Some(upto)))
    }
}

#[derive(Clone)]
pub struct LogStore {
    log: Arc<dyn RaftLog>,
    tail: Arc<Mutex<Tail>>,
    durable: Durable,
    guard: Option<PurgeGuard>,
    background: Background,
    sole_member: Option<SoleMember>,
    /// The last entry that was reported as complete before its sync.
    reported_early: Option<u64>,
}

impl LogStore {
    /// `guard` is `None` only where no rows belong to the log, as in openraft's test suite.
    pub fn new(log: Arc<dyn RaftLog>, durable: Durable, guard: Option<PurgeGuard>) -> Self {
        let (tail, background) = (Arc::default(), Background::default());
        Self { log, tail, durable, guard, background, sole_member: None, reported_early: None }
    }

    pub fn with_sole_member(self, sole_member: SoleMember) -> Self {
        Self { sole_member: Some(sole_member), ..self }
    }

    pub fn with_background(self, background: Background) -> Self {
        Self { background, ..self }
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&dyn RaftLog) -> Result<T, StorageError> + Send + 'static,
    ) -> Result<T, io::Error> {
        let log = Arc::clone(&self.log);
        self.background.run(move || work(&*log)).await.map_err(io::Error::other)
    }

    async fn state(&self) -> Result<LogState, io::Error> {
        self.on_disk(|log| log.state()).await
    }

    /// Returns the first `count` entries that the log has in `from..to`.
    async fn read(&self, from: u64, to: u64, count: u64) -> Result<Vec<RaftEntry>, io::Error> {
        if from >= to {
            return Ok(Vec::new());
        }
        if let Some(entries) = self.tail.lock().read(from, to, count) {
            return Ok(entries);
        }
        let records = self.on_disk(move |log| {
            let from = from.max(log.state()?.purged.map_or(0, |purged| purged.index.saturating_add(1)));
            log.read(from, to.min(from.saturating_add(count)))
        });
        let entries = records.await?.into_iter().map(convert::entry_from_record);
        entries.map(|entry| entry.map_err(io::Error::other)).collect()
    }

    /// Whether the append of `entries` may be reported before its sync. INVARIANT: P6
    ///
    /// This departs from openraft's contract, in which a report means persisted. Recheck it with each openraft upgrade.
    async fn may_report_early(&mut self, entries: &[RaftEntry]) -> Result<bool, io::Error> {
        if entries.iter().any(|entry| matches!(entry.payload, EntryPayload::Membership(_))) {
            // Replication to a new member starts when this append returns, and carries the commit index.
            if let Some(index) = self.reported_early.take() {
                self.durable.wait(index).await.map_err(io::Error::other)?;
            }
            return Ok(false);
        }
        let first = entries.first().zip(self.sole_member.as_ref());
        let is_alone = first.is_some_and(|(first, sole_member)| sole_member.is_alone_before(first.index()));
        if is_alone {
            self.reported_early = entries.last().map(RaftEntry::index);
        }
        Ok(is_alone)
    }

    fn purge_now(&self, upto: LogId) -> Result<(), io::Error> {
        let Some(upto) = self.guard.as_ref().map_or(Ok(Some(upto)), |guard| guard.purgeable(upto))? else {
            return Ok(());
        };
        self.log.purge(convert::position(&upto)).map_err(io::Error::other)?;
        self.durable.covered(upto.index);
        Ok(())
    }
}

fn bounds(range: &impl RangeBounds<u64>) -> (u64, u64) {
    let from = match range.start_bound() {
        Bound::Included(at) => *at,
        Bound::Excluded(at) => at.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let to = match range.end_bound() {
        Bound::Included(at) => at.saturating_add(1),
        Bound::Excluded(at) => *at,
        Bound::Unbounded => u64::MAX,
    };
    (from, to)
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + std::fmt::Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<RaftEntry>, io::Error> {
        let (from, to) = bounds(&range);
        self.read(from, to, u64::MAX).await
    }

    /// Reads the entries in steps, so that catching up holds no more of them in memory than are being applied.
    async fn entries_stream<RB>(
        &mut self,
        range: RB,
    ) -> impl Stream<Item = Result<RaftEntry, io::Error>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + std::fmt::Debug + OptionalSend,
    {
        let (from, to) = bounds(&range);
        let steps = stream::unfold((self.clone(), from), move |(reader, from)| async move {
            match reader.read(from, to, ENTRIES_PER_READ).await {
                Ok(entries) => {
                    let next = entries.last()?.index().saturating_add(1);
                    Some((entries.into_iter().map(Ok).collect(), (reader, next)))
                }
                Err(error) => Some((vec![Err(error)], (reader, to))),
            }
        });
        Box::pin(futures_util::StreamExt::flat_map(steps, |step: Vec<Result<RaftEntry, io::Error>>| {
            stream::iter(step)
        }))
    }

    /// Returns fewer entries than requested when they are large, so that an append stays within what a peer accepts.
    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<RaftEntry>, io::Error> {
        let mut from = start;
        let mut taken = Vec::new();
        let mut bytes: usize = 0;
        loop {
            let step = self.read(from, end, ENTRIES_PER_READ).await?;
            // Entries after purged ones would leave a gap in the follower's log.
            if step.first().is_some_and(|first| first.index() != from) {
                return Ok(taken);
            }
            let Some(last) = step.last() else { return Ok(taken) };
            from = last.index().saturating_add(1);
            for entry in step {
                let size = size_bytes(&entry);
                if !taken.is_empty() && bytes.saturating_add(size) > limits::APPEND_BYTES_MAX {
                    return Ok(taken);
                }
                bytes = bytes.saturating_add(size);
                taken.push(entry);
            }
        }
    }

    async fn read_vote(&mut self) -> Result<Option<RaftVote>, io::Error> {
        if let Some(vote) = self.tail.lock().vote {
            return Ok(Some(vote));
        }
        Ok(self.state().await?.vote.map(convert::vote))
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<storage::LogState<TypeConfig>, io::Error> {
        let state = self.state().await?;
        Ok(storage::LogState {
            last_purged_log_id: state.purged.map(convert::log_id),
            last_log_id: state.last.max(state.purged).map(convert::log_id),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &RaftVote) -> Result<(), io::Error> {
        let saved = convert::saved_vote(vote);
        self.on_disk(move |log| log.save_vote(saved)).await?;
        self.tail.lock().vote = Some(*vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        match committed {
            Some(id) => self.log.save_committed(convert::position(&id)).map_err(io::Error::other),
            None => Ok(()),
        }
    }

    /// Returns at most the last entry: the stored index may be past it if the end of the log was truncated.
    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        let state = self.state().await?;
        let last = state.last.max(state.purged);
        Ok(state
            .committed
            .map(|committed| last.map_or(committed, |last| committed.min(last)))
            .filter(|_| last.is_some())
            .map(convert::log_id))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = RaftEntry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<RaftEntry> = entries.into_iter().collect();
        let last = entries.last().map(RaftEntry::index);
        let records = entries.iter().map(convert::entry_to_record).collect();
        let (early, callback) = if self.may_report_early(&entries).await? {
            (Some(callback), None)
        } else {
            (None, Some(callback))
        };
        let on_sync = early.as_ref().and_then(|_| self.sole_member.as_ref()?.take_watcher(&entries));
        #[cfg(feature = "mutants")]
        let on_sync = crate::mutants::on_sync(on_sync);
        let durable = self.durable.clone();
        let generation = durable.generation();
        let flushed = move |result: Result<(), StorageError>| {
            if let Some(on_sync) = on_sync.filter(|_| result.is_ok()) {
                on_sync();
            }
            match (&result, last) {
                (Ok(()), Some(index)) => durable.flushed(generation, index),
                (Ok(()), None) => {}
                (Err(error), _) => durable.failed(error),
            }
            if let Some(callback) = callback {
                callback.io_completed(result.map_err(io::Error::other));
            }
        };
        // The tail comes first, because the entries may be durable, and read, before the log returns.
        entries.into_iter().for_each(|entry| self.tail.lock().push(entry));
        // A refused append never reports, and the state machine would wait for it forever.
        self.log
            .append(records, Box::new(flushed))
            .inspect_err(|error| self.durable.failed(error))
            .map_err(io::Error::other)?;
        if let Some(callback) = early {
            #[cfg(feature = "mutants")]
            if let Some(last) = last.filter(|_| crate::mutants::publishes_before_sync()) {
                self.durable.flushed(generation, last);
            }
            callback.io_completed(Ok(()));
        }
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<(), io::Error> {
        self.reported_early = self.reported_early.min(last.map(|last| last.index));
        self.durable.truncated(last.as_ref().map(|id| id.index));
        self.tail.lock().keep(|index| last.is_some_and(|last| index <= last.index));
        self.on_disk(move |log| log.truncate_after(last.as_ref().map(convert::position))).await
    }

    async fn purge(&mut self, upto: LogId) -> Result<(), io::Error> {
        let store = self.clone();
        self.tail.lock().keep(|index| index > upto.index);
        if self.tail.lock().last().is_none() {
            // The next entry may have to follow this purge.
            return self.background.run(move || store.purge_now(upto)).await;
        }
        // openraft asks that all writes be serialized. This one may overlap later appends, which only touch entries after
        // `upto`. Recheck it with each openraft upgrade.
        self.background.start(move || {
            // A store that failed is closed, which stops the node.
            if let Err(error) = store.purge_now(upto) {
                tracing::error!(%error, "the log could not be purged");
            }
        });
        Ok(())
    }
}
