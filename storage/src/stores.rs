//! Opens the stores of a data directory, encrypted if the node has keys.

use std::path::Path;
use std::sync::Arc;

use crate::{
    DataFolder, Engine, FileJournal, FileRaftLog, FileSegments, Journal, JournalOptions, RaftLog,
    RaftLogOptions, RowGuard, SealedEngine, SealedJournal, SealedLog, SealedSegments, Sealer, Segments,
    SledEngine, StorageError,
};

/// The directory's keys; `None` if nothing is encrypted.
pub type Keys<'a> = Option<&'a Arc<Sealer>>;

pub fn log(directory: impl AsRef<Path>, keys: Keys<'_>) -> Result<Arc<dyn RaftLog>, StorageError> {
    let log = FileRaftLog::open(directory, RaftLogOptions::default())?;
    Ok(match keys {
        Some(sealer) => Arc::new(SealedLog::new(log, sealer.clone())),
        None => Arc::new(log),
    })
}

pub fn journal(directory: impl AsRef<Path>, keys: Keys<'_>) -> Result<Arc<dyn Journal>, StorageError> {
    let journal = FileJournal::open(directory, JournalOptions::default())?;
    Ok(match keys {
        Some(sealer) => Arc::new(SealedJournal::new(journal, sealer.clone())),
        None => Arc::new(journal),
    })
}

pub fn segments(files: FileSegments, keys: Keys<'_>) -> Arc<dyn Segments> {
    match keys {
        Some(sealer) => Arc::new(SealedSegments::new(files, sealer.clone())),
        None => Arc::new(files),
    }
}

fn guard(keys: Keys<'_>) -> RowGuard {
    keys.map_or_else(RowGuard::plain, |sealer| RowGuard::keyed(sealer.clone()))
}

/// Opens the rows as they are.
pub fn rows(directory: impl AsRef<Path>, keys: Keys<'_>) -> Result<Box<dyn Engine>, StorageError> {
    let rows = SledEngine::open_guarded(directory, guard(keys))?;
    Ok(match keys {
        Some(sealer) => Box::new(SealedEngine::new(rows, sealer.clone())),
        None => Box::new(rows),
    })
}

/// Opens the rows for a running node. Damaged rows are discarded, and rebuilt from the log or another member's
/// snapshot.
/// INVARIANT: P6
pub fn engine(directory: &DataFolder, keys: Keys<'_>) -> Result<Arc<dyn Engine>, StorageError> {
    let open = || rows(directory.state(), keys).map(Arc::from);
    match open() {
        Err(StorageError::Corrupt { what, detail }) => {
            tracing::error!(%what, %detail, "the rows are damaged: they are discarded and rebuilt");
            SledEngine::discard(directory.state())?;
            open()
        }
        opened => opened,
    }
}
