//! Reads the tables that are made of audit events. Its indexes skip what the scan's conditions rule out.

use std::collections::BTreeMap;
use std::ops::Range;

use only1mcp_domain::agent::AGENT_DETAIL;
use only1mcp_domain::agent_session::AGENT_SESSION_DETAIL;
use only1mcp_domain::audit::{AuditEvent, EventKind, EventResource};
use only1mcp_domain::data_access::omit_patients;
use only1mcp_domain::ids::{CallId, TenantId};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::limits;
use only1mcp_domain::model::SlotPart;
use only1mcp_domain::tokens::DELIVERED_ACTION;
use only1mcp_index::{Probe, Selector, Span};
use only1mcp_tables::protocol::Scan;
use only1mcp_tables::{
    AUDIT_LOG, AuditRow, Batch, BatchBuilder, CallRow, Completion, DeliveredRow, FindingRow, Row,
};

use super::error::SqlError;
use crate::audit::admission_search::{AdmissionSearch, PausedSearch, SearchResult};
use crate::audit::scan_matching;
use crate::audit_event::{decode_in_order, decrypted};
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::Opened;

/// Returns a selector for the tenant's events, narrowed by the scan's conditions on the caller and the call.
fn selector(tenant: &TenantId, scan: &Scan, actor: Option<&str>) -> Selector {
    let selector = Selector::tenants([tenant]).actor_and_item(actor, None, true);
    match scan.equals.get("call_id").filter(|id| CallId::parse_hex(id).is_some()) {
        Some(id) => selector.field("call", id),
        None => selector,
    }
}

pub(super) struct EventScan {
    tenant: TenantId,
    period_ms: Range<u64>,
    probe: Probe,
    left: Span,
    admissions: AdmissionSearch,
    reads_personal_data: bool,
    pub(super) omits_patients: bool,
    pub(super) reveals_sessions: bool,
}

impl EventScan {
    pub(super) fn new(tenant: &TenantId, head: u64, scan: &Scan) -> Self {
        let mut selector = selector(tenant, scan, scan.equals.get("actor_id").map(String::as_str));
        let kinds = ["action", "event_type"]
            .into_iter()
            .filter_map(|column| EventKind::parse(scan.equals.get(column)?));
        for kind in kinds {
            selector = selector.field("kind", kind.name());
        }
        Self {
            tenant: tenant.clone(),
            period_ms: scan.from_ms..scan.to_ms,
            probe: Probe::from(selector).during(scan.from_ms, scan.to_ms),
            left: Span { from: 1, to: head },
            admissions: AdmissionSearch::new(None),
            omits_patients: false,
            reveals_sessions: true,
            reads_personal_data: scan.columns.iter().any(|column| AUDIT_LOG.permission_of(column).is_some()),
        }
    }

    pub(super) async fn next(&mut self, core: &Core, columns: &[usize]) -> Result<Option<Batch>, AdminError> {
        self.read::<AuditRow>(core, columns, |_| true, |rows, row| rows.push(row)).await
    }

    pub(super) async fn next_findings(
        &mut self,
        core: &Core,
        columns: &[usize],
    ) -> Result<Option<Batch>, AdminError> {
        let has_findings = |event: &AuditEvent| Finding::of_details(&event.details).next().is_some();
        let push = |rows: &mut BatchBuilder<FindingRow>, row: &AuditRow| {
            FindingRow::of(row.index, &row.event).for_each(|finding| rows.push(&finding));
        };
        self.read(core, columns, has_findings, push).await
    }

    pub(super) fn of_delivered_tokens(tenant: &TenantId, head: u64, scan: &Scan) -> Self {
        let selector = Selector::tenants([tenant]).field("action", DELIVERED_ACTION);
        Self {
            probe: Probe::from(selector).during(scan.from_ms, scan.to_ms),
            ..Self::new(tenant, head, scan)
        }
    }

    pub(super) async fn next_delivered_tokens(
        &mut self,
        core: &Core,
        columns: &[usize],
    ) -> Result<Option<Batch>, AdminError> {
        let push = |rows: &mut BatchBuilder<DeliveredRow>, row: &AuditRow| {
            DeliveredRow::of(row.index, &row.event).for_each(|item| rows.push(&item));
        };
        self.read(core, columns, |event| event.action == DELIVERED_ACTION, push).await
    }

    /// Gives `push` the next events that are `wanted`.
    async fn read<R: Row>(
        &mut self,
        core: &Core,
        columns: &[usize],
        wanted: fn(&AuditEvent) -> bool,
        push: fn(&mut BatchBuilder<R>, &AuditRow),
    ) -> Result<Option<Batch>, AdminError> {
        if self.left.is_empty() {
            return Ok(None);
        }
        let (mut rows, mut left) = (BatchBuilder::new(columns)?, self.left);
        self.admissions.start_page(None);
        for chained in scan_matching(core, &self.probe, &mut left, false).await?.events {
            let (index, event) = (chained.index.0, decode_in_order(core, &chained));
            self.admissions.note(&chained, event.as_ref());
            left = left.after(index, false);
            let Some(mut event) = event else { continue };
            if event.log_time.0 >= self.period_ms.end {
                left = Span::EMPTY;
                break;
            }
            if event.tenant == self.tenant && self.period_ms.contains(&event.log_time.0) && wanted(&event) {
                self.attribute_completion(core, index, &mut event).await?;
                if self.reads_personal_data {
                    open_context(core, &mut event);
                }
                event = match self.reveals_sessions {
                    true => decrypted(core, &event).unwrap_or(event),
                    false => decrypted_except_session(core, event),
                };
                if self.omits_patients {
                    omit_patients(&mut event);
                }
                push(&mut rows, &AuditRow { index, hash: chained.hash, event });
            }
        }
        self.left = left;
        Ok(Some(rows.finish()))
    }

