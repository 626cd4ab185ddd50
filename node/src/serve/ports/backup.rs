//! Implements the backup port of administration: state images and segments of this node.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::try_unfold;
use only1mcp_admin::ports::{AuditReadError, ReadError};
use only1mcp_admin::{BackupImage, BackupPort, ChunkRead};
use only1mcp_consensus::Handle;
use only1mcp_domain::ids::Digest;
use only1mcp_proto::admin::ReadSegmentResponse;
use only1mcp_recordings::Recorder;
use only1mcp_storage::CompressedFrame;
use tokio::time::Instant;

use crate::host::HostClock;

/// When this node last served a complete image. A file in the data directory persists it across restarts. A missing
/// file means never, which only raises an alert.
pub struct LastBackup {
    file: PathBuf,
    at_ms: AtomicU64,
    /// The time before that, which counts again if the backup then fails on the archive.
    earlier_ms: AtomicU64,
    /// How many manifests this node's last scheduled run could not read. Not persisted.
    unreadable: AtomicU64,
    /// Whether that run opened its location through `keys.previous`. Not persisted.
    needs_previous_keys: AtomicBool,
}

impl LastBackup {
    pub fn read(data_dir: &Path) -> Arc<Self> {
        let file = data_dir.join("last-backup");
        let at_ms = only1mcp_text::read(&file).ok().and_then(|text| text.trim().parse().ok());
        Arc::new(Self {
            file,
            at_ms: AtomicU64::new(at_ms.unwrap_or(0)),
            earlier_ms: AtomicU64::new(at_ms.unwrap_or(0)),
            unreadable: AtomicU64::new(0),
            needs_previous_keys: AtomicBool::new(false),
        })
    }

    /// Units: milliseconds since the Unix epoch; 0 for never.
    pub fn at_ms(&self) -> u64 {
        self.at_ms.load(Ordering::Relaxed)
    }

    pub fn unreadable(&self) -> u64 {
        self.unreadable.load(Ordering::Relaxed)
    }

    pub fn set_unreadable(&self, manifests: usize) {
        self.unreadable.store(u64::try_from(manifests).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    pub fn needs_previous_keys(&self) -> bool {
        self.needs_previous_keys.load(Ordering::Relaxed)
    }

    pub fn set_needs_previous_keys(&self, needs: bool) {
        self.needs_previous_keys.store(needs, Ordering::Relaxed);
    }

    async fn note(&self) {
        self.earlier_ms.store(self.at_ms(), Ordering::Relaxed);
        self.store(HostClock.now_ms()).await;
    }

    async fn store(&self, at_ms: u64) {
        self.at_ms.store(at_ms, Ordering::Relaxed);
        if let Err(error) = tokio::fs::write(&self.file, format!("{at_ms}\n")).await {
            tracing::warn!(%error, "the time of this backup is not stored: a restart forgets it");
        }
    }
}

#[derive(Clone)]
pub struct NodeBackup {
    pub handle: Handle,
    pub last: Arc<LastBackup>,
    pub recorder: Arc<Recorder>,
}

impl NodeBackup {
    async fn read_chunk(&self, read: ChunkRead) -> Result<Option<ReadSegmentResponse>, AuditReadError> {
        let ChunkRead { first, address, offset, accept_compressed } = read;
        if accept_compressed && let Some(frame) = self.handle.segment_frame(first, address, offset).await? {
            let CompressedFrame { payload: chunk, uncompressed_bytes } = frame;
            return Ok(Some(ReadSegmentResponse { chunk, uncompressed_bytes }));
        }
        let chunk = self.handle.segment_chunk(first, address, offset).await?;
        Ok(chunk.map(|chunk| ReadSegmentResponse { chunk, uncompressed_bytes: 0 }))
    }
}

impl BackupPort for NodeBackup {
    fn image(&self, log_index_min: u64, deadline: Instant) -> BoxFuture<'_, Result<BackupImage, ReadError>> {
        Box::pin(async move {
            let image = self.handle.state_image(log_index_min, deadline).await?;
            let frames = image.frames.map(|frame| frame.map_err(|error| error.to_string()));
            // An error ends this stream before the time is recorded.
            let frames = try_unfold((frames.boxed(), self.last.clone()), |(mut frames, last)| async move {
                let Some(frame) = frames.next().await else {
                    last.note().await;
                    return Ok(None);
                };
                frame.map(|frame| Some((frame, (frames, last))))
            });
            Ok(BackupImage { log_index: image.log_index, frames: frames.boxed() })
        })
    }

    fn recording_ids(&self) -> BoxFuture<'_, Result<Vec<Digest>, String>> {
        Box::pin(async { self.recorder.export_ids().await.map_err(|error| error.to_string()) })
    }

    fn recording_file(&self, id: Digest) -> BoxFuture<'_, Result<Bytes, String>> {
        Box::pin(async move { self.recorder.export(id).await.map_err(|error| error.to_string()) })
    }

    fn segment(&self, read: ChunkRead) -> BoxFuture<'_, Result<Option<ReadSegmentResponse>, AuditReadError>> {
        Box::pin(async move {
            let result = self.read_chunk(read).await;
            // No other node has that file either.
            if matches!(&result, Err(AuditReadError::Fetching { code, .. }) if code.starts_with("ARCHIVE_")) {
                self.last.store(self.last.earlier_ms.load(Ordering::Relaxed)).await;
            }
            result
        })
    }
}
