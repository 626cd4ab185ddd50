//! Stores the last checkpoint that this node signed and the newest one it knows, on its own disk, outside the
//! replicated state.

use std::sync::Arc;

use only1mcp_proofs::{Checkpoint, Note};
use only1mcp_storage::{DataDirectory, StorageError};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

/// The stored form, JSON.
#[derive(Clone, Default, Serialize, Deserialize)]
struct File {
    /// Text of the last checkpoint signed.
    signed: Option<String>,
    /// The newest checkpoint that a majority signed, as a note.
    newest: Option<String>,
}

impl File {
    /// Reads the file; `None` if there is none. Errors: it is damaged.
    fn read(directory: &DataDirectory) -> anyhow::Result<Option<Self>> {
        let Some(content) = directory.checkpoints()? else { return Ok(None) };
        let file = serde_json::from_slice(&content);
        file.map(Some).map_err(|error| anyhow::anyhow!("the file `checkpoints` is corrupt: {error}"))
    }
}

/// Returns the number of events in the last checkpoint that the directory's node signed; `None` if it never signed.
/// Errors: the file is damaged.
pub fn last_signed(directory: &DataDirectory) -> anyhow::Result<Option<u64>> {
    let text = File::read(directory)?.and_then(|file| file.signed);
    let signed = text.map(|text| Checkpoint::parse(&text)).transpose();
    let signed = signed.map_err(|error| anyhow::anyhow!("the file `checkpoints` is corrupt: {error}"))?;
    Ok(signed.map(|checkpoint| checkpoint.tree.size))
}

/// A checkpoint that a majority signed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Complete {
    pub checkpoint: Checkpoint,
    pub note: Note,
}

impl Complete {
    fn parse(note: &str) -> Option<Self> {
        let note = Note::parse(note).ok()?;
        Some(Self { checkpoint: Checkpoint::parse(&note.text).ok()?, note })
    }
}

pub struct Record {
    directory: Arc<DataDirectory>,
    file: Mutex<File>,
    newest: watch::Sender<Option<Complete>>,
}

/// Why a checkpoint was not signed.
#[derive(Debug, thiserror::Error)]
pub enum SignError {
    #[error("this node has signed a checkpoint of {signed} events, and no longer signs one of {asked}")]
    NotAbove { signed: u64, asked: u64 },
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl Record {
    /// Errors: the file is damaged. It must not be treated as missing, because this node might then sign two
    /// different histories.
    pub fn open(directory: Arc<DataDirectory>) -> anyhow::Result<Self> {
        last_signed(&directory)?;
        let file = File::read(&directory)?.unwrap_or_default();
        let newest = file.newest.as_deref().and_then(Complete::parse);
        Ok(Self { directory, file: Mutex::new(file), newest: watch::Sender::new(newest) })
    }

    pub fn newest(&self) -> watch::Receiver<Option<Complete>> {
        self.newest.subscribe()
    }

    pub fn signed(&self) -> Option<Checkpoint> {
        let file = self.file.lock();
        file.signed.as_deref().and_then(|text| Checkpoint::parse(text).ok())
    }

    fn write(&self, file: &mut File, next: File) -> Result<(), StorageError> {
        self.directory.write_checkpoints(&serde_json::to_vec(&next).unwrap_or_default())?;
        *file = next;
        Ok(())
    }

    /// Signs a checkpoint only if it is newer than every signed one, and stores it before the signature is returned.
    /// INVARIANT: P3
    pub fn sign(
        &self,
        checkpoint: &Checkpoint,
        sign: impl FnOnce(&str) -> String,
    ) -> Result<String, SignError> {
        let mut file = self.file.lock();
        let text = checkpoint.text();
        let last = file.signed.as_deref().and_then(|text| Checkpoint::parse(text).ok());
        if file.signed.as_deref() != Some(text.as_str()) {
            if let Some(last) = last
                && (last.origin.epoch, last.tree.size) >= (checkpoint.origin.epoch, checkpoint.tree.size)
            {
                return Err(SignError::NotAbove { signed: last.tree.size, asked: checkpoint.tree.size });
            }
            let next = File { signed: Some(text.clone()), newest: file.newest.clone() };
            self.write(&mut file, next)?;
        }
        Ok(sign(&text))
    }

    /// Stores a checkpoint that a majority signed, if it is newer than the stored one, or the same with more
    /// signatures.
    pub fn keep(&self, complete: Complete) -> Result<(), StorageError> {
        let mut file = self.file.lock();
        let better = self.newest.borrow().as_ref().is_none_or(|known| {
            let rank =
                |c: &Complete| (c.checkpoint.origin.epoch, c.checkpoint.tree.size, c.note.signatures.len());
            rank(&complete) > rank(known)
        });
        if better {
            let next = File { signed: file.signed.clone(), newest: Some(complete.note.to_string()) };
            self.write(&mut file, next)?;
            self.newest.send_replace(Some(complete));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::audit::merkle::TreeHead;
    use only1mcp_domain::ids::Digest;
    use only1mcp_proofs::{NoteSignature, Origin, SigningKey};
    use only1mcp_test_support::golden::golden;

    use super::*;

    #[test]
    fn checkpoints_file_format_is_stable() {
        let directory = tempfile::tempdir().unwrap();
        let directory = Arc::new(DataDirectory::open(directory.path()).unwrap());
        let of = |size| Checkpoint {
            origin: Origin { cluster: Digest([1; 32]), epoch: 2 },
            tree: TreeHead { size, root: Digest([3; 32]) },
            chain: Digest([4; 32]),
        };
        let text = of(7).text();
        let signatures = vec![NoteSignature::ed25519("n", &SigningKey::from_seed([5; 32]), &text)];
        let complete = Complete { checkpoint: of(7), note: Note { text, signatures } };
        let record = Record::open(directory.clone()).unwrap();
        record.sign(&of(8), str::to_owned).unwrap();
        record.keep(complete.clone()).unwrap();
        let stored = golden("checkpoints.v1.json", &directory.checkpoints().unwrap().unwrap());
        directory.write_checkpoints(&stored).unwrap();
        let record = Record::open(directory).unwrap();
        assert_eq!((record.signed(), record.newest().borrow().clone()), (Some(of(8)), Some(complete)));
    }

    #[test]
    fn older_or_different_checkpoint_is_never_signed() {
        let directory = tempfile::tempdir().unwrap();
        let at = |epoch, size, root| Checkpoint {
            origin: Origin { cluster: Digest([1; 32]), epoch },
            tree: TreeHead { size, root: Digest([root; 32]) },
            chain: Digest([root; 32]),
        };
        let open = || Record::open(Arc::new(DataDirectory::open(directory.path()).unwrap())).unwrap();
        let sign = |record: &Record, checkpoint| record.sign(&checkpoint, str::to_owned);
        let record = open();
        assert!(sign(&record, at(1, 7, 1)).is_ok());
        drop(record);
        let record = open();
        assert!(sign(&record, at(1, 7, 1)).is_ok(), "the same again");
        for refused in [at(1, 7, 2), at(1, 6, 1), at(1, 1, 1)] {
            assert!(matches!(sign(&record, refused), Err(SignError::NotAbove { signed: 7, .. })));
        }
        assert!(sign(&record, at(1, 8, 3)).is_ok());
        assert!(sign(&record, at(2, 5, 4)).is_ok(), "a new epoch may begin with less");
        assert!(sign(&record, at(1, 9, 4)).is_err(), "there is no way back from an epoch");
    }
}
