//! Signed checkpoints, the proof that a checkpoint covers an event, and the keys of the signers.

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::hex;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::model::NodeRole;
use only1mcp_proofs::{Bundle, PROOF_FORMAT};
use only1mcp_proto::admin as pb;
use tokio::time::Instant;

use super::read_record::{range_text, record_trail_read};
use super::retention::expired_payload;
use super::verify::head_before;
use super::{Trail, read_error, scan};
use crate::audit_event::{decode_event, full_record, place_record};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::subjects::Context;

fn path_bytes(hashes: Vec<Digest>) -> Vec<bytes::Bytes> {
    hashes.into_iter().map(|hash| hash.0.to_vec().into()).collect()
}

/// Returns the newest checkpoint of at least `size_min` events, and its size.
/// Errors: `CHECKPOINT_PENDING` if a majority has signed none of that size by the deadline.
pub(crate) async fn signed_checkpoint(
    core: &Core,
    size_min: u64,
    deadline: Instant,
) -> Result<(String, u64), AdminError> {
    let found = core.ports.proofs.checkpoint(size_min, deadline).await;
    found.ok_or_else(|| AdminError::AuditFetching {
        code: "CHECKPOINT_PENDING",
        detail: format!("no checkpoint of {size_min} events or more is signed by a majority yet"),
    })
}

/// Returns the proof of an event with its bytes, by the newest checkpoint. `previous` is the chain's hash before it.
pub(crate) async fn bundle(
    core: &Core,
    previous: Digest,
    event: &ChainedEvent,
    deadline: Instant,
) -> Result<Bundle, AdminError> {
    let (checkpoint, size) = signed_checkpoint(core, event.index.0, deadline).await?;
    let path = core.ports.proofs.inclusion(event.index, size).await;
    let path = path.map_err(|failure| read_error(failure, event.index.0, size))?;
    Ok(Bundle {
        format: PROOF_FORMAT.to_owned(),
        index: event.index.0,
        previous: previous.to_string(),
        digest: event.digest.to_string(),
        hash: event.hash.to_string(),
        bytes: Some(hex::encode(&event.bytes)),
        checkpoint,
        path: path.iter().map(ToString::to_string).collect(),
    })
}

pub(crate) async fn checkpoint(
    core: &Core,
    call: &AdminCall,
    message: pb::GetCheckpointRequest,
) -> Result<pb::GetCheckpointResponse, AdminError> {
    core.read(call, None, &call.identity.tenant).await?;
    let (checkpoint, size) =
        signed_checkpoint(core, message.size_min.max(message.old_size), call.deadline).await?;
    let proven = core.ports.proofs.consistency(message.old_size, size).await;
    let proven = proven.map_err(|failure| read_error(failure, message.old_size, size))?;
    Ok(pb::GetCheckpointResponse { checkpoint, size, path: path_bytes(proven) })
}

pub(crate) async fn event(
    core: &Core,
    call: &AdminCall,
    message: pb::ProveAuditRequest,
) -> Result<pb::ProveAuditResponse, AdminError> {
    let view = core.read(call, None, &call.identity.tenant).await?;
    let index = message.index;
    if index == 0 || index > view.state.chain.index.0 {
        return Err(AdminError::invalid("index", format!("the chain ends at {}", view.state.chain.index)));
    }
    let previous = head_before(core, index).await?;
    let events = scan(core, index, index, false).await?;
    let sealed = events.first().ok_or(AdminError::AuditUnreadable)?;
    // Of another tenant's event only the place in the chain is sent (P7). Operators see every event.
    let trail = match call.identity.tenant.is_system() {
        true => Trail::Everyone,
        false => Trail::Of(call.identity.tenant.clone()),
    };
    let record = match decode_event(sealed) {
        Some(event) if trail.includes(&event.tenant) => {
            full_record(core, sealed, &event, Context::of(core, call, &view, &trail.authority()))
        }
        _ => {
            let expired = expired_payload(&view.state, sealed).filter(|_| trail == Trail::Everyone);
            pb::AuditRecord { expired, ..place_record(sealed) }
        }
    };
    record_trail_read(core, call, AuditReadKind::Verify, &trail, range_text(index, index), 1)?;
    let (checkpoint, size) = signed_checkpoint(core, index, call.deadline).await?;
    let proven = core.ports.proofs.inclusion(AuditIndex(index), size).await;
    let proven = proven.map_err(|failure| read_error(failure, index, size))?;
    Ok(pb::ProveAuditResponse {
        record: Some(record),
        previous: previous.hash.0.to_vec().into(),
        checkpoint,
        path: path_bytes(proven),
    })
}

pub(crate) async fn signers(
    core: &Core,
    call: &AdminCall,
    message: pb::GetSignersRequest,
) -> Result<pb::GetSignersResponse, AdminError> {
    let view = core.read(call, message.consistency, &call.identity.tenant).await?;
    let cluster = view.state.cluster.as_ref();
    let voters = view.state.nodes.values().map(|record| &record.value);
    let signers = voters.filter(|node| node.role == NodeRole::Voter).map(|node| {
        let key = node.signing_key.map(|key| key.0.to_vec().into()).unwrap_or_default();
        pb::get_signers_response::Signer { node: node.id.0, key }
    });
    Ok(pb::GetSignersResponse {
        read: core.read_info(&view),
        cluster_id: cluster.map(|cluster| cluster.id.0.to_vec().into()).unwrap_or_default(),
        epoch: cluster.map_or(0, |cluster| cluster.epoch),
        index: view.state.chain.index.0,
        signers: signers.collect(),
    })
}
