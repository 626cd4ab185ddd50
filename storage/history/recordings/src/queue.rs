//! The recordings that wait in memory to be encrypted and written.

use only1mcp_cluster::RecordedText;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::time::TimestampMs;
use parking_lot::Mutex;

/// The most that may wait, in bytes. More is dropped, so that a slow disk delays no call.
pub const QUEUE_BYTES_MAX: u64 = 64 << 20;
/// What a waiting recording takes besides its text.
const OVERHEAD_BYTES: u64 = 512;

pub(crate) struct Pending {
    pub(crate) tenant: TenantId,
    pub(crate) caller: (TenantId, PrincipalId),
    pub(crate) admitted_at: TimestampMs,
    pub(crate) expires_at: TimestampMs,
    pub(crate) content: RecordedText,
}

#[derive(Default)]
struct Waiting {
    recordings: Vec<Pending>,
    bytes: u64,
}

#[derive(Default)]
pub(crate) struct Queue(Mutex<Waiting>);

impl Queue {
    /// Returns the bytes that wait now; `None` if there is no room for the recording.
    pub(crate) fn push(&self, pending: Pending) -> Option<u64> {
        let mut waiting = self.0.lock();
        let bytes = waiting.bytes + OVERHEAD_BYTES + pending.content.text.len() as u64;
        if bytes > QUEUE_BYTES_MAX {
            return None;
        }
        waiting.bytes = bytes;
        waiting.recordings.push(pending);
        Some(bytes)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.lock().recordings.is_empty()
    }

    pub(crate) fn take(&self) -> Vec<Pending> {
        std::mem::take(&mut *self.0.lock()).recordings
    }
}
