//! The progress of re-encryption under the current data key.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::encryption::unused_keys::KeyUsage;

/// The progress of re-encryption, counted since the node started.
#[derive(Default)]
pub struct Progress {
    pub(super) under_way: AtomicBool,
    pub(super) rows: AtomicU64,
    pub(super) segments: AtomicU64,
    pub(super) bytes: AtomicU64,
    pub(super) rounds: AtomicU64,
    pub(super) dropped: AtomicU64,
    /// The places that use each key, as of the last check.
    pub(super) named: Mutex<KeyUsage>,
}

/// A snapshot of [`Progress`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReencryptionStatus {
    pub under_way: bool,
    /// Rows checked.
    pub rows: u64,
    pub segments: u64,
    /// Bytes re-encrypted.
    pub bytes: u64,
    /// Completed rounds.
    pub rounds: u64,
    /// Data keys dropped because nothing used them.
    pub dropped: u64,
}

impl Progress {
    pub fn status(&self) -> ReencryptionStatus {
        ReencryptionStatus {
            under_way: self.under_way.load(Ordering::Relaxed),
            rows: self.rows.load(Ordering::Relaxed),
            segments: self.segments.load(Ordering::Relaxed),
            bytes: self.bytes.load(Ordering::Relaxed),
            rounds: self.rounds.load(Ordering::Relaxed),
            dropped: self.dropped.load(Ordering::Relaxed),
        }
    }

    /// Returns the places that use the data key, as of the last check.
    pub fn named(&self, key: u32) -> Vec<String> {
        let named = self.named.lock();
        named.get(&key).into_iter().flatten().map(|place| (*place).to_owned()).collect()
    }
}
