//! [`RowGuard`]: authenticates the tally of all rows with a key, to detect the rollback of a row.
//!
//! An encrypted row is bound to its position but not to a time. The tally sums a keyed fingerprint of every stored
//! row, and is itself encrypted. Without the key nobody can compute the sum for other rows, or see how a change
//! affected it. An attacker could only roll back all rows together with their tally, which the log and the cluster's
//! records of this node reveal.

use std::fmt;
use std::sync::Arc;

use super::encryptor::{Encryptor, Kind};
use crate::error::StorageError;

/// Computes fingerprints of rows and encrypts their tally, if it has a key.
#[derive(Clone, Default)]
pub struct RowGuard(Option<Arc<Encryptor>>);

impl fmt::Debug for RowGuard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RowGuard").field(&self.0.is_some()).finish()
    }
}

impl RowGuard {
    /// Returns a guard without a key, which protects against bit rot only.
    pub fn plain() -> Self {
        Self(None)
    }

    pub fn keyed(encryptor: Arc<Encryptor>) -> Self {
        Self(Some(encryptor))
    }

    /// Returns the keyed fingerprint of a row; `None` without a key.
    pub(crate) fn fingerprint(&self, stored_key: &[u8], stored: &[u8]) -> Option<u64> {
        let encryptor = self.0.as_ref()?;
        let length = u64::try_from(stored_key.len()).unwrap_or(u64::MAX).to_le_bytes();
        Some(encryptor.fingerprint(&[length.as_slice(), stored_key, stored].concat()))
    }

    pub(crate) fn seal(&self, tally: Vec<u8>) -> Result<Vec<u8>, StorageError> {
        self.0.as_ref().map_or(Ok(tally.clone()), |encryptor| encryptor.seal(Kind::Tally, &[], &tally))
    }

    pub(crate) fn open(&self, stored: &[u8]) -> Result<Vec<u8>, StorageError> {
        self.0
            .as_ref()
            .map_or_else(|| Ok(stored.to_vec()), |encryptor| encryptor.open(Kind::Tally, &[], stored))
    }
}
