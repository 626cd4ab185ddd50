//! The keys of the archive. Each covers a range of the audit trail, so every state that knows a segment, such as an old
//! backup, also has its key, whenever and by whomever the segment is uploaded.

use crate::command::Secret32;
use crate::ids::AuditIndex;
use crate::state::Cluster;
use crate::time::TimestampMs;

/// A key from a rotation. The first key is not stored, but derived from `Cluster::key_hash_key`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ArchiveKey {
    /// The key encrypts the segments that end after this event.
    pub after: AuditIndex,
    pub created_at: TimestampMs,
    pub key: Secret32,
}

impl Cluster {
    /// Returns the number of the newest archive key. The first has 1.
    pub fn archive_key_number(&self) -> u32 {
        u32::try_from(self.archive_keys.len()).unwrap_or(u32::MAX).saturating_add(1)
    }

    /// Returns the key of the segment that ends with the event `last`; `None` for the first key.
    pub fn rotated_archive_key(&self, last: AuditIndex) -> Option<&Secret32> {
        self.archive_keys.iter().rev().find(|key| key.after < last).map(|key| &key.key)
    }
}
