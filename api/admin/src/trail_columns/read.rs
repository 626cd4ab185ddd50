//! Supplies the columns of one part of the trail: from a file, from memory, or from the events.

use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::ids::TenantId;
use only1mcp_index::{Probe, Span};
use only1mcp_tables::trail::{ColumnsBuilder, TrailColumns};

use super::files::{KIND, stored_columns};
use crate::audit::scan_matching;
use crate::core::Core;
use crate::error::AdminError;

/// The open segment is read in parts of this size. Full ones are kept, so a query decodes fewer events than this again.
const OPEN_PART_EVENTS: u64 = 1_024;
/// Two segments, in case closing one is delayed.
const OPEN_PARTS_MAX: usize = 32;

/// Events that are read together: a closed segment, a part of the open one, or a range within either.
#[derive(Clone, Copy)]
pub(crate) struct Unit {
    pub(crate) span: Span,
    /// Whether its events are on this node.
    pub(crate) is_local: bool,
    is_closed: bool,
}

impl Unit {
    /// Returns the unit that holds the event `index`, without the events outside `within`.
    pub(crate) fn at(core: &Core, index: u64, within: Span) -> Self {
        let closed = core.ports.cluster.audit_closed();
        let segment = core.ports.cluster.audit_segment(index);
        let to = index.max(1).next_multiple_of(OPEN_PART_EVENTS);
        let part = Span { from: index.min(closed.max(to - OPEN_PART_EVENTS) + 1), to };
        let Span { from, to } = segment.map_or(part, |segment| segment.span);
        Self {
            span: Span { from: from.max(within.from), to: to.min(within.to) },
            is_local: segment.is_none_or(|segment| segment.is_readable),
            is_closed: segment.is_some(),
        }
    }
}

/// Returns the columns of a current file that has exactly the unit's events. It blocks.
pub(crate) fn from_file(core: &Core, state: &State, unit: Unit) -> Option<TrailColumns> {
    stored_columns(&core.ports, state, unit.span.from)?.1.filter(|columns| columns.span() == unit.span)
}

/// Returns columns that have at least the tenant's events that `probe` covers.
pub(crate) async fn from_events(
    core: &Core,
    unit: Unit,
    tenant: &TenantId,
    probe: &Probe,
) -> Result<TrailColumns, AdminError> {
    let (span, ports) = (unit.span, &core.ports);
    // The state can drop payloads of a segment that this node has not closed yet.
    let has_drops =
        ports.cluster.view().state.dropped.get_max().is_some_and(|(_, last)| last.drop.last.0 >= span.from);
    if unit.is_closed || has_drops || !span.to.is_multiple_of(OPEN_PART_EVENTS) {
        let columns = build(core, span, Some(tenant), probe).await?;
        if unit.is_closed {
            // The file may have been deleted, or the segment downloaded.
            ports.derived.replan(KIND);
        }
        return Ok(columns);
    }
    let kept = ports.trail_columns.open().get(&span.from).cloned();
    if let Some(columns) = kept {
        return Ok(columns);
    }
    let columns = build(core, span, None, &Probe::all()).await?;
    let mut open = ports.trail_columns.open();
    if open.len() < OPEN_PARTS_MAX && ports.cluster.audit_closed() < span.from {
        open.insert(span.from, columns.clone());
    }
    Ok(columns)
}

async fn build(
    core: &Core,
    mut left: Span,
    only: Option<&TenantId>,
    probe: &Probe,
) -> Result<TrailColumns, AdminError> {
    let mut builder = ColumnsBuilder::new(left, only.cloned());
    while !left.is_empty() {
        for event in scan_matching(core, probe, &mut left, false).await?.events {
            builder.add(event.index.0, &event.bytes);
            left = left.after(event.index.0, false);
        }
        tokio::task::yield_now().await;
    }
    Ok(TrailColumns::open(Arc::new(builder.finish()))?)
}
