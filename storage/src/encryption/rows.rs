//! [`EncryptedEngine`]: rows with encrypted values, and with hidden keys where those name persons.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use only1mcp_domain::limits::{ROW_BYTES_MAX, ROW_KEY_BYTES_MAX};
use only1mcp_domain::row::Table;

use super::encryptor::{CiphertextHeader, Encryptor, Kind, data_key_of};
use crate::engine::{Engine, KeysInUse, Reencrypted, Row, Rows};
use crate::error::StorageError;
use crate::panic_safety::{PoisoningMutex, lock};

/// Tables whose keys hold ids of principals, which may be email addresses. Their rows are stored in no meaningful
/// order: see [`EncryptedEngine::scan`].
const HIDDEN: &[Table] = &[Table::Principals, Table::Accounts, Table::Subjects];

/// A key after all stored keys: no table has this number.
const END_OF_ROWS: &[u8] = &[0xff];

/// Encrypts the rows of the engine `E`. In a hidden table a scan may begin only at the table's start or right after a
/// key that a scan returned (that key and one zero byte). It returns rows in the order of their pseudonyms.
pub struct EncryptedEngine<E> {
    inner: E,
    encryptor: Arc<Encryptor>,
    /// Held while rows are written, so that a row that is re-encrypted does not replace a newer one.
    writing: PoisoningMutex<()>,
    closed: AtomicBool,
}

fn is_hidden(key: &[u8]) -> bool {
    key.len() > 1 && key.first().is_some_and(|table| HIDDEN.iter().any(|hidden| hidden.number() == *table))
}

/// Checks the size of a row before encryption.
/// Errors: `TooLarge`.
fn check_plain_row(key: &[u8], value: &[u8]) -> Result<(), StorageError> {
    if key.len() > ROW_KEY_BYTES_MAX {
        return Err(StorageError::TooLarge { what: "row key", max: ROW_KEY_BYTES_MAX });
    }
    if value.len() > ROW_BYTES_MAX {
        return Err(StorageError::TooLarge { what: "row", max: ROW_BYTES_MAX });
    }
    Ok(())
}

impl<E: Engine> EncryptedEngine<E> {
    pub fn new(inner: E, encryptor: Arc<Encryptor>) -> Self {
        Self { inner, encryptor, writing: PoisoningMutex::default(), closed: AtomicBool::new(false) }
    }

    fn stored_key(&self, key: &[u8]) -> Vec<u8> {
        match key.first() {
            Some(table) if is_hidden(key) => {
                let mut out = vec![*table];
                out.extend(self.encryptor.pseudonym(key));
                out
            }
            _ => key.to_vec(),
        }
    }

    /// Converts the begin or end of a scan to a stored key.
    fn stored_bound(&self, key: &[u8]) -> Result<Vec<u8>, StorageError> {
        if !is_hidden(key) {
            return Ok(key.to_vec());
        }
        match key.split_last() {
            Some((0, given)) => Ok([self.stored_key(given).as_slice(), &[0]].concat()),
            _ => {
                let detail =
                    "this table can only be scanned from its start or after a returned key".to_owned();
                Err(StorageError::Refused { operation: "scan", detail })
            }
        }
    }

    fn seal(&self, key: &[u8], value: &[u8]) -> Result<Row, StorageError> {
        check_plain_row(key, value)?;
        if !is_hidden(key) {
            return Ok((key.to_vec(), self.encryptor.seal(Kind::Row, key, value)?));
        }
        let stored = self.stored_key(key);
        let too_large = |_| StorageError::TooLarge { what: "row key", max: ROW_KEY_BYTES_MAX };
        let length = u16::try_from(key.len()).map_err(too_large)?.to_le_bytes();
        let plain = [length.as_slice(), key, value].concat();
        let sealed = self.encryptor.seal(Kind::Row, &stored, &plain)?;
        Ok((stored, sealed))
    }

    fn open(&self, (stored, sealed): Row) -> Result<Row, StorageError> {
        let plain = self.encryptor.open(Kind::Row, &stored, &sealed)?;
        if !is_hidden(&stored) {
            return Ok((stored, plain));
        }
        let (key, value) = split(&plain).ok_or_else(|| StorageError::Corrupt {
            what: "sealed row".into(),
            detail: "its key is missing".into(),
        })?;
        Ok((key.to_vec(), value.to_vec()))
    }

    fn check(&self) -> Result<(), StorageError> {
        if self.closed.load(Ordering::Acquire) { Err(StorageError::Closed) } else { Ok(()) }
    }

    /// Returns `opened` unchanged, and closes the engine where a row cannot be decrypted.
    fn close_on_failure<T>(&self, opened: Result<T, StorageError>) -> Result<T, StorageError> {
        if opened.as_ref().is_err_and(StorageError::closes) {
            self.closed.store(true, Ordering::Release);
        }
        opened
    }
}

