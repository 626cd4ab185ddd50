//! Streams audit events from an index on, as this node applies them. The stream closes when the caller loses permission
//! to read the audit trail (P4).

use std::sync::Arc;

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_index::Span;
use only1mcp_proto::admin as pb;
use tokio::sync::mpsc;
use tonic::Status;

use super::admission_search::AdmissionSearch;
use super::filter::{Filter, Match};
use super::read_record::{filter_text, record_trail_read};
use super::scan_matching;
use crate::audit_event::{decode_in_order, full_record};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::ResponseStream;

pub(crate) async fn watch(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::WatchAuditRequest,
) -> Result<ResponseStream<pb::WatchAuditResponse>, AdminError> {
    let mut requested = message.filter.unwrap_or_default();
    if (requested.from_index, requested.to_index) != (0, 0) {
        return Err(AdminError::invalid(
            "filter",
            "must not contain indexes: a stream begins at from_index and has no end",
        ));
    }
    requested.tenant = message.tenant;
    let filter = Filter::parse(&call, &requested)?;
    let view = core.read(&call, None, &filter.trail.authority()).await?;
    filter.authorize_context(&core, &call, &view)?;
    let permit = core.watches.clone().try_acquire_owned().map_err(|_| AdminError::Overloaded)?;
    let next = if message.from_index == 0 { view.state.chain.index.0 + 1 } else { message.from_index };
    let mut text = format!("from index {next} on");
    if requested != (pb::AuditFilter { tenant: requested.tenant.clone(), ..Default::default() }) {
        text = format!("{text} {}", filter_text(&view.state, &filter.trail, &requested));
    }
    record_trail_read(&core, &call, AuditReadKind::Watch, &filter.trail, text, 0)?;
    Ok(crate::watch::stream(
        permit,
        |sender| async move { follow(&core, &call, &filter, next, &sender).await },
    ))
}

async fn follow(
    core: &Core,
    call: &AdminCall,
    filter: &Filter,
    mut next: u64,
    sender: &mpsc::Sender<Result<pb::WatchAuditResponse, Status>>,
) -> Result<(), AdminError> {
    let mut applied = core.ports.cluster.applied();
    let mut search = AdmissionSearch::new(None);
    loop {
        applied.borrow_and_update();
        let view = core.ports.cluster.view();
        core.authorize(call, &view, &filter.trail.authority())?;
        let context = filter.authorize_context(core, call, &view)?;
        let head = view.state.chain.index.0;
        while next <= head {
            let mut left = Span { from: next, to: head };
            let events = scan_matching(core, &filter.probe, &mut left, false).await?.events;
            next = if left.is_empty() { head + 1 } else { left.from };
            for sealed in &events {
                next = sealed.index.0 + 1;
                let event = decode_in_order(core, sealed);
                search.start_page(None);
                search.note(sealed, event.as_ref());
                let Some(event) = event else { continue };
                let matched = loop {
                    match filter.matches(core, &mut search, (sealed, &event)).await? {
                        Match::Undecided(paused) => search.start_page(Some(paused)),
                        decided => break decided,
                    }
                };
                let Match::Yes(origin) = matched else { continue };
                let record = Some(pb::AuditRecord { origin, ..full_record(core, sealed, &event, context) });
                if sender.send(Ok(pb::WatchAuditResponse { record })).await.is_err() {
                    return Ok(());
                }
            }
        }
        if applied.changed().await.is_err() {
            return Err(AdminError::Stopped);
        }
    }
}
