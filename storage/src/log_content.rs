//! The content of a Raft log and the rules for changing it, for the logs in memory and in files.

use std::collections::BTreeMap;

use crate::error::StorageError;
use crate::raft_log::{LogPosition, LogRecord, LogState, SavedVote};

/// What a log keeps in memory for an entry.
pub(crate) trait Positioned: Clone {
    fn position(&self) -> LogPosition;
}

impl Positioned for LogRecord {
    fn position(&self) -> LogPosition {
        self.position
    }
}

/// A change to a Raft log.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Change<R = LogRecord> {
    Vote(SavedVote),
    Append(R),
    Committed(LogPosition),
    TruncateAfter(Option<LogPosition>),
    Purge(LogPosition),
}

/// The state and records of a Raft log.
#[derive(Clone, Debug)]
pub(crate) struct Content<R = LogRecord> {
    pub state: LogState,
    pub records: BTreeMap<u64, R>,
}

impl<R> Default for Content<R> {
    fn default() -> Self {
        Self { state: LogState::default(), records: BTreeMap::new() }
    }
}

impl<R: Positioned> Content<R> {
    /// Applies `change`.
    /// Errors: `Refused` when the change does not fit the content. Nothing has changed then.
    pub fn apply(&mut self, change: &Change<R>) -> Result<(), StorageError> {
        match change {
            Change::Vote(vote) => self.vote(*vote),
            Change::Append(record) => self.append(record),
            Change::Committed(at) => {
                if Some(*at) > self.state.committed && Some(*at) <= self.state.last {
                    self.state.committed = Some(*at);
                }
                Ok(())
            }
            Change::TruncateAfter(last) => self.truncate_after(*last),
            Change::Purge(upto) => self.purge(*upto),
        }
    }

    fn vote(&mut self, vote: SavedVote) -> Result<(), StorageError> {
        if self.state.vote.is_some_and(|v| v.term > vote.term) {
            return refused("save vote", format!("{vote:?} is of an older term than {:?}", self.state.vote));
        }
        self.state.vote = Some(vote);
        Ok(())
    }

    fn append(&mut self, record: &R) -> Result<(), StorageError> {
        let at = record.position();
        check_follows(self.state.last, [at])?;
        self.records.insert(at.index, record.clone());
        self.state.last = Some(at);
        Ok(())
    }

    fn truncate_after(&mut self, last: Option<LogPosition>) -> Result<(), StorageError> {
        if last >= self.state.last {
            return Ok(());
        }
        let keep = last.max(self.state.purged);
        if let Some(keep) = keep.filter(|k| Some(*k) != self.state.purged) {
            self.check_stored(keep)?;
        }
        if keep < self.state.committed {
            return refused("truncate", format!("{:?} is committed", self.state.committed));
        }
        self.remove_after(keep);
        Ok(())
    }

    /// Truncates without a check.
    pub fn remove_after(&mut self, last: Option<LogPosition>) {
        self.records.split_off(&last.map_or(0, |last| last.index.saturating_add(1)));
        self.state.last = self.state.last.min(last);
    }

    /// Removes the last records, even committed ones, as only a faulty disk does.
    pub fn lose_end(&mut self, records: usize) {
        let keep = self.records.len().saturating_sub(records);
        self.records = std::mem::take(&mut self.records).into_iter().take(keep).collect();
        let last = self.records.last_key_value().map(|(_, record)| record.position());
        self.state.last = last.or(self.state.purged);
        self.state.committed = self.state.committed.min(self.state.last);
    }

    fn purge(&mut self, upto: LogPosition) -> Result<(), StorageError> {
        if self.state.purged.is_some_and(|p| p.index >= upto.index) {
            return Ok(());
        }
        if self.state.last.is_some_and(|l| l.index >= upto.index || l >= upto) {
            self.check_stored(upto)?;
        }
        self.remove_upto(upto);
        Ok(())
    }

    /// Purges without a check.
    pub fn remove_upto(&mut self, upto: LogPosition) {
        self.records = self.records.split_off(&upto.index.saturating_add(1));
        self.state.purged = Some(upto);
        self.state.last = self.state.last.max(Some(upto));
    }

    fn check_stored(&self, position: LogPosition) -> Result<(), StorageError> {
        let found = self.records.get(&position.index).map(R::position);
        if found == Some(position) {
            return Ok(());
        }
        refused("find", format!("{position:?} was expected, {found:?} is stored"))
    }
}

/// Checks that `positions` continue a log that ends at `last`, without gaps. An empty log takes any first record.
/// Errors: `Refused`.
pub(crate) fn check_follows(
    mut last: Option<LogPosition>,
    positions: impl IntoIterator<Item = LogPosition>,
) -> Result<(), StorageError> {
    for at in positions {
        if last.is_some_and(|l| at <= l || at.index != l.index.saturating_add(1)) {
            return refused("append", format!("{at:?} does not follow {last:?}"));
        }
        last = Some(at);
    }
    Ok(())
}

fn refused(operation: &'static str, detail: String) -> Result<(), StorageError> {
    Err(StorageError::Refused { operation, detail })
}
