//! Opens the stores of a data directory, encrypted if the node has keys.

use std::path::Path;
use std::sync::Arc;

use crate::{
    CompressedSegments, DataDirectory, EncryptedEngine, EncryptedJournal, EncryptedLog, Encryptor, Engine,
    FileJournal, FileRaftLog, Journal, JournalOptions, RaftLog, RaftLogOptions, RowGuard, Segments,
    SledEngine, StorageError,
};

/// The directory's keys; `None` if nothing is encrypted.
pub type Keys<'a> = Option<&'a Arc<Encryptor>>;

pub fn log(directory: impl AsRef<Path>, keys: Keys<'_>) -> Result<Arc<dyn RaftLog>, StorageError> {
    let log = FileRaftLog::open_anchored(directory, RaftLogOptions::default())?;
    Ok(match keys {
        Some(encryptor) => Arc::new(EncryptedLog::new(log, encryptor.clone())),
        None => Arc::new(log),
    })
}

pub fn journal(directory: impl AsRef<Path>, keys: Keys<'_>) -> Result<Arc<dyn Journal>, StorageError> {
    let journal = FileJournal::open(directory, JournalOptions::default())?;
    Ok(match keys {
        Some(encryptor) => Arc::new(EncryptedJournal::new(journal, encryptor.clone())),
        None => Arc::new(journal),
    })
}

pub fn segments(files: impl Segments, keys: Keys<'_>) -> Arc<dyn Segments> {
    Arc::new(CompressedSegments::new(Arc::new(files), keys.cloned()))
}

fn guard(keys: Keys<'_>) -> RowGuard {
    keys.map_or_else(RowGuard::plain, |encryptor| RowGuard::keyed(encryptor.clone()))
}

/// Opens the rows as they are.
pub fn rows(directory: impl AsRef<Path>, keys: Keys<'_>) -> Result<Box<dyn Engine>, StorageError> {
    let rows = SledEngine::open_guarded(directory, guard(keys))?;
    Ok(match keys {
        Some(encryptor) => Box::new(EncryptedEngine::new(rows, encryptor.clone())),
        None => Box::new(rows),
    })
}

/// Opens the rows for a running node. Damaged rows are discarded, and rebuilt from the log or another member's
/// snapshot.
/// INVARIANT: P6
pub fn engine(directory: &DataDirectory, keys: Keys<'_>) -> Result<Arc<dyn Engine>, StorageError> {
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
