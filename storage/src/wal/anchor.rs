//! A file outside the log's directory that records how far the log was synced. It exposes an earlier copy of that
//! directory, whose own `guard` is as old as its entries.
//!
//! It is written after each sync of the log and before the acknowledgment, but is not synced itself. So a power failure
//! can leave it behind the log, and never ahead.
//!
//! Shape: a big-endian u64, then its CRC-32. Anything else counts as 0.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;

use super::guard::Guard;
use crate::error::StorageError;
use crate::files::{read_if_exists, write_atomic};
use crate::raft_log::LogDamage;

pub(super) struct Anchor {
    path: PathBuf,
    file: File,
}

impl Anchor {
    /// Records a rollback in `guard` if the log once reached beyond `end`, and then resets the file to `end`.
    // INVARIANT: P6
    pub fn open(path: PathBuf, end: u64, guard: &Guard) -> Result<Self, StorageError> {
        let reached = read_if_exists(&path)?.as_deref().and_then(decode);
        guard.update(|content| {
            // A guard that is as recent as this file has kept the vote, so the log was only truncated.
            if reached > Some(end.max(content.end))
                && matches!(content.damage, None | Some(LogDamage::Truncated))
            {
                content.damage = Some(LogDamage::RolledBack);
            }
        })?;
        if reached.is_none_or(|reached| reached > end) {
            write_atomic(&path, &encode(end))?;
        }
        let file =
            OpenOptions::new().write(true).open(&path).map_err(|e| StorageError::io("open", &path, e))?;
        Ok(Self { path, file })
    }

    /// Records that the log is synced up to `end`.
    pub fn advance(&self, end: u64) -> Result<(), StorageError> {
        self.file.write_all_at(&encode(end), 0).map_err(|e| StorageError::io("write", &self.path, e))
    }
}

fn encode(end: u64) -> Vec<u8> {
    let end = end.to_be_bytes();
    end.into_iter().chain(crc32fast::hash(&end).to_be_bytes()).collect()
}

fn decode(bytes: &[u8]) -> Option<u64> {
    let end = u64::from_be_bytes(*bytes.first_chunk::<8>()?);
    (encode(end) == bytes).then_some(end)
}
