//! Exports every event of a range as a stream. Of other tenants' events only the places in the chain are sent (P7).
//! They suffice to verify that none of the caller's own events is missing or moved.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt as _;
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::audit::{ChainHead, ChainedEvent, Expired};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::NodeRole;
use only1mcp_domain::state::State;
use only1mcp_proofs::{ExportPosition, ExportStatement, Origin};
use only1mcp_proto::admin as pb;
use pb::export_audit_response::{Header, Part, Signature};

use super::read_record::{range_text, record_trail_read};
use super::retention::{self, expired_payload};
use super::verify::head_before;
use super::{Trail, batches};
use crate::audit_event::{decode_event, full_record, place_record, unreadable_record};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::{ResponseSender, ResponseStream};
use crate::subjects::Context;

/// Messages that are buffered until the caller takes them.
const BUFFERED: usize = 64;
/// An interrupted export can be resumed after each batch.
const BATCH_EVENTS: u64 = 1_024;

pub(crate) async fn export(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::ExportAuditRequest,
) -> Result<ResponseStream<pb::ExportAuditResponse>, AdminError> {
    let trail = Trail::parse(&call, &message.tenant)?;
    let view = core.read(&call, None, &trail.authority()).await?;
    let read = core.long_reads.begin()?;
    let is_resumed = !message.resume_token.is_empty();
    let position = match is_resumed {
        true => resume(&core, &view.state, &trail, &message.resume_token).await?,
        false => begin(&core, &view.state, &trail, &message).await?,
    };
    let ExportStatement { origin, tenant, start, end, log_time_ms } = position.statement.clone();
    let (sent, to) = (position.sent.index.0, end.0);
    record_trail_read(
        &core,
        &call,
        AuditReadKind::Export,
        &trail,
        range_text(sent + 1, to),
        to.saturating_sub(sent),
    )?;
    let frontier = core
        .ports
        .proofs
        .frontier(start.index.0)
        .await
        .map_err(|failure| super::read_error(failure, 1, to))?;
    let header = Header {
        frontier: frontier.peaks().iter().map(|hash| hash.0.to_vec().into()).collect(),
        cluster_id: origin.cluster.0.to_vec().into(),
        start_index: start.index.0,
        start_hash: start.hash.0.to_vec().into(),
        end_index: to,
        tenant,
        log_time_ms,
        epoch: origin.epoch,
        resumed_after: if is_resumed { sent } else { 0 },
    };
    Ok(read.stream(BUFFERED, |outlet| async move {
        outlet.send(response(Part::Header(header))).await?;
        send(&core, &call, &trail, position, &outlet).await
    }))
}

fn tenant_name(trail: &Trail) -> String {
    match trail {
        Trail::Of(tenant) => tenant.to_string(),
        Trail::Everyone => "*".to_owned(),
    }
}

fn origin(state: &State) -> Origin {
    let (cluster, epoch) =
        state.cluster.as_ref().map(|cluster| (cluster.id, cluster.epoch)).unwrap_or_default();
    Origin { cluster, epoch }
}

/// Returns the position before the first event of a new export.
async fn begin(
    core: &Core,
    state: &State,
    trail: &Trail,
    message: &pb::ExportAuditRequest,
) -> Result<ExportPosition, AdminError> {
    let head = state.chain.index.0;
    let requested_from = message.from_index.max(1);
    let to = if message.to_index == 0 { head } else { message.to_index };
    if to > head || requested_from > to.saturating_add(1) {
        return Err(AdminError::invalid("to_index", format!("the chain ends at {head}")));
    }
    let from = match trail {
        Trail::Everyone => retention::verifiable_from(state, requested_from, to)?,
        Trail::Of(_) => requested_from,
    };
    Ok(ExportPosition::new(ExportStatement {
        origin: origin(state),
        tenant: tenant_name(trail),
        start: head_before(core, from).await?,
        end: AuditIndex(to),
        log_time_ms: state.log_time.0,
    }))
}

