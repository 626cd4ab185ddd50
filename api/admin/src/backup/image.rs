//! Streams an image of the state for a backup. The audit trail records the backup before the first byte is sent.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt as _;
use only1mcp_domain::command::{BackupNote, Command};
use only1mcp_domain::ids::TenantId;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::ResponseStream;

/// Frames that are buffered until the caller takes them.
const BUFFERED: usize = 2;

pub(crate) async fn create(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::CreateBackupRequest,
) -> Result<ResponseStream<pb::CreateBackupResponse>, AdminError> {
    let read = core.long_reads.begin()?;
    let node = core.ports.cluster.node();
    let command = Command::NoteBackup(BackupNote { node });
    let result = core.write(&call, &message, TenantId::system(), |_, _| Ok(command)).await?;
    let recorded_at = result.as_ref().map_or(0, |result| result.log_index);
    let image = core.ports.backup.image(recorded_at, call.deadline).await?;
    let recordings = if message.recordings { Some(super::recordings::list(&core).await?) } else { None };
    let state = core.ports.cluster.view().state;
    let cluster = state.cluster.as_ref();
    let header = pb::BackupHeader {
        result,
        cluster_id: cluster.map(|cluster| cluster.id.0.to_vec()).unwrap_or_default().into(),
        cluster_name: cluster.map(|cluster| cluster.settings.value.cluster_name.clone()).unwrap_or_default(),
        epoch: cluster.map_or(0, |cluster| cluster.epoch),
        node: node.0,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        log_index: image.log_index,
        recordings,
    };
    Ok(read.stream(BUFFERED, |outlet| async move {
        outlet.send(pb::CreateBackupResponse { header: Some(header), frame: Bytes::new() }).await?;
        let mut frames = image.frames;
        while let Some(frame) = frames.next().await {
            check_authority(&core, &call)?;
            let frame = frame.map_err(|detail| {
                tracing::error!(detail, "an image for a backup could not be made");
                AdminError::AuditUnreadable
            })?;
            outlet.send(pb::CreateBackupResponse { header: None, frame }).await?;
        }
        Ok(())
    }))
}

/// Checks that the caller is still an operator. A backup is slow, and is aborted if the caller loses that permission.
/// INVARIANT: P4
pub(super) fn check_authority(core: &Core, call: &AdminCall) -> Result<(), AdminError> {
    core.authorize(call, &core.ports.cluster.view(), &TenantId::system())
}