fn split(plain: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = plain.split_first_chunk::<2>()?;
    rest.split_at_checked(usize::from(u16::from_le_bytes(*length)))
}

impl<E: Engine> Engine for EncryptedEngine<E> {
    fn write(&self, rows: Rows, durable: bool) -> Result<(), StorageError> {
        self.check()?;
        let seal = |(key, value): (Vec<u8>, Option<Vec<u8>>)| match value {
            Some(value) => self.seal(&key, &value).map(|(key, value)| (key, Some(value))),
            None => {
                check_plain_row(&key, &[])?;
                Ok((self.stored_key(&key), None))
            }
        };
        let _alone = lock(&self.writing)?;
        let _hold = self.encryptor.hold();
        let sealed = rows.into_iter().map(seal).collect::<Result<Rows, StorageError>>()?;
        self.inner.write(sealed, durable)
    }

    fn sync(&self) -> Result<(), StorageError> {
        self.inner.sync()
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.check()?;
        let stored = self.stored_key(key);
        let Some(sealed) = self.inner.get(&stored)? else { return Ok(None) };
        self.close_on_failure(self.open((stored, sealed))).map(|(_, value)| Some(value))
    }

    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Row>, StorageError> {
        self.check()?;
        let found = self.inner.scan(&self.stored_bound(from)?, &self.stored_bound(to)?, limit)?;
        self.close_on_failure(found.into_iter().map(|row| self.open(row)).collect())
    }

    fn scan_back(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Row>, StorageError> {
        self.check()?;
        let found = self.inner.scan_back(&self.stored_bound(from)?, &self.stored_bound(to)?, limit)?;
        self.close_on_failure(found.into_iter().map(|row| self.open(row)).collect())
    }

    fn replace_with(
        &self,
        rows: Box<dyn Iterator<Item = Result<Row, StorageError>> + Send + '_>,
    ) -> Result<(), StorageError> {
        let _alone = lock(&self.writing)?;
        let _hold = self.encryptor.hold();
        // This works on a closed engine too: rows that cannot be decrypted are replaced with all others.
        self.inner.replace_with(Box::new(rows.map(|row| {
            let (key, value) = row?;
            self.seal(&key, &value)
        })))?;
        self.closed.store(false, Ordering::Release);
        Ok(())
    }

    fn is_complete(&self) -> Result<bool, StorageError> {
        self.inner.is_complete()
    }

    fn reencrypt(&self, after: &[u8], limit: usize) -> Result<Reencrypted, StorageError> {
        let _alone = lock(&self.writing)?;
        self.check()?;
        let from = [after, &[0]].concat();
        let found = self.inner.scan(if after.is_empty() { &[] } else { &from }, END_OF_ROWS, limit)?;
        let mut out = Reencrypted { rows: found.len(), ..Reencrypted::default() };
        if found.len() == limit {
            out.next = found.last().map(|(key, _)| key.clone());
        }
        let _hold = self.encryptor.hold();
        let current = self.encryptor.current();
        let mut anew = Vec::new();
        for (stored, sealed) in found {
            if CiphertextHeader::of(&sealed).is_some_and(|head| head.data_key == current) {
                continue;
            }
            let plain = self.close_on_failure(self.encryptor.open(Kind::Row, &stored, &sealed))?;
            let sealed = self.encryptor.seal_again(Kind::Row, &stored, &plain)?;
            out.bytes = out.bytes.saturating_add(sealed.len());
            anew.push((stored, Some(sealed)));
        }
        if !anew.is_empty() {
            self.inner.write(anew, false)?;
        }
        Ok(out)
    }

    fn sealed_under(&self, after: &[u8], limit: usize) -> Result<KeysInUse, StorageError> {
        self.check()?;
        let from = [after, &[0]].concat();
        let found = self.inner.scan(if after.is_empty() { &[] } else { &from }, END_OF_ROWS, limit)?;
        let mut out = KeysInUse { rows: found.len(), ..KeysInUse::default() };
        if found.len() == limit {
            out.next = found.last().map(|(key, _)| key.clone());
        } else if let Some(tally) = self.inner.stored_tally()? {
            out.keys.insert(data_key_of(&tally, "tally of rows")?);
        }
        for (_, sealed) in &found {
            out.keys.insert(data_key_of(sealed, "row")?);
        }
        Ok(out)
    }

    fn is_closed(&self) -> bool {
        self.closed.load(Ordering::Acquire) || self.inner.is_closed()
    }

    fn size_bytes(&self) -> u64 {
        self.inner.size_bytes()
    }
}
