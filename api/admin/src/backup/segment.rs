//! Streams one sealed audit segment in chunks.

use std::sync::Arc;

use only1mcp_domain::activity::{AuditRead, AuditReadKind};
use only1mcp_domain::ids::{AuditIndex, Digest, TenantId};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use super::image::check_authority;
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
        asked: format!("segment from index {first}, for a backup"),
        events: 0,
        count: 1,
        first_at: now,
        last_at: now,
    };
    if !core.ports.host.record_audit_read(read) {
        return Err(AdminError::Overloaded);
    }
    Ok(long_read.stream(BUFFERED, |outlet| async move {
        let mut offset = message.offset;
        loop {
            check_authority(&core, &call)?;
            let chunk = read_chunk(&core, first, address, offset).await?;
            if chunk.is_empty() {
                return Ok(());
            }
            offset = offset.saturating_add(u64::try_from(chunk.len()).unwrap_or(u64::MAX));
            outlet.send(pb::ReadSegmentResponse { chunk }).await?;
        }
    }))
}

async fn read_chunk(
    core: &Core,
    first: AuditIndex,
    address: Digest,
    offset: u64,
) -> Result<bytes::Bytes, AdminError> {
    let found = core.ports.backup.segment(first, address, offset).await;
    let found = found.map_err(|failure| match failure {
        AuditReadError::Fetching { code, detail } => AdminError::AuditFetching { code, detail },
        AuditReadError::Unreadable(error) => {
            tracing::error!(error, %first, "a segment cannot be read");
            AdminError::AuditUnreadable
        }
    })?;
    let is_replaced = || core.ports.cluster.view().state.drops_of(first).next().is_some();
    found.ok_or_else(|| match is_replaced() {
        true => AdminError::SegmentReplaced { first },
        false => AdminError::invalid("address", "is no segment that begins there"),
    })
}
