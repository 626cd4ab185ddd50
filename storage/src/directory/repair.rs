//! Checks the files that a node reads only at startup, and rewrites damaged ones from memory while it still runs.

use std::collections::BTreeMap;
use std::fmt;

use parking_lot::{Mutex, MutexGuard};
use zeroize::Zeroizing;

use super::{CHECKPOINTS, DataDirectory, FORMAT, GENERATIONS, IDENTITY, KEY_RING, SIGNING_KEY};
use crate::error::StorageError;
use crate::files::CheckedFile;
use crate::{file_journal, journal_files, wal};

const STARTUP_FILES: [(&str, CheckedFile); 8] = [
    ("format", FORMAT),
    ("log/format", wal::FORMAT),
    ("journal/format", file_journal::FORMAT),
    (IDENTITY.kind, IDENTITY),
    (KEY_RING.kind, KEY_RING),
    (GENERATIONS.kind, GENERATIONS),
    (SIGNING_KEY.kind, SIGNING_KEY),
    (CHECKPOINTS.kind, CHECKPOINTS),
];

type Contents = BTreeMap<&'static str, Zeroizing<Vec<u8>>>;

/// The intact content of each file. The lock is held during writes, so that a repair never undoes one.
#[derive(Default)]
pub(super) struct Copies(Mutex<Contents>);

impl Copies {
    fn lock(&self) -> MutexGuard<'_, Contents> {
        self.0.lock()
    }
}

impl fmt::Debug for Copies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Copies").finish_non_exhaustive()
    }
}

impl DataDirectory {
    /// Writes a file that is named after its kind.
    pub(super) fn write_and_remember(&self, file: &CheckedFile, content: &[u8]) -> Result<(), StorageError> {
        let mut copies = self.copies.lock();
        // After a failed write, either version may be on disk.
        copies.remove(file.kind);
        file.write(&self.root.join(file.kind), content)?;
        copies.insert(file.kind, Zeroizing::new(content.to_vec()));
        Ok(())
    }

    /// Rewrites the startup files that differ from what this value wrote, or read in an earlier call. Returns their
    /// names, each with the result of the write.
    pub fn repair(&self) -> Vec<(&'static str, Result<(), StorageError>)> {
        let mut repaired = Vec::new();
        // A directory that was emptied must stay empty, so that the node can rejoin.
        if !self.holds_data() {
            return repaired;
        }
        for (name, file) in STARTUP_FILES {
            let (mut copies, path) = (self.copies.lock(), self.root.join(name));
            let found = file.read(&path).map(|content| content.map(Zeroizing::new));
            match (copies.get(name), found) {
                (None, Ok(Some(found))) => drop(copies.insert(name, found)),
                (None, _) => {}
                (Some(copy), Ok(Some(found))) if *copy == found => {}
                // Removing this file is how an operator asks for a new key.
                (Some(_), Ok(None)) if name == SIGNING_KEY.kind => {}
                (Some(copy), _) => repaired.push((name, file.write(&path, copy))),
            }
        }
        repaired
    }

    /// Errors: a startup file exists, and is damaged or unreadable.
    pub fn check_startup_files(&self) -> Result<(), StorageError> {
        STARTUP_FILES.iter().try_for_each(|(name, file)| {
            file.read(&self.root.join(name)).map(|content| drop(Zeroizing::new(content)))
        })
    }

    /// Reads the Raft log and the journal of a running node.
    /// Errors: records are damaged or lost.
    pub fn check_records(&self) -> Result<(), StorageError> {
        let check = || wal::check(&self.log()).and_then(|()| journal_files::check(&self.journal()));
        let Err(first) = check() else { return Ok(()) };
        // A concurrent write or removal can look like damage, but not twice at the same byte.
        match check() {
            Err(second) if second.to_string() == first.to_string() => Err(second),
            _ => Ok(()),
        }
    }
}
