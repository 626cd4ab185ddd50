//! A node's input to a backup: its state at one log index, and the audit segments.

use bytes::Bytes;
use only1mcp_cluster::ReadError;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::CompressedFrame;
use openraft::async_runtime::WatchReceiver as _;
use tokio::time::{Duration, Instant, sleep_until};

use crate::handle::Handle;
use crate::snapshot::FrameStream;
use crate::trail::TrailError;

const SNAPSHOT_POLL: Duration = Duration::from_millis(20);

/// The state at one log index, as a stream of snapshot frames. Only shared maps are cloned to begin with.
pub struct StateImage {
    pub log_index: u64,
    pub frames: FrameStream,
}

impl Handle {
    /// Returns an image of this node's state at `index` or later.
    /// Errors: `Behind` when `index` is not applied by the deadline.
    pub async fn state_image(&self, index: u64, deadline: Instant) -> Result<StateImage, ReadError> {
        self.wait_applied(index, deadline).await?;
        let stopped = |detail: String| ReadError::Stopped { detail };
        loop {
            let found = self.raft().get_snapshot().await.map_err(|error| stopped(error.to_string()))?;
            let at = found.as_ref().and_then(|found| found.meta.last_log_id.as_ref()).map(|id| id.index);
            match (found, at) {
                (Some(found), Some(log_index)) if log_index >= index => {
                    return Ok(StateImage { log_index, frames: found.snapshot.into_frames() });
                }
                _ if Instant::now() >= deadline => return Err(ReadError::Behind { wanted: index }),
                // Takes a new snapshot point. If one is being made already, it is waited for.
                _ => self.snapshot_now().await.map_err(stopped)?,
            }
            let mut metrics = self.raft().metrics();
            let point_taken = async {
                loop {
                    let at = metrics.borrow_watched().snapshot.as_ref().map_or(0, |id| id.index);
                    if at >= index || metrics.changed().await.is_err() {
                        return;
                    }
                }
            };
            tokio::select! {
                () = point_taken => {}
                () = sleep_until(deadline.min(Instant::now() + SNAPSHOT_POLL)) => {}
            }
        }
    }

    /// Returns a chunk of the segment that begins with `first`, or of its cost file. It is empty past the end, and `None` if this node does
    /// not know the segment.
    /// Errors: this node lacks the segment, or its copy is damaged and is being fetched again.
    pub async fn segment_chunk(
        &self,
        first: AuditIndex,
        address: Digest,
        offset: u64,
    ) -> Result<Option<Bytes>, TrailError> {
        let trail = self.trail();
        self.with_archive(|| trail.chunk(first, &address, offset)).await
    }

    /// Like [`Handle::segment_chunk`], without decompressing. `None` also if no compressed frame begins at `offset`.
    pub async fn segment_frame(
        &self,
        first: AuditIndex,
        address: Digest,
        offset: u64,
    ) -> Result<Option<CompressedFrame>, TrailError> {
        let trail = self.trail();
        let read = || trail.read_file(first, &address, |_| trail.files().read_frame(&address, offset));
        Ok(self.with_archive(read).await?.flatten())
    }
}
