//! Retention: its settings, a preview of what it would drop, and how events with a dropped payload are shown.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_domain::audit::{ChainedEvent, Expired, RetentionClass};
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_domain::model::{AppliedDrop, JobId, RetentionDays};
use only1mcp_domain::state::State;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::records::retention::{has_hipaa, shortenings, shortfalls};

/// Segments listed in one answer.
const SEGMENTS_MAX: usize = 16;

/// Removes the payloads that are dropped according to the log. This node's file may still hold them until it is
/// rewritten.
pub(super) fn hide_dropped(state: &State, events: &mut [ChainedEvent]) {
    for event in events {
        if let Some((mark, _)) = state.expired(event) {
            event.bytes = mark.bytes();
        }
    }
}

/// Returns the retention class by which an event's payload was dropped, and the index of the event that records the
/// drop. `None` if the event has its payload.
pub(super) fn expired_payload(state: &State, event: &ChainedEvent) -> Option<pb::ExpiredPayload> {
    Expired::parse(&event.bytes)?;
    let (mark, record) = state.expired(event)?;
    Some(pb::ExpiredPayload { record: record.0, class: mark.class.name().to_owned() })
}

/// Returns the index at which an export of all tenants' events must begin to be verifiable by itself. If payloads of
/// the segment that holds `from` were dropped, that is the beginning of the segment.
/// Errors: `RecordOutside` if the event that records such a drop is after `to`.
pub(super) fn verifiable_from(state: &State, from: u64, to: u64) -> Result<u64, AdminError> {
    if from > to {
        return Ok(from);
    }
    let is_recorded = |dropped: &&Arc<AppliedDrop>| dropped.record.0 > 0;
    let first = state
        .drops_covering(AuditIndex(from))
        .find(is_recorded)
        .map_or(AuditIndex(from), |dropped| dropped.drop.first);
    let within = state.dropped.range((first, 0)..=(AuditIndex(to), u32::MAX)).map(|(_, dropped)| dropped);
    match within.filter(is_recorded).find(|dropped| dropped.record.0 > to) {
        None => Ok(first.0),
        Some(dropped) => Err(AdminError::RecordOutside { index: dropped.drop.first, record: dropped.record }),
    }
}

pub(crate) async fn show(
    core: &Core,
    call: &AdminCall,
    message: pb::GetRetentionRequest,
) -> Result<pb::GetRetentionResponse, AdminError> {
    let view = core.read(call, message.consistency, &call.identity.tenant).await?;
    let state: &State = &view.state;
    let days = state.retention.days;
    let classes = RetentionClass::ALL.into_iter().map(|class| pb::get_retention_response::Class {
        name: class.name().to_owned(),
        days: days.of(class),
    });
    let job = state.singleton_jobs.get(&JobId::Retention);
    let records: BTreeSet<AuditIndex> = state.dropped.values().map(|dropped| dropped.record).collect();
    Ok(pb::GetRetentionResponse {
        read: core.read_info(&view),
        revision: state.retention.revision,
        classes: classes.collect(),
        wanted: state.retention.wanted,
        node: job.and_then(|job| job.node).map_or(0, |node| node.0),
        looked_at_ms: job.filter(|job| job.cursor.0 > 0).map_or(0, |job| job.reported_at.0),
        last_error: job.map(|job| job.last_error.clone()).unwrap_or_default(),
        dropped: state.dropped.values().map(|dropped| u64::from(dropped.drop.dropped)).sum(),
        records: records.iter().filter(|record| record.0 > 0).count().try_into().unwrap_or(u64::MAX),
        cost_days: days.costs,
        costs_expired_before_ms: state.costs_expired_before(&call.identity.tenant).0,
    })
}

pub(crate) async fn set(
    core: &Core,
    call: &AdminCall,
    message: pb::SetRetentionRequest,
) -> Result<pb::SetRetentionResponse, AdminError> {
    let mut warnings = Vec::new();
    let result = core.write(call, &message, TenantId::system(), |draft, view| {
        let mut days = view.state.retention.days;
        for (name, wanted) in &message.days {
            if name == RetentionDays::COSTS {
                days.costs = *wanted;
                continue;
            }
            let class = RetentionClass::parse(name);
            let unknown = || AdminError::invalid("days", format!("there is no class {name:?}"));
            days.set(class.ok_or_else(unknown)?, *wanted);
        }
        warnings = shortenings(view.state.retention.days, days);
        if !warnings.is_empty() && !message.allow_shorter_retention {
            return Err(AdminError::RetentionShortened { detail: warnings.join("; ") });
        }
        warnings.extend(shortfalls(days, has_hipaa(&view.state, &call.identity.tenant)));
        // Of two concurrent changes only one succeeds.
        let if_revision = draft.if_revision.or(Some(view.state.retention.revision));
        Ok(Command::SetRetention { days, if_revision })
    });
    let result = result.await?;
    Ok(pb::SetRetentionResponse { result, warnings })
}

pub(crate) async fn run(
    core: &Core,
    call: &AdminCall,
    message: pb::RunRetentionRequest,
) -> Result<pb::RunRetentionResponse, AdminError> {
    let write = core.write(call, &message, TenantId::system(), |_, _| Ok(Command::RunRetention));
    Ok(pb::RunRetentionResponse { result: write.await? })
}

pub(crate) async fn plan(
    core: &Core,
    call: &AdminCall,
    message: pb::PlanRetentionRequest,
) -> Result<pb::PlanRetentionResponse, AdminError> {
    let view = core.read(call, None, &TenantId::system()).await?;
    let _walk = core.long_reads.begin()?;
    let (mut segments, mut next_index) = (Vec::new(), message.from_index.max(1));
    while segments.len() < SEGMENTS_MAX {
        let due = core.ports.cluster.retention_due(AuditIndex(next_index)).await;
        let due = due.map_err(|failure| super::read_error(failure, next_index, next_index))?;
        let Some(due) = due else {
            next_index = 0;
            break;
        };
        next_index = due.drop.last.0.saturating_add(1);
        let counts = due.counts.into_iter().filter(|(_, payloads)| *payloads > 0);
        let counts: Vec<_> = counts
            .map(|(class, payloads)| pb::plan_retention_response::Count {
                class: class.name().to_owned(),
                payloads,
            })
            .collect();
        if !counts.is_empty() {
            let (first, last) = (due.drop.first.0, due.drop.last.0);
            segments.push(pb::plan_retention_response::Segment { first, last, counts });
        }
        if tokio::time::Instant::now() >= call.deadline {
            break;
        }
    }
    Ok(pb::PlanRetentionResponse {
        read: core.read_info(&view),
        segments,
        next_index,
        costs_due_before_ms: view.state.costs_due_before().unwrap_or_default().0,
        costs_held: false,
    })
}
