//! Opens a node's stores at startup, and checks that the rows are consistent with the log.
//!
//! Log entries count in quorums, so they are left alone, except those that an installed snapshot shows to have been
//! overwritten; those were never committed. Rows can always be rebuilt: from the log if it is complete, otherwise
//! from another member's snapshot.

use only1mcp_storage::{
    Engine, FileKind, LogDamage, LogPosition, LogState, RaftLog, SegmentEntry, Segments, StorageError,
};
use tokio::time::Instant;

use super::durable::Durable;
use super::rows::{self, LoadError, Loaded};
use crate::convert;
use crate::options::Stores;
use crate::received_snapshot::VerifiedSnapshot;
use crate::types::SnapshotMeta;
use crate::vote_gate::VoteGate;

/// Why the stores could not be opened.
#[derive(Debug, Clone, thiserror::Error)]
pub enum OpenError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Rows(#[from] LoadError),
}

pub struct Opened {
    pub loaded: Loaded,
    pub durable: Durable,
    pub gate: VoteGate,
    /// The last index purged from the log. Set when the rows are missing or older than that, so the log cannot rebuild
    /// them. A snapshot at or after this index must then be installed before the node can start.
    pub needs_snapshot: Option<u64>,
}

impl Loaded {
    fn empty() -> Self {
        Self {
            state: only1mcp_domain::State::default(),
            meta: SnapshotMeta::default(),
            installed: None,
            segments: Vec::new(),
        }
    }
}

pub fn open(stores: &Stores, election_ms_max: u64, now: Instant) -> Result<Opened, OpenError> {
    let mut log = stores.log.state()?;
    let (loaded, discarded) = match trusted_rows(stores, &log)? {
        Ok(loaded) => (loaded, false),
        Err(why) => {
            tracing::warn!(why, "the rows are discarded and rebuilt");
            stores.engine.replace_all(Box::new(std::iter::empty()))?;
            (Loaded::empty(), true)
        }
    };
    if let Some(applied) = loaded.meta.last_log_id.as_ref().map(convert::position) {
        remove_displaced(&*stores.log, applied)?;
        log = stores.log.state()?;
    }
    let last = log.last.max(log.purged);
    let behind_purge =
        loaded.meta.last_log_id.as_ref().map(|id| id.index) < log.purged.map(|purged| purged.index);
    if log == LogState::default() && stores.log.damage() == Some(LogDamage::Truncated) {
        // A node that has never voted has acknowledged nothing.
        stores.log.set_damage(None)?;
    }
    let durable = Durable::at_open(last.map(|last| last.index));
    if let Some(id) = &loaded.meta.last_log_id {
        // The rows are ahead of the log only after an installed snapshot, which was durable before it counted.
        durable.covered(id.index);
    }
    Ok(Opened {
        loaded,
        durable,
        gate: VoteGate::at_start(&stores.log, election_ms_max, now)?,
        needs_snapshot: log.purged.filter(|_| discarded || behind_purge).map(|purged| purged.index),
    })
}

/// Removes the uncommitted end of a log that conflicts with rows at `applied`. The rows cover whatever was committed of
/// that end. The committed entries cannot conflict, and the log refuses to truncate them.
// INVARIANT: P6
pub(super) fn remove_displaced(log: &dyn RaftLog, applied: LogPosition) -> Result<(), StorageError> {
    if !is_displaced(log, applied)? {
        return Ok(());
    }
    tracing::warn!(?applied, "entries that another leader displaced are removed from the log");
    let LogState { committed, purged, .. } = log.state()?;
    log.truncate_after(committed.max(purged))
}

/// Returns whether another leader's entries displaced this log's. Rows from a snapshot show it: at their index the log
/// has another entry, or the log ends earlier with an entry of a later term. Such an entry was never committed, nor was
/// any after it.
fn is_displaced(log: &dyn RaftLog, applied: LogPosition) -> Result<bool, StorageError> {
    let LogState { last, purged, .. } = log.state()?;
    let Some(last) = last.filter(|_| purged.is_none_or(|purged| purged.index < applied.index)) else {
        return Ok(false);
    };
    if last.index < applied.index {
        return Ok(last > applied);
    }
    let found = log.read(applied.index, applied.index.saturating_add(1))?;
    Ok(found.first().is_some_and(|record| record.position != applied))
}

/// Returns the rows, or the reason why they cannot be trusted. An I/O error is neither and stops the start.
// INVARIANT: P6
fn trusted_rows(stores: &Stores, log: &LogState) -> Result<Result<Loaded, String>, OpenError> {
    let engine: &dyn Engine = &*stores.engine;
    if !engine.is_complete()? {
        return Ok(Err("installing a snapshot was interrupted".into()));
    }
    let loaded = match rows::load(engine) {
        Ok(loaded) => loaded,
        Err(LoadError::Storage(error @ StorageError::Corrupt { .. })) => return Ok(Err(error.to_string())),
        Err(LoadError::Storage(error)) => return Err(error.into()),
        Err(error @ (LoadError::Row { .. } | LoadError::State { .. })) => return Ok(Err(error.to_string())),
    };
    let Some(applied) = loaded.meta.last_log_id.as_ref().map(convert::position) else {
        return Ok(Ok(loaded));
    };
    if loaded.installed.as_ref().map(convert::position) == Some(applied) {
        return Ok(Ok(loaded));
    }
    let last = log.last.max(log.purged);
    if last.is_none_or(|last| last.index < applied.index) {
        record_rollback(&*stores.log)?;
        return Ok(Err(format!(
            "they are at {}, ahead of the log's {:?}",
            applied.index,
            last.map(|l| l.index)
        )));
    }
    if log.purged.is_some_and(|purged| applied.index <= purged.index) {
        return Ok(Ok(loaded));
    }
    let records = stores.log.read(applied.index, applied.index.saturating_add(1))?;
    if records.first().is_none_or(|record| record.position != applied) {
        record_rollback(&*stores.log)?;
        return Ok(Err(format!("their position {applied:?} is not in the log")));
    }
    Ok(Ok(loaded))
}

/// Records that the log lacks an entry that was applied from it, before the rows that show it are discarded.
fn record_rollback(log: &dyn RaftLog) -> Result<(), StorageError> {
    #[cfg(feature = "mutants")]
    if crate::mutants::ignores_rollback() {
        return Ok(());
    }
    log.set_damage(log.damage().or(Some(LogDamage::RolledBack)))
}

/// Replaces all rows with those of a verified snapshot, durably. Returns the entries of its segments. A file that is in
/// `files` does not count as archived, so that this node verifies the archive's copy before it gives up its own.
pub fn install_rows(
    engine: &dyn Engine,
    files: &dyn Segments,
    meta: &SnapshotMeta,
    verified: &VerifiedSnapshot,
) -> Result<Vec<SegmentEntry>, StorageError> {
    let listed = files.addresses()?;
    let mut entries = verified.segments.clone();
    for entry in &mut entries {
        for kind in FileKind::ALL {
            if entry
                .file(kind, entry.name.hash)
                .is_some_and(|file| listed.binary_search(&file.address).is_ok())
            {
                entry.set_archived(kind, false);
            }
        }
    }
    let mut own = vec![rows::applied_row(meta)];
    own.extend(meta.last_log_id.as_ref().map(rows::installed_row));
    own.extend(entries.iter().map(crate::trail::segment_row));
    own.extend(crate::trail::root_rows(&verified.blocks, &verified.tiles));
    own.sort();
    engine.replace_with(Box::new(own.into_iter().map(Ok).chain(verified.rows())))?;
    Ok(entries)
}
