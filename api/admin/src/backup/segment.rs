//! Streams one sealed audit segment, or one file of recordings, in chunks.

use std::sync::Arc;

use only1mcp_domain::activity::{AuditRead, AuditReadKind};
use only1mcp_domain::ids::{AuditIndex, Digest, TenantId};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use super::image::check_authority;
use super::port::ChunkRead;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::ResponseStream;
use crate::ports::AuditReadError;

/// Chunks that are buffered until the caller takes them.
const BUFFERED: usize = 2;

pub(crate) async fn read(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::ReadSegmentRequest,
) -> Result<ResponseStream<pb::ReadSegmentResponse>, AdminError> {
    core.read(&call, None, &TenantId::system()).await?;
    let long_read = core.long_reads.begin()?;
    let address: [u8; 32] = message
        .address
        .as_ref()
        .try_into()
        .map_err(|_| AdminError::invalid("address", "is not 32 bytes long"))?;
    let (first, address) = (AuditIndex(message.first), Digest(address));
    let now = TimestampMs(core.ports.host.now_ms());
    let read = AuditRead {
        kind: AuditReadKind::Export,
        caller: call.caller(),
        tenant: TenantId::system(),
        everyone: true,
        asked: if message.recordings {
            "encrypted recordings, for a backup".to_owned()
        } else {
            format!("segment from index {first}, for a backup")
        },
        events: 0,
        count: 1,
        first_at: now,
        last_at: now,
    };
    if !core.ports.host.record_audit_read(read) {
        return Err(AdminError::Overloaded);
    }
    Ok(long_read.stream(BUFFERED, |outlet| async move {
        if message.recordings {
            for response in super::recordings::read(&core, address).await? {
                check_authority(&core, &call)?;
                outlet.send(response).await?;
            }
            return Ok(());
        }
        let mut next = ChunkRead {
            first,
            address,
            offset: message.offset,
            accept_compressed: message.accept_compressed,
        };
        loop {
            check_authority(&core, &call)?;
            let response = read_chunk(&core, next).await?;
            let length = match response.uncompressed_bytes {
                0 => u64::try_from(response.chunk.len()).unwrap_or(u64::MAX),
                uncompressed => u64::from(uncompressed),
            };
            if length == 0 {
                return Ok(());
            }
            next.offset = next.offset.saturating_add(length);
            outlet.send(response).await?;
        }
    }))
}

async fn read_chunk(core: &Core, read: ChunkRead) -> Result<pb::ReadSegmentResponse, AdminError> {
    let (first, found) = (read.first, core.ports.backup.segment(read).await);
    let found = found.map_err(|failure| match failure {
        AuditReadError::Fetching { code, detail } => AdminError::AuditFetching { code, detail },
        AuditReadError::Unreadable(error) => {
            tracing::error!(error, %first, "a segment cannot be read");
            AdminError::AuditUnreadable
        }
    })?;
    let is_replaced = || {
        let state = core.ports.cluster.view().state;
        state.drops_of(first).next().is_some() || state.retention.costs_expired_before > TimestampMs(0)
    };
    found.ok_or_else(|| match is_replaced() {
        true => AdminError::SegmentReplaced { first },
        false => AdminError::invalid("address", "does not name a segment that begins at that index"),
    })
}
