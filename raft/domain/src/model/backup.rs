//! What the cluster knows about its scheduled backups.

use crate::hash::Sha3;
use crate::ids::{Digest, NodeId};
use crate::state::Cluster;

/// The time that a backup and a failover may take before the recovery point is overdue.
const GRACE_MS: u64 = 5 * 60_000;

/// The progress of [`crate::model::JobId::Backup`]. Times are log times, and 0 means never.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BackupStatus {
    /// The node that began the last run, and whose configuration has the schedule.
    pub node: NodeId,
    pub interval_ms: u64,
    pub is_running: bool,
    /// The name of the newest verified backup after which the key table was saved.
    pub recovery_backup: String,
    /// That backup holds everything that was committed before this time.
    pub recovery_point_ms: u64,
    /// The time of the newest verified backup.
    pub backup_at_ms: u64,
    pub key_table_at_ms: u64,
}

impl BackupStatus {
    /// Returns the age of the recovery point; `None` if there is none, or if a wrong clock has dated it in the future.
    pub fn age_ms(&self, now_ms: u64) -> Option<u64> {
        now_ms.checked_sub(self.recovery_point_ms).filter(|_| self.recovery_point_ms > 0)
    }

    /// An older recovery point is overdue.
    pub fn age_ms_max(&self) -> u64 {
        self.interval_ms.saturating_mul(2).saturating_add(GRACE_MS)
    }
}

/// Reports that a run begins or has ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BackupReport {
    /// The assignment by which the proposer holds the job.
    pub fence: u64,
    /// `None` ends the schedule.
    pub status: Option<BackupStatus>,
    /// Why the run failed; empty if it did not.
    pub error: String,
}

impl Cluster {
    /// Returns a public value that this cluster shares with all that are restored from it, and with no other.
    pub fn lineage(&self) -> Digest {
        Sha3::digest([b"only1mcp lineage ".as_slice(), self.key_hash_key.0.as_slice()].concat())
    }
}
