//! The port through which backups read the node's state and segments.

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_proto::admin::ReadSegmentResponse;
use tokio::time::Instant;

use crate::ports::{AuditReadError, ReadError};

/// An image of the state at one log index, as a stream of frames.
pub struct BackupImage {
    pub log_index: u64,
    /// An error ends the stream and makes the image useless.
    pub frames: BoxStream<'static, Result<Bytes, String>>,
}

/// Which chunk of a file to read.
#[derive(Clone, Copy, Debug)]
pub struct ChunkRead {
    /// The first event of the file's segment.
    pub first: AuditIndex,
    pub address: Digest,
    /// Counts uncompressed bytes.
    pub offset: u64,
    pub accept_compressed: bool,
}

/// Reads this node's state and its audit segments.
pub trait BackupPort: Send + Sync + 'static {
    /// Makes an image of a state that has applied everything up to `log_index_min`.
    fn image(&self, log_index_min: u64, deadline: Instant) -> BoxFuture<'_, Result<BackupImage, ReadError>>;

    /// Reads one chunk of a segment or cost file. Returns an empty one at the end of the file, and `None` if this node
    /// has no such file.
    fn segment(&self, read: ChunkRead) -> BoxFuture<'_, Result<Option<ReadSegmentResponse>, AuditReadError>>;

    /// Returns the ids of this node's files of recordings.
    fn recording_ids(&self) -> BoxFuture<'_, Result<Vec<Digest>, String>>;

    /// Reads a file of recordings. It is empty if they have expired.
    fn recording_file(&self, id: Digest) -> BoxFuture<'_, Result<Bytes, String>>;
}
