//! The port through which backups read the node's state and segments.

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use only1mcp_domain::ids::{AuditIndex, Digest};
use tokio::time::Instant;

use crate::ports::{AuditReadError, ReadError};

/// An image of the state at one log index, as a stream of frames.
pub struct BackupImage {
    pub log_index: u64,
    /// An error ends the stream and makes the image useless.
    pub frames: BoxStream<'static, Result<Bytes, String>>,
}

/// Reads this node's state and its audit segments.
pub trait BackupPort: Send + Sync + 'static {
    /// Makes an image of a state that has applied everything up to `log_index_min`.
    fn image(&self, log_index_min: u64, deadline: Instant) -> BoxFuture<'_, Result<BackupImage, ReadError>>;

    /// Reads at most `limits::SEGMENT_CHUNK_BYTES_MAX` bytes, from `offset` on, of the segment that begins with
    /// `first`. Returns no bytes at the end of the segment, and `None` if this node has no such segment.
    fn segment(
        &self,
        first: AuditIndex,
        address: Digest,
        offset: u64,
    ) -> BoxFuture<'_, Result<Option<Bytes>, AuditReadError>>;
}
