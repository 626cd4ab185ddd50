//! [`EncryptedJournal`]: a journal with encrypted records, each bound to its position.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use only1mcp_domain::limits::JOURNAL_RECORD_BYTES_MAX;

use super::encryptor::{Encryptor, Kind, data_key_of};
use crate::error::StorageError;
use crate::journal::{Journal, JournalPosition};
use crate::panic_safety::{PoisoningMutex, lock};
use crate::raft_log::Flushed;

/// Encrypts the records of the journal `J`.
pub struct EncryptedJournal<J> {
    inner: J,
    encryptor: Arc<Encryptor>,
    /// Held from reading the next position until the record is appended there, so that no other append comes in
    /// between. It holds the data key of the last record.
    appending: PoisoningMutex<Option<u32>>,
    closed: AtomicBool,
}

impl<J: Journal> EncryptedJournal<J> {
    pub fn new(inner: J, encryptor: Arc<Encryptor>) -> Self {
        Self { inner, encryptor, appending: PoisoningMutex::default(), closed: AtomicBool::new(false) }
    }

    fn check(&self) -> Result<(), StorageError> {
        if self.closed.load(Ordering::Acquire) { Err(StorageError::Closed) } else { Ok(()) }
    }

    fn close(&self, error: StorageError) -> StorageError {
        self.closed.store(true, Ordering::Release);
        error
    }
}

impl<J: Journal> Journal for EncryptedJournal<J> {
    fn append(&self, record: Bytes, flushed: Flushed) -> Result<JournalPosition, StorageError> {
        self.check()?;
        if record.len() > JOURNAL_RECORD_BYTES_MAX {
            return Err(StorageError::TooLarge { what: "journal record", max: JOURNAL_RECORD_BYTES_MAX });
        }
        let mut last_key = lock(&self.appending)?;
        let next = self.inner.next()?;
        let hold = self.encryptor.hold();
        let sealed = self.encryptor.seal(Kind::Journal, &next.0.to_be_bytes(), &record)?;
        // An old data key is dropped only when no file needs it, and a journal may take years to fill one.
        let key = data_key_of(&sealed, "journal record")?;
        if last_key.replace(key).is_some_and(|last| last != key) {
            self.inner.begin_file();
        }
        let on_disk: Flushed = Box::new(move |result| {
            drop(hold);
            flushed(result);
        });
        let position = self.inner.append(sealed.into(), on_disk)?;
        if position == next {
            return Ok(position);
        }
        let detail = format!("a record got position {} instead of {}", position.0, next.0);
        Err(self.close(StorageError::Corrupt { what: "journal".into(), detail }))
    }

    fn next(&self) -> Result<JournalPosition, StorageError> {
        self.inner.next()
    }

    fn read_after(&self, after: JournalPosition) -> Result<Vec<(JournalPosition, Bytes)>, StorageError> {
        self.check()?;
        let open = |(position, record): (JournalPosition, Bytes)| {
            let plain = self.encryptor.open(Kind::Journal, &position.0.to_be_bytes(), &record)?;
            Ok((position, plain.into()))
        };
        let records = self.inner.read_after(after)?;
        let mut last_key = lock(&self.appending)?;
        // The first record counts, because a file of an earlier version may mix keys.
        *last_key = last_key.or_else(|| data_key_of(&records.first()?.1, "journal record").ok());
        drop(last_key);
        let opened: Result<Vec<_>, StorageError> = records.into_iter().map(open).collect();
        opened.map_err(|error| self.close(error))
    }

    fn discard(&self, upto: JournalPosition) -> Result<(), StorageError> {
        self.inner.discard(upto)
    }

    /// Includes discarded records whose file still exists.
    fn sealed_under(&self) -> Result<BTreeSet<u32>, StorageError> {
        self.check()?;
        let records = self.inner.read_after(JournalPosition(0))?;
        records.iter().map(|(_, record)| data_key_of(record, "journal record")).collect()
    }

    fn truncated_at_open(&self) -> Option<String> {
        self.inner.truncated_at_open()
    }
}
