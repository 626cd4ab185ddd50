//! The interface of the row store: an ordered map on disk that holds the state machine's rows.

use std::collections::BTreeSet;

use crate::error::{StorageError, data_keys_unavailable};

/// Rows to write; `None` deletes.
pub type Rows = Vec<(Vec<u8>, Option<Vec<u8>>)>;

/// A row: key and value.
pub type Row = (Vec<u8>, Vec<u8>);

/// An ordered map of bytes on disk, with one writer. Every row carries a checksum that is checked at each read.
pub trait Engine: Send + Sync + 'static {
    /// Writes all rows or none. With `durable`, they are on disk on return. Otherwise a later durable write or
    /// [`Engine::sync`] makes them durable, in order.
    /// Errors: `TooLarge` and `Refused` change nothing; after any other the engine is closed.
    fn write(&self, rows: Rows, durable: bool) -> Result<(), StorageError>;

    /// Makes everything written so far durable.
    fn sync(&self) -> Result<(), StorageError>;

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError>;

    /// Returns at most `limit` rows with `from <= key < to`, ascending. This is not a snapshot: a concurrent write may
    /// be visible in part.
    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Row>, StorageError>;

    /// Returns at most `limit` rows with `from <= key < to`, descending from `to`.
    fn scan_back(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Row>, StorageError>;

    /// Replaces all rows by `rows`, durably. Rows that ascend by key are fastest. A crash leaves either the old content
    /// or a store marked incomplete, for which [`Engine::is_complete`] returns false at the next start.
    fn replace_all(&self, rows: Box<dyn Iterator<Item = Row> + Send + '_>) -> Result<(), StorageError> {
        self.replace_with(Box::new(rows.map(Ok)))
    }

    /// Like [`Engine::replace_all`] for rows whose reading may fail. At the first error nothing is
    /// replaced.
    fn replace_with(
        &self,
        rows: Box<dyn Iterator<Item = Result<Row, StorageError>> + Send + '_>,
    ) -> Result<(), StorageError>;

    /// Whether the store holds all its rows. It does not after an interrupted `replace_all`, or after damaged content
    /// was discarded: then it is empty and refuses writes until `replace_all`.
    fn is_complete(&self) -> Result<bool, StorageError>;

    /// Whether an error has closed the engine. Never waits for the disk.
    fn is_closed(&self) -> bool;

    /// The approximate size on disk. Units: bytes.
    fn size_bytes(&self) -> u64;

    /// Re-encrypts, under the current data key, those of the next `limit` rows after `after` that are under an older
    /// one. The result is durable only after [`Engine::sync`]. A store without encryption has nothing to do.
    fn reencrypt(&self, after: &[u8], limit: usize) -> Result<Reencrypted, StorageError> {
        let _ = (after, limit);
        Ok(Reencrypted::default())
    }

    /// Returns the data keys that encrypt the next `limit` rows after `after`. The last step includes the key of the
    /// tally of rows.
    fn sealed_under(&self, after: &[u8], limit: usize) -> Result<KeysInUse, StorageError> {
        let _ = (after, limit);
        Err(data_keys_unavailable("row store"))
    }

    /// Returns the tally of rows as it is stored; `None` in a store without one.
    fn stored_tally(&self) -> Result<Option<Vec<u8>>, StorageError> {
        Ok(None)
    }
}

/// One step of listing the data keys that encrypt rows.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KeysInUse {
    /// The row key after which the next step begins; `None` at the end.
    pub next: Option<Vec<u8>>,
    /// The number of rows examined.
    pub rows: usize,
    pub keys: BTreeSet<u32>,
}

/// One step of re-encrypting rows under the current data key.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Reencrypted {
    /// The row key after which the next step begins; `None` at the end.
    pub next: Option<Vec<u8>>,
    /// The number of rows examined.
    pub rows: usize,
    /// The size of the rows written again. Units: bytes.
    pub bytes: usize,
}
