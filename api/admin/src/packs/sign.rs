//! Signs a pack: records the hash of its manifest as an audit event, and proves that event by a checkpoint.

use only1mcp_domain::activity::{AuditReadKind, PACK_ACTION};
use only1mcp_packs::{PROOF_FILE, PackFile};
use tokio::time::timeout_at;

use super::export::{Export, step_deadline};
use crate::audit::prove::bundle;
use crate::audit::read_record::record_read;
use crate::audit::scan;
use crate::audit_event::decode_event;
use crate::error::AdminError;

/// Returns the file with the proof.
/// Errors: `CHECKPOINT_PENDING` if the cluster does not commit and sign the event in time.
pub(super) async fn prove(export: &Export, manifest_sha256: &str) -> Result<PackFile, AdminError> {
    let (core, deadline) = (&*export.core, step_deadline());
    let mut applied = core.ports.cluster.applied();
    let before = core.ports.cluster.view().state.chain;
    let (mut index, mut previous) = (before.index.0, before.hash);
    let rows: u64 = export.manifest.tables.iter().map(|table| table.rows).sum();
    let trail = (export.tenant.clone(), false);
    record_read(core, &export.call, AuditReadKind::EvidencePack, trail, manifest_sha256.to_owned(), rows)?;
    let pending = || AdminError::AuditFetching {
        code: "CHECKPOINT_PENDING",
        detail: "the event that signs the pack was not committed in time".to_owned(),
    };
    // The event travels in this node's next batch, so its index is found by reading.
    while tokio::time::Instant::now() < deadline {
        let head = core.ports.cluster.view().state.chain.index.0;
        if head <= index {
            timeout_at(deadline, applied.changed())
                .await
                .map_err(|_| pending())?
                .map_err(|_| AdminError::Stopped)?;
            continue;
        }
        for chained in scan(core, index + 1, head, false).await? {
            if decode_event(&chained)
                .is_some_and(|event| event.action == PACK_ACTION && event.resource.id == manifest_sha256)
            {
                let proof = bundle(core, previous, &chained, step_deadline()).await?;
                return Ok(PackFile::json(PROOF_FILE, &proof));
            }
            (index, previous) = (chained.index.0, chained.hash);
        }
    }
    Err(pending())
}
