//! This node as the source of a scheduled backup.

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::try_unfold;
use only1mcp_admin::ports::AuditReadError;
use only1mcp_admin::{BackupPort as _, ChunkRead};
use only1mcp_backup::{Chunks, Origin, Replaced, SegmentChunk, SegmentChunks, Source};
use only1mcp_domain::ids::Digest;
use only1mcp_storage::StoredFile;
use tokio::time::{Duration, Instant};

use crate::serve::ports::backup::NodeBackup;

const IMAGE_TIMEOUT: Duration = Duration::from_mins(1);

pub(super) struct LocalSource<'n> {
    pub(super) node: &'n NodeBackup,
    pub(super) includes_recordings: bool,
}

impl Source for LocalSource<'_> {
    fn image(&self) -> BoxFuture<'_, anyhow::Result<(Origin, Chunks)>> {
        Box::pin(async {
            let handle = &self.node.handle;
            let state = handle.state();
            let cluster = state.cluster.as_ref().context("the cluster is not formed yet")?;
            let image = handle.state_image(state.last_applied, Instant::now() + IMAGE_TIMEOUT).await?;
            let origin = Origin {
                cluster_id: cluster.id,
                cluster_name: cluster.settings.value.cluster_name.clone(),
                epoch: cluster.epoch,
                node: handle.node().0,
                version: env!("CARGO_PKG_VERSION").to_owned(),
                log_index: image.log_index,
                created_at_ms: state.log_time.0,
            };
            let frames: Chunks = image.frames.map(|frame| Ok(frame?)).boxed();
            Ok((origin, frames))
        })
    }

    fn segment<'a>(
        &'a self,
        file: &'a StoredFile,
        offset: u64,
    ) -> BoxFuture<'a, anyhow::Result<SegmentChunks>> {
        let read = ChunkRead { first: file.first, address: file.address, offset, accept_compressed: true };
        let chunks = try_unfold((self.node.clone(), read), next_chunk).boxed();
        Box::pin(async { Ok(chunks) })
    }

    fn recording_ids(&self) -> BoxFuture<'_, anyhow::Result<Vec<Digest>>> {
        Box::pin(async {
            Ok(if self.includes_recordings { self.node.recorder.export_ids().await? } else { Vec::new() })
        })
    }

    fn recording_file(&self, id: Digest) -> BoxFuture<'_, anyhow::Result<Bytes>> {
        Box::pin(async move { Ok(self.node.recorder.export(id).await?) })
    }
}

type Position = (NodeBackup, ChunkRead);

async fn next_chunk((node, read): Position) -> anyhow::Result<Option<(SegmentChunk, Position)>> {
    let response = node.segment(read).await.map_err(|error| match error {
        AuditReadError::Fetching { code, detail } => anyhow!("{detail} ({code})"),
        AuditReadError::Unreadable(detail) => anyhow!("{detail}"),
    })?;
    let chunk = SegmentChunk::from(response.ok_or(Replaced { first: read.first })?);
    let offset = read.offset.saturating_add(chunk.uncompressed_bytes());
    Ok((offset > read.offset).then_some((chunk, (node, ChunkRead { offset, ..read }))))
}
