//! The file `guard`, which holds what a truncated log cannot: how long it was, its vote, and that it was truncated.
//!
//! The file is overwritten in place and fits into one sector, so a write is atomic and needs no free space. Older
//! versions ignore it.
//!
//! Shape: nine big-endian u64, then their CRC-32: version, end, is open, has vote, term, node, kind of damage, committed
//! index, first lost event.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;

use parking_lot::Mutex;

use super::anchor::Anchor;
use crate::error::StorageError;
use crate::files::{read_if_exists, write_atomic};
use crate::raft_log::LogDamage;

const VERSION: u64 = 1;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Guarded {
    /// An offset up to which the log was synced. After a power failure it may be an earlier one.
    pub end: u64,
    /// Whether the last file ends with preallocated space. Its absence then shows a truncation, even if `end` lags.
    pub is_open: bool,
    /// The term and node of the vote.
    pub vote: Option<(u64, u64)>,
    pub damage: Option<LogDamage>,
}

pub(super) struct Guard {
    path: PathBuf,
    file: File,
    content: Mutex<Guarded>,
    pub anchor: Option<Anchor>,
}

impl Guard {
    /// Opens or creates the file. `begun`: whether the log existed before this start.
    pub fn open(path: PathBuf, begun: bool) -> Result<Self, StorageError> {
        let stored = read_if_exists(&path)?.filter(|_| begun);
        let content = match stored.as_deref().and_then(Guarded::decode) {
            Some(content) => content,
            None => {
                // An unreadable file may have recorded any loss.
                let content = Guarded { damage: stored.map(|_| LogDamage::RolledBack), ..Guarded::default() };
                write_atomic(&path, &content.encode())?;
                content
            }
        };
        let file =
            OpenOptions::new().write(true).open(&path).map_err(|e| StorageError::io("open", &path, e))?;
        Ok(Self { path, file, content: Mutex::new(content), anchor: None })
    }

    pub fn get(&self) -> Guarded {
        *self.content.lock()
    }

    /// Changes the file. It is durable on return, unless only `end` has grown, as it does with every group.
    pub fn update(&self, change: impl FnOnce(&mut Guarded)) -> Result<(), StorageError> {
        let mut content = self.content.lock();
        let before = *content;
        change(&mut content);
        let after = *content;
        if after != before {
            self.file
                .write_all_at(&after.encode(), 0)
                .map_err(|e| StorageError::io("write", &self.path, e))?;
        }
        drop(content);
        if after == (Guarded { end: before.end.max(after.end), ..before }) {
            return Ok(());
        }
        self.file.sync_data().map_err(|e| StorageError::io("fdatasync", &self.path, e))
    }

    /// Records that the end of the log is lost. Call it before removing the evidence.
    // INVARIANT: P6
    pub fn record_truncation(&self) -> Result<(), StorageError> {
        self.update(|content| {
            // The log of an older version has no second copy of its vote.
            let damage = if content.end == 0 { LogDamage::RolledBack } else { LogDamage::Truncated };
            content.damage.get_or_insert(damage);
        })
    }
}

impl Guarded {
    fn encode(&self) -> Vec<u8> {
        let (term, node) = self.vote.unwrap_or_default();
        let (kind, committed, event) = match self.damage {
            None => (0, 0, 0),
            Some(LogDamage::Truncated) => (1, 0, 0),
            Some(LogDamage::RolledBack) => (2, 0, 0),
            Some(LogDamage::Overwritten { committed, first_event }) => {
                (3, committed, first_event.unwrap_or(0))
            }
        };
        let (is_open, has_vote) = (u64::from(self.is_open), u64::from(self.vote.is_some()));
        let numbers = [VERSION, self.end, is_open, has_vote, term, node, kind, committed, event];
        let mut bytes = numbers.map(u64::to_be_bytes).as_flattened().to_vec();
        bytes.extend(crc32fast::hash(&bytes).to_be_bytes());
        bytes
    }

    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (body, checksum) = bytes.split_last_chunk::<4>()?;
        let numbers = <[[u8; 8]; 9]>::try_from(body.as_chunks::<8>().0).ok()?;
        let [version, end, is_open, has_vote, term, node, kind, committed, event] =
            numbers.map(u64::from_be_bytes);
        if version != VERSION || crc32fast::hash(body) != u32::from_be_bytes(*checksum) {
            return None;
        }
        let damage = match kind {
            0 => None,
            1 => Some(LogDamage::Truncated),
            2 => Some(LogDamage::RolledBack),
            3 => Some(LogDamage::Overwritten { committed, first_event: (event > 0).then_some(event) }),
            _ => return None,
        };
        Some(Self { end, is_open: is_open == 1, vote: (has_vote == 1).then_some((term, node)), damage })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Persisted: these bytes never change.
    #[test]
    fn golden_bytes_of_the_guard() {
        for (damage, numbers) in [
            (None, [0, 0, 0]),
            (Some(LogDamage::Truncated), [1, 0, 0]),
            (Some(LogDamage::RolledBack), [2, 0, 0]),
            (Some(LogDamage::Overwritten { committed: 8, first_event: Some(9) }), [3, 8, 9]),
        ] {
            let content = Guarded { end: 700, is_open: true, vote: Some((5, 6)), damage };
            let mut bytes: Vec<u8> =
                [1, 700, 1, 1, 5, 6].into_iter().chain(numbers).flat_map(u64::to_be_bytes).collect();
            bytes.extend(crc32fast::hash(&bytes).to_be_bytes());
            assert_eq!(content.encode(), bytes);
            assert_eq!(Guarded::decode(&bytes), Some(content));
            bytes[15] ^= 1;
            assert_eq!(Guarded::decode(&bytes), None);
        }
    }
}
