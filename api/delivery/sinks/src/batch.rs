//! Reads the batch for one attempt from the audit trail. Nothing is queued, so a receiver that is down for days uses no
//! memory.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::State;
use only1mcp_domain::audit::{AuditEvent, ChainedEvent, EventKind, Expired, decode};
use only1mcp_domain::ids::{AuditIndex, CallId};
use only1mcp_index::{Probe, Selector, Span};

use crate::ports::JobPort;

/// Events read from the trail at one time.
const READ_MAX: usize = 128;
/// Maximum number of events scanned for one batch, selected or not.
pub(crate) const SPAN_MAX: u64 = 16_384;
/// Maximum stored size of the events in one batch.
const BYTES_MAX: usize = 4 << 20;

pub(crate) struct Item {
    pub(crate) sealed: ChainedEvent,
    pub(crate) event: AuditEvent,
}

/// The selected events with an index above `after`, up to `to`.
pub(crate) struct Batch {
    pub(crate) after: u64,
    pub(crate) to: u64,
    pub(crate) items: Vec<Item>,
}

impl Batch {
    /// Reads towards `head`, until it has `items_max` events. `probe` must cover every event that `wants` accepts.
    pub(crate) async fn read(
        port: &dyn JobPort,
        (after, head): (u64, u64),
        items_max: usize,
        probe: &Probe,
        wants: impl Fn(&AuditEvent) -> bool,
    ) -> Result<Self, String> {
        let (mut batch, mut bytes) = (Self { after, to: after, items: Vec::new() }, 0);
        let (end, state) = (head.min(after.saturating_add(SPAN_MAX)), port.state());
        while batch.to < end {
            let step = port.seek(probe, Span { from: batch.to + 1, to: end }, false);
            batch.to = if step.left.is_empty() { end } else { step.left.from - 1 };
            if step.read.is_empty() {
                tokio::task::yield_now().await;
                continue;
            }
            for sealed in page(port, batch.to, step.read.to).await? {
                batch.to = sealed.index.0;
                if let Some(event) = payload(&state, &sealed)?.filter(&wants) {
                    bytes += sealed.bytes.len();
                    batch.items.push(Item { sealed, event });
                }
                if batch.items.len() >= items_max || bytes >= BYTES_MAX {
                    return Ok(batch);
                }
            }
        }
        Ok(batch)
    }

    /// Returns the admissions of the calls that it has later events of, except those that retention has dropped.
    pub(crate) async fn admissions(
        &self,
        port: &dyn JobPort,
    ) -> Result<BTreeMap<CallId, AuditEvent>, String> {
        let later = self.items.iter().filter(|item| item.event.follows_admission());
        let calls: BTreeSet<CallId> = later.filter_map(|item| item.event.call).collect();
        let ids: Vec<String> = calls.iter().map(CallId::to_string).collect();
        let selector = Selector::all_tenants().field("kind", EventKind::AccessGranted.name());
        let probe = selector.field("call", &ids.join("|")).into();
        let (mut found, state) = (BTreeMap::new(), port.state());
        let mut to = self.items.last().map_or(0, |item| item.sealed.index.0);
        while found.len() < calls.len() && to > 0 {
            let step = port.seek(&probe, Span { from: 1, to }, true);
            if step.read.is_empty() {
                to = if step.left.is_empty() { 0 } else { step.left.to };
                tokio::task::yield_now().await;
                continue;
            }
            to = (step.read.from - 1).max(step.read.to.saturating_sub(READ_MAX as u64));
            let mut after = to;
            while after < step.read.to {
                for sealed in page(port, after, step.read.to).await? {
                    after = sealed.index.0;
                    let admission = payload(&state, &sealed)?.filter(|event| !event.follows_admission());
                    found.extend(
                        admission
                            .and_then(|event| Some((event.call.filter(|id| calls.contains(id))?, event))),
                    );
                }
            }
        }
        Ok(found)
    }

    /// Reads towards `head`, up to the first event that has its payload.
    pub(crate) async fn read_first(port: &dyn JobPort, range: (u64, u64)) -> Result<Self, String> {
        Self::read(port, range, 1, &Probe::all(), |_| true).await
    }
}

/// Reads at least one event after `after`, then yields to other tasks.
pub(crate) async fn page(port: &dyn JobPort, after: u64, to: u64) -> Result<Vec<ChainedEvent>, String> {
    tokio::task::yield_now().await;
    let limit = usize::try_from(to.saturating_sub(after)).unwrap_or(READ_MAX).min(READ_MAX);
    let events = port
        .events(AuditIndex(after + 1), limit)
        .inspect_err(|error| tracing::error!(error, "failed to read the audit trail"));
    events
        .ok()
        .filter(|events| !events.is_empty())
        .ok_or_else(|| format!("this node cannot read event {} now", after + 1))
}

/// `None` if retention has dropped it.
fn payload(state: &State, sealed: &ChainedEvent) -> Result<Option<AuditEvent>, String> {
    if Expired::parse(&sealed.bytes).is_some() || state.expired(sealed).is_some() {
        return Ok(None);
    }
    decode(&sealed.bytes)
        .map(|event| Some(state.clock.rewinds.redated(sealed.index, event)))
        .map_err(|error| format!("this node cannot read event {}: {error}", sealed.index))
}

/// Returns the index of the last event before a log time, at most `head`. Corrected times never decrease.
pub(crate) async fn last_before(port: &dyn JobPort, at_ms: u64, head: u64) -> Result<u64, String> {
    let step = port.seek(&Probe::all().during(0, at_ms), Span { from: 1, to: head }, true);
    let (mut low, mut high) = (0, step.left.to);
    // Where there are indexes, the event is in the range that they name, so no other segment is read.
    let mut guess = (!step.read.is_empty()).then(|| step.read.from - 1);
    while low < high {
        let middle = guess.take().unwrap_or(low + (high - low) / 2);
        let mut next = Batch { after: middle, to: middle, items: Vec::new() };
        // Dropped payloads have no time.
        while next.items.is_empty() && next.to < high {
            next = Batch::read_first(port, (next.to, high)).await?;
        }
        match next.items.first() {
            Some(item) if item.event.log_time.0 < at_ms => low = next.to,
            _ => high = middle,
        }
    }
    Ok(low)
}
