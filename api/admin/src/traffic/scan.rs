//! Reads the admissions, completions and refusals of a period from the audit trail, for all tenants at once.

use std::ops::Range;

use only1mcp_domain::activity::is_call_action;
use only1mcp_domain::audit::{AuditEvent, ChainedEvent, EventKind, EventOutcome};
use only1mcp_domain::ids::{CallId, TenantId};
use only1mcp_index::{Probe, Selector, Span};
use only1mcp_tables::Completion;
use only1mcp_traffic::{Batch, Counts, Observation};

use crate::audit::admission_search::{AdmissionSearch, CallOrigin, PausedSearch, SearchResult};
use crate::audit::scan_matching;
use crate::audit_event::{decode_event_borrowed, decode_in_order};
use crate::core::Core;
use crate::error::AdminError;

/// The kinds of items that summaries list by name.
const NAMED_KINDS: [&str; 2] = ["tool", "model"];

pub struct TrailScan {
    period_ms: Range<u64>,
    probe: Probe,
    /// The first event that was neither read nor skipped.
    next: u64,
    admissions: AdmissionSearch,
}

impl TrailScan {
    /// Finds the start of the period. It searches backwards, so that it never downloads older segments from the archive.
    pub(super) async fn start(core: &Core, period_ms: Range<u64>) -> Result<Self, AdminError> {
        let earlier = Probe::all().during(0, period_ms.start);
        let mut left = Span { from: 1, to: core.ports.cluster.view().state.chain.index.0 };
        let mut next = 1;
        while !left.is_empty() {
            let events = scan_matching(core, &earlier, &mut left, true).await?.events;
            let Some(oldest) = events.last().map(|event| event.index.0) else { continue };
            let oldest_readable = events.iter().rev().find_map(|event| decode_in_order(core, event));
            if oldest_readable.is_some_and(|event| event.log_time.0 < period_ms.start) {
                next = oldest;
                break;
            }
            left = left.after(oldest, true);
            tokio::task::yield_now().await;
        }
        let selector = Selector::all_tenants().field("kind", "AccessGranted|AccessDenied|DataAccess");
        let probe = Probe::from(selector).during(period_ms.start, period_ms.end);
        Ok(Self { period_ms, probe, next, admissions: AdmissionSearch::new(None) })
    }

    pub(super) async fn next(&mut self, core: &Core, head: u64) -> Result<Option<Batch>, AdminError> {
        let mut left = Span { from: self.next, to: head };
        if left.is_empty() {
            return Ok(None);
        }
        let events = scan_matching(core, &self.probe, &mut left, false).await?.events;
        self.next = if left.is_empty() { head + 1 } else { left.from };
        self.admissions.start_page(None);
        let mut batch = Batch(Vec::with_capacity(events.len()));
        let rewinds = core.ports.cluster.view().state.clock.rewinds.clone();
        for chained in &events {
            self.next = chained.index.0 + 1;
            let event = decode_event_borrowed(chained).map(|event| rewinds.redated(chained.index, event));
            self.admissions.note(chained, event.as_ref());
            let Some(event) = event.filter(|event| event.log_time.0 >= self.period_ms.start) else {
                continue;
            };
            if event.log_time.0 >= self.period_ms.end {
                self.next = u64::MAX;
                break;
            }
            if let Some(observation) = self.observe(core, chained, &event).await? {
                batch.0.push((event.tenant, observation));
            }
        }
        Ok(Some(batch))
    }

    async fn observe(
        &mut self,
        core: &Core,
        chained: &ChainedEvent,
        event: &AuditEvent<&str>,
    ) -> Result<Option<Observation>, AdminError> {
        let number = |name| event.detail(name).and_then(|text| text.parse::<u64>().ok());
        let mut observation = Observation { at_ms: event.log_time.0, ..Observation::default() };
        let is_call = is_call_action(event.action);
        if is_call && event.kind == EventKind::AccessGranted {
            observation.counts = Counts { calls: 1, ..Counts::default() };
            observation.principal = principal(&event.tenant, event.actor.tenant, event.actor.id);
            event.resource.id.clone_into(&mut observation.item);
            observation.is_tool = NAMED_KINDS.contains(&event.resource.kind);
        } else if is_call && event.kind == EventKind::AccessDenied {
            observation.counts = Counts { refusals: number("count").unwrap_or(1), ..Counts::default() };
            observation.principal = principal(&event.tenant, event.actor.tenant, event.actor.id);
            event.reason.clone_into(&mut observation.reason);
        } else if let Some(call) = event.call.filter(|_| Completion::is_one(event)) {
            observation.duration_ms =
                number("duration_ms").filter(|_| event.outcome != EventOutcome::Unknown);
            if event.outcome == EventOutcome::Failure {
                observation.counts = Counts { errors: 1, ..Counts::default() };
                event.reason.clone_into(&mut observation.reason);
                if let Some(origin) = Box::pin(self.origin(core, chained.index.0, call)).await? {
                    observation.principal = principal(&event.tenant, &origin.caller_tenant, &origin.caller);
                    observation.is_tool = NAMED_KINDS.contains(&origin.item_kind.as_str());
                    observation.item = origin.item;
                }
            }
            self.admissions.forget(call);
        } else {
            return Ok(None);
        }
        // Each ciphertext differs, and summaries outlive an erasure.
        observation.is_tool &= !only1mcp_domain::erasable::is_in(&observation.item);
        Ok(Some(observation))
    }

    async fn origin(
        &mut self,
        core: &Core,
        index: u64,
        call: CallId,
    ) -> Result<Option<CallOrigin>, AdminError> {
        loop {
            match self.admissions.find(core, index, call).await? {
                SearchResult::Found(origin) => return Ok(Some(origin)),
                SearchResult::Missing => return Ok(None),
                SearchResult::Unfinished(read_to) => {
                    self.admissions.start_page(Some(PausedSearch { event: index, read_to }));
                    tokio::task::yield_now().await;
                }
            }
        }
    }
}

/// Names a caller as cost reports do.
fn principal(tenant: &TenantId, caller_tenant: &str, id: &str) -> String {
    if tenant.as_str() == caller_tenant { id.to_owned() } else { format!("{caller_tenant}/{id}") }
}
