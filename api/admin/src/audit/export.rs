//! Exports every event of a range as a stream. Of other tenants' events only the places in the chain are sent (P7).
//! They suffice to verify that none of the caller's own events is missing or moved.

use std::sync::Arc;

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::audit::{ChainHead, ChainedEvent, Expired};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::state::State;
use only1mcp_proofs::{ExportSigner, ExportStatement, Origin};
use only1mcp_proto::admin as pb;
use pb::export_audit_response::{Header, Part, Signature};

use super::read_record::{range_text, record_trail_read};
use super::retention::{self, expired_payload};
use super::verify::head_before;
use super::{Trail, scan};
use crate::audit_event::{decode_event, full_record, place_record, unreadable_record};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::{ResponseSender, ResponseStream};

/// Messages that are buffered until the caller takes them.
const BUFFERED: usize = 64;

pub(crate) async fn export(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::ExportAuditRequest,
) -> Result<ResponseStream<pb::ExportAuditResponse>, AdminError> {
    let trail = Trail::parse(&call, &message.tenant)?;
    let view = core.read(&call, None, &trail.authority()).await?;
    let read = core.long_reads.begin()?;
    let head = view.state.chain.index.0;
    let requested_from = message.from_index.max(1);
    let to = if message.to_index == 0 { head } else { message.to_index };
    if to > head || requested_from > to.saturating_add(1) {
        return Err(AdminError::invalid("to_index", format!("the chain ends at {head}")));
    }
    let from = match trail {
        Trail::Everyone => retention::verifiable_from(&view.state, requested_from, to)?,
        Trail::Of(_) => requested_from,
    };
    let start = head_before(&core, from).await?;
    let places = (to + 1).saturating_sub(from);
    record_trail_read(&core, &call, AuditReadKind::Export, &trail, range_text(from, to), places)?;
    let cluster_id = view.state.cluster.as_ref().map(|cluster| cluster.id.0.to_vec()).unwrap_or_default();
    let frontier =
        core.ports.proofs.frontier(start.index.0).map_err(|failure| super::read_error(failure, 1, to))?;
    let header = Header {
        frontier: frontier.peaks().iter().map(|hash| hash.0.to_vec().into()).collect(),
        cluster_id: cluster_id.into(),
        start_index: start.index.0,
        start_hash: start.hash.0.to_vec().into(),
        end_index: to,
        tenant: match &trail {
            Trail::Of(tenant) => tenant.to_string(),
            Trail::Everyone => "*".to_owned(),
        },
        log_time_ms: view.state.log_time.0,
        epoch: view.state.cluster.as_ref().map_or(0, |cluster| cluster.epoch),
    };
    Ok(read.stream(
        BUFFERED,
        |outlet| async move { send(&core, &call, &trail, header, from..=to, &outlet).await },
    ))
}

async fn send(
    core: &Core,
    call: &AdminCall,
    trail: &Trail,
    header: Header,
    range: std::ops::RangeInclusive<u64>,
    outlet: &ResponseSender<pb::ExportAuditResponse>,
) -> Result<(), AdminError> {
    let part = |part| pb::ExportAuditResponse { part: Some(part) };
    let statement = statement(&header);
    let mut signer = ExportSigner::default();
    outlet.send(part(Part::Header(header))).await?;
    let (mut next, to) = range.into_inner();
    while next <= to {
        core.authorize(call, &core.ports.cluster.view(), &trail.authority())?;
        let events = scan(core, next, to, false).await?;
        if events.is_empty() {
            return Err(AdminError::AuditUnreadable);
        }
        let state = core.ports.cluster.view().state;
        for sealed in &events {
            let record = export_record(core, &state, trail, sealed, to)?;
            let has_content = record.sealed.as_ref().is_some_and(|sealed| !sealed.canonical.is_empty());
            signer.add(sealed.index, sealed.digest, sealed.hash, has_content);
            outlet.send(part(Part::Record(record))).await?;
            next = sealed.index.0 + 1;
        }
    }
    let within = |(_, size): &(String, u64)| (statement.start.index.0..=to).contains(size);
    let checkpoint = core.ports.proofs.newest().filter(within).map(|(note, _)| note).unwrap_or_default();
    let signed = core.ports.proofs.sign_export(&signer.message(&statement));
    let signature = Signature {
        node: signed.node.0,
        key: signed.key.0.to_vec().into(),
        signature: signed.signature.to_vec().into(),
        checkpoint,
    };
    outlet.send(part(Part::Signature(signature))).await
}

/// Builds the statement about the whole export, which this node signs.
fn statement(header: &Header) -> ExportStatement {
    let hash = |bytes: &[u8]| Digest(bytes.try_into().unwrap_or_default());
    ExportStatement {
        origin: Origin { cluster: hash(&header.cluster_id), epoch: header.epoch },
        tenant: header.tenant.clone(),
        start: ChainHead { index: AuditIndex(header.start_index), hash: hash(&header.start_hash) },
        end: AuditIndex(header.end_index),
        log_time_ms: header.log_time_ms,
    }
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
        Some(event) if trail.includes(&event.tenant) => full_record(core, sealed, &event),
        Some(_) => place_record(sealed),
        // The event cannot be read, so its tenant is unknown. Operators get its bytes, to find out why.
        None if *trail == Trail::Everyone => unreadable_record(sealed),
        None => place_record(sealed),
    })
}