/// Returns the position in a token. A token grants nothing: the caller was authorized for `trail`, and must resume an
/// export of the same. INVARIANT: P7
async fn resume(
    core: &Core,
    state: &State,
    trail: &Trail,
    token: &[u8],
) -> Result<ExportPosition, AdminError> {
    let invalid =
        |problem: &str| AdminError::invalid("resume_token", format!("{problem}: export from the start"));
    let position = ExportPosition::from_token(token, |key| {
        let mut nodes = state.nodes.values().map(|record| &record.value);
        nodes.any(|node| node.role != NodeRole::Removed && node.signing_key == Some(key))
    });
    let position = position.ok_or_else(|| invalid("is not signed by a current member"))?;
    if position.statement.tenant != tenant_name(trail) {
        return Err(invalid("belongs to another tenant's export"));
    }
    let is_same_chain = position.statement.origin == origin(state)
        && position.statement.end <= state.chain.index
        && head_before(core, position.sent.index.0.saturating_add(1)).await? == position.sent;
    if is_same_chain { Ok(position) } else { Err(invalid("is from before a restore or a recovery")) }
}

fn response(part: Part) -> pb::ExportAuditResponse {
    pb::ExportAuditResponse { part: Some(part), resume_token: Bytes::new() }
}

/// Sends the records after `position`, and the signature. The last record of each batch has a resume token.
async fn send(
    core: &Arc<Core>,
    call: &AdminCall,
    trail: &Trail,
    mut position: ExportPosition,
    outlet: &ResponseSender<pb::ExportAuditResponse>,
) -> Result<(), AdminError> {
    let (proofs, to) = (&core.ports.proofs, position.statement.end.0);
    // By the end of a long export, the newest checkpoint is beyond its last event.
    let checkpoint_at_start = proofs.newest();
    let (own_core, own_trail) = (core.clone(), trail.clone());
    let convert = move |state: &State, events: Vec<ChainedEvent>| {
        let records = events.iter().map(|event| {
            let record = export_record(&own_core, state, &own_trail, event, to)?;
            Ok((ChainHead { index: event.index, hash: event.hash }, event.digest, record))
        });
        records.collect::<Result<Vec<_>, AdminError>>()
    };
    let unsent = position.sent.index.0 + 1..=to;
    let mut batches = batches::process(core.ports.cluster.clone(), unsent, BATCH_EVENTS, convert);
    while let Some(records) = batches.next().await {
        core.authorize(call, &core.ports.cluster.view(), &trail.authority())?;
        let records = records?;
        let last = records.last().ok_or(AdminError::AuditUnreadable)?.0;
        for (event, digest, record) in records {
            position.add(
                event,
                digest,
                record.sealed.as_ref().is_some_and(|sealed| !sealed.canonical.is_empty()),
            );
            let mut message = response(Part::Record(record));
            if event == last {
                let token = position.token(|message| {
                    let signed = proofs.sign_export(message);
                    (signed.key, signed.signature)
                });
                message.resume_token = token.into();
            }
            outlet.send(message).await?;
        }
    }
    let ExportPosition { statement, sent, signer } = position;
    if sent.index != statement.end {
        return Err(AdminError::AuditUnreadable);
    }
    let within = |(_, size): &(String, u64)| (statement.start.index.0..=to).contains(size);
    let checkpoint = [proofs.newest(), checkpoint_at_start].into_iter().flatten().find(within);
    let checkpoint = checkpoint.map(|(note, _)| note).unwrap_or_default();
    let signed = proofs.sign_export(&signer.message(&statement));
    let signature = Signature {
        node: signed.node.0,
        key: signed.key.0.to_vec().into(),
        signature: signed.signature.to_vec().into(),
        checkpoint,
    };
    outlet.send(response(Part::Signature(signature))).await
}

/// Builds the exported form of one event, with as much of it as `trail` allows.
/// Errors: `RecordOutside` if the payload was dropped since the export began.
fn export_record(
    core: &Core,
    state: &State,
    trail: &Trail,
    sealed: &ChainedEvent,
    to: u64,
) -> Result<pb::AuditRecord, AdminError> {
    if Expired::parse(&sealed.bytes).is_some() {
        let expired = expired_payload(state, sealed).filter(|_| *trail == Trail::Everyone);
        if let Some(expired) = expired.as_ref().filter(|expired| expired.record > to) {
            return Err(AdminError::RecordOutside {
                index: sealed.index,
                record: AuditIndex(expired.record),
            });
        }
        return Ok(pb::AuditRecord { expired, ..place_record(sealed) });
    }
    Ok(match decode_event(sealed) {
        Some(event) if trail.includes(&event.tenant) => full_record(core, sealed, &event, Context::Shown),
        Some(_) => place_record(sealed),
        // The event cannot be read, so its tenant is unknown. Operators get its bytes, to find out why.
        None if *trail == Trail::Everyone => unreadable_record(sealed),
        None => place_record(sealed),
    })
}
