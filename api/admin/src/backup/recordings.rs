//! Lists and reads files of recordings for a backup.

use bytes::Bytes;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::limits;
use only1mcp_proto::admin as pb;

use crate::core::Core;
use crate::error::AdminError;

pub(super) async fn list(core: &Core) -> Result<pb::RecordingFiles, AdminError> {
    let ids = core.ports.backup.recording_ids().await.map_err(unreadable)?;
    Ok(pb::RecordingFiles { ids: ids.iter().map(|id| Bytes::copy_from_slice(&id.0)).collect() })
}

pub(super) async fn read(core: &Core, id: Digest) -> Result<Vec<pb::ReadSegmentResponse>, AdminError> {
    let file = core.ports.backup.recording_file(id).await.map_err(unreadable)?;
    let chunks = file.chunks(limits::SEGMENT_CHUNK_BYTES_MAX).map(|chunk| file.slice_ref(chunk));
    Ok(chunks.map(|chunk| pb::ReadSegmentResponse { chunk, uncompressed_bytes: 0 }).collect())
}

fn unreadable(error: String) -> AdminError {
    tracing::error!(error, "recordings cannot be read for a backup");
    AdminError::AuditUnreadable
}
