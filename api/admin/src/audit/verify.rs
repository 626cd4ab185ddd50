//! Verifies the chain on this node: recomputes it up to the head of the applied state. Batches are checked in parallel,
//! each from its own first event on, and then linked in order.

use futures_util::StreamExt as _;
use only1mcp_domain::State;
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::audit::{ChainError, ChainHead, ChainedEvent, Expired, Verifier};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_proto::admin as pb;

use super::read_record::{range_text, record_trail_read};
use super::retention::expired_payload;
use super::{Trail, batches, scan};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;

/// More than a compressed frame holds, so that two workers seldom decompress the same one.
const BATCH_EVENTS: u64 = 8_192;

pub(crate) async fn verify(
    core: &Core,
    call: &AdminCall,
    message: pb::VerifyAuditRequest,
) -> Result<pb::VerifyAuditResponse, AdminError> {
    let view = core.read(call, None, &call.identity.tenant).await?;
    let _walk = core.long_reads.begin()?;
    let head = view.state.chain;
    let from = message.from_index.max(1);
    let to = if message.to_index == 0 { head.index.0 } else { message.to_index };
    if to > head.index.0 || from > to.saturating_add(1) {
        return Err(AdminError::invalid("to_index", format!("the chain ends at {}", head.index)));
    }
    // A cached copy would vouch for an archive that has lost it.
    core.ports
        .cluster
        .recheck_archive(from..=to)
        .await
        .map_err(|failure| super::read_error(failure, from, to))?;
    let (verified, fault) = verify_range(core, head, from, to).await?;
    let next = verified.index.0 + 1;
    let own = Trail::Of(call.identity.tenant.clone());
    record_trail_read(core, call, AuditReadKind::Verify, &own, range_text(from, to), next - from)?;
    Ok(pb::VerifyAuditResponse {
        valid: fault.is_none(),
        events: next - from,
        from_index: from,
        to_index: next - 1,
        hash: verified.hash.0.to_vec().into(),
        fault_index: fault.as_ref().map_or(0, |(index, _)| *index),
        fault: fault.map(|(_, fault)| fault.to_string()).unwrap_or_default(),
        read: core.read_info(&view),
    })
}

/// Verifies the events `from ..= to` of a chain that ends at `head`. Returns the last valid event, and the first fault with
/// its index.
pub(crate) async fn verify_range(
    core: &Core,
    head: ChainHead,
    from: u64,
    to: u64,
) -> Result<(ChainHead, Option<(u64, ChainError)>), AdminError> {
    let (mut verified, mut fault) = (head_before(core, from).await?, None);
    let check = |state: &State, events| Ok(check_batch(state, events));
    let mut batches = batches::process(core.ports.cluster.clone(), from..=to, BATCH_EVENTS, check);
    while fault.is_none()
        && let Some(batch) = batches.next().await
    {
        let Some(CheckedBatch { first, end, fault: later }) = batch? else { continue };
        (verified, fault) =
            match push(&mut Verifier::after(verified), &core.ports.cluster.view().state, &first) {
                Ok(()) => (end, later),
                Err(found) => (verified, Some((first.index.0, found))),
            };
    }
    let next = verified.index.0 + 1;
    if fault.is_none() && next <= to {
        fault = Some((next, ChainError::Truncated { expected: to, found: next - 1 }));
    }
    if fault.is_none() && to == head.index.0 && verified != head {
        fault = Some((to, ChainError::Forked { index: to }));
    }
    Ok((verified, fault))
}

/// A batch whose events were checked on the assumption that its first one is valid.
struct CheckedBatch {
    first: ChainedEvent,
    /// The last valid event.
    end: ChainHead,
    fault: Option<(u64, ChainError)>,
}

/// `None` if the batch is empty.
fn check_batch(state: &State, events: Vec<ChainedEvent>) -> Option<CheckedBatch> {
    let mut events = events.into_iter();
    let first = events.next()?;
    let mut verifier = Verifier::after(ChainHead { index: first.index, hash: first.hash });
    let fault = events.find_map(|event| Some((event.index.0, push(&mut verifier, state, &event).err()?)));
    Some(CheckedBatch { first, end: verifier.head(), fault })
}

/// Checks the next event. If its payload is missing, the log must record the drop.
fn push(verifier: &mut Verifier, state: &State, event: &ChainedEvent) -> Result<(), ChainError> {
    if Expired::parse(&event.bytes).is_none() {
        return verifier.push(event);
    }
    expired_payload(state, event).ok_or(ChainError::PayloadMissing { index: event.index.0 })?;
    verifier.push_without_content(event.index, event.digest, event.hash)
}

/// Returns the head of the chain before event `from`.
pub(super) async fn head_before(core: &Core, from: u64) -> Result<ChainHead, AdminError> {
    let Some(previous) = from.checked_sub(1).filter(|index| *index > 0) else {
        return Ok(ChainHead::default());
    };
    let events = scan(core, previous, previous, false).await?;
    let event = events.first().ok_or(AdminError::AuditUnreadable)?;
    Ok(ChainHead { index: AuditIndex(previous), hash: event.hash })
}