    /// Gives a call's completion the actor, agent and resource of its admission, unless retention has dropped that.
    async fn attribute_completion(
        &mut self,
        core: &Core,
        index: u64,
        event: &mut AuditEvent,
    ) -> Result<(), AdminError> {
        let Some(call) = event.call.filter(|_| Completion::is_one(event)) else { return Ok(()) };
        loop {
            match self.admissions.find(core, index, call).await? {
                SearchResult::Found(origin) => {
                    (event.actor.id, event.actor.tenant) = (origin.caller, origin.caller_tenant);
                    event.resource = EventResource { kind: origin.item_kind, id: origin.item };
                    event.details.extend(origin.agent.map(|agent| (AGENT_DETAIL.to_owned(), agent)));
                    return Ok(());
                }
                SearchResult::Missing => return Ok(()),
                SearchResult::Unfinished(read_to) => {
                    self.admissions.start_page(Some(PausedSearch { event: index, read_to }));
                    tokio::task::yield_now().await;
                }
            }
        }
    }
}

fn decrypted_except_session(core: &Core, mut event: AuditEvent) -> AuditEvent {
    let position = event.details.iter().position(|(name, _)| name == AGENT_SESSION_DETAIL);
    let session = position.map(|position| event.details.remove(position));
    let mut event = decrypted(core, &event).unwrap_or(event);
    event.details.extend(session);
    event
}

/// Decrypts the caller's address and user agent with the keys of the newest state, so an erasure takes effect at once.
fn open_context(core: &Core, event: &mut AuditEvent) {
    let Some((part, slot)) = event.personal.iter().find(|(part, _)| *part == SlotPart::Context) else {
        return;
    };
    let Opened::Open { fields, .. } = core.ports.personal.open(&core.ports.cluster.view().state, *part, slot)
    else {
        return;
    };
    for (name, value) in fields {
        match name.as_str() {
            "ip_address" => event.ip_address = value.parse().ok(),
            "user_agent" => event.user_agent = value,
            "geo_location" => event.geo_location = Some(value),
            _ => {}
        }
    }
}

/// Joins admissions with their completions in one pass. It remembers only the calls that are running at its position.
pub(super) struct CallScan {
    tenant: TenantId,
    period_ms: Range<u64>,
    /// The conditions by which events are skipped. Other calls must not be remembered, as their ends may be skipped.
    actor: Option<String>,
    call: Option<CallId>,
    probe: Probe,
    left: Span,
    /// The events after the last one that was read within the period. `None` once they are being searched.
    later: Option<Span>,
    running: BTreeMap<CallId, CallRow>,
}

impl CallScan {
    pub(super) fn new(tenant: &TenantId, head: u64, scan: &Scan) -> Self {
        let actor = scan.equals.get("user_id").filter(|user| !user.contains('/')).cloned();
        let selector = selector(tenant, scan, actor.as_deref()).field("kind", "AccessGranted|DataAccess");
        let all = Span { from: 1, to: head };
        Self {
            tenant: tenant.clone(),
            period_ms: scan.from_ms..scan.to_ms,
            actor,
            call: scan.equals.get("call_id").and_then(|id| CallId::parse_hex(id)),
            probe: Probe::from(selector).during(scan.from_ms, scan.to_ms),
            left: all,
            later: Some(all),
            running: BTreeMap::new(),
        }
    }

    pub(super) async fn next(&mut self, core: &Core, columns: &[usize]) -> Result<Option<Batch>, AdminError> {
        if self.running.is_empty() && (self.left.is_empty() || self.later.is_none()) {
            return Ok(None);
        }
        let mut rows = BatchBuilder::new(columns)?;
        if !self.left.is_empty() {
            self.read(core, &mut rows).await?;
        } else if let Some(later) = self.later.take() {
            // Calls that were running at the end of the period may have completed since.
            let ids: Vec<String> = self.running.keys().map(ToString::to_string).collect();
            self.probe = Probe::from(Selector::tenants([&self.tenant]).field("call", &ids.join("|")));
            self.left = later;
        } else {
            std::mem::take(&mut self.running).values().for_each(|call| rows.push(call));
        }
        Ok(Some(rows.finish()))
    }

    async fn read(&mut self, core: &Core, rows: &mut BatchBuilder<CallRow>) -> Result<(), AdminError> {
        for chained in scan_matching(core, &self.probe, &mut self.left, false).await?.events {
            let index = chained.index.0;
            self.left = self.left.after(index, false);
            let Some(event) = decode_in_order(core, &chained) else { continue };
            if let Some(later) = &mut self.later {
                if event.log_time.0 >= self.period_ms.end {
                    self.left = Span::EMPTY;
                    break;
                }
                *later = later.after(index, false);
            }
            let Some(call) = event.call.filter(|_| event.tenant == self.tenant) else { continue };
            if self.is_wanted_admission(&event) {
                self.running.insert(call, CallRow::admitted(index, &decrypted_except_session(core, event)));
            } else if let Some(completion) = Completion::of(&event)
                && let Some(mut row) = self.running.remove(&call)
            {
                row.completion = Some(completion);
                rows.push(&row);
            }
        }
        if self.running.len() > limits::SQL_OPEN_CALLS_MAX {
            return Err(SqlError::too_large(
                "calls without an outcome in its period",
                limits::SQL_OPEN_CALLS_MAX,
            )
            .into());
        }
        Ok(())
    }

    fn is_wanted_admission(&self, event: &AuditEvent) -> bool {
        event.kind == EventKind::AccessGranted
            && self.period_ms.contains(&event.log_time.0)
            && self.actor.as_ref().is_none_or(|actor| *actor == event.actor.id)
            && self.call.is_none_or(|call| Some(call) == event.call)
    }
}
