//! Sends other members the segments they lack, one chunk at a time.

use bytes::Bytes;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::limits;
use only1mcp_proto::peer;
use only1mcp_storage::SegmentCopy;
use tonic::Status;

use crate::trail::{self, Trail};

/// Returns bytes of a segment from an offset on; none past its end.
/// Errors: `NotFound` when this node does not have the segment, `DataLoss` when its copy is damaged.
pub async fn read_chunk(trail: &Trail, request: &peer::FetchSegmentRequest) -> Result<Bytes, Status> {
    let here = trail.local_segment(AuditIndex(request.first));
    let here = here.filter(|here| here.name.address.0.as_slice() == request.address.as_ref());
    let here = here.ok_or_else(|| Status::not_found("no such segment here"))?;
    let (name, files) = (here.name, trail.files());
    let damaged = |error: only1mcp_storage::StorageError| {
        // Payloads were dropped from the segment meanwhile, and this file was removed.
        if !trail.is_current(&name) {
            return Status::not_found("no such segment here any more");
        }
        trail.mark_damaged(&name, &error.to_string());
        Status::data_loss(error.to_string())
    };
    if request.look_first {
        trail::check(files, name, here.before, SegmentCopy::Whole).await.map_err(damaged)?;
    }
    let read = files.read(&name.address, SegmentCopy::Whole, request.offset, limits::SEGMENT_CHUNK_BYTES_MAX);
    let chunk = read.map_err(damaged)?;
    if chunk.is_empty() && request.offset < name.bytes && trail.is_current(&name) {
        trail.mark_damaged(&name, "the file is truncated");
        return Err(Status::data_loss("the segment is truncated here"));
    }
    Ok(Bytes::from(chunk))
}
