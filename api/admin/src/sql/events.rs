//! Reads rows from the audit events themselves: `delivered_tokens`, and `audit_log` if a scan names a column that the
//! column files lack. The indexes skip what the scan's conditions rule out.

use std::ops::Range;

use only1mcp_domain::agent::AGENT_DETAIL;
use only1mcp_domain::agent_session::AGENT_SESSION_DETAIL;
use only1mcp_domain::audit::{AuditEvent, EventKind, EventResource};
use only1mcp_domain::data_access::omit_patients;
use only1mcp_domain::ids::{CallId, TenantId};
use only1mcp_domain::model::SlotPart;
use only1mcp_domain::tokens::DELIVERED_ACTION;
use only1mcp_index::{Probe, Selector, Span};
use only1mcp_tables::protocol::Scan;
use only1mcp_tables::{AUDIT_LOG, AuditRow, Batch, BatchBuilder, CALLS, Completion, DeliveredRow, Row};

use crate::audit::admission_search::{AdmissionSearch, PausedSearch, SearchResult};
use crate::audit::scan_matching;
use crate::audit_event::{decode_in_order, decrypted};
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::Opened;

/// Covers the events that a scan needs, by its period and its conditions on the caller, the call and the kind.
pub(super) fn probe(tenant: &TenantId, scan: &Scan) -> Probe {
    let user = scan.equals.get("user_id").filter(|user| !user.contains('/'));
    let actor = scan.equals.get("actor_id").or(user).map(String::as_str);
    let mut selector = Selector::tenants([tenant]).actor_and_item(actor, None, true);
    if let Some(id) = scan.equals.get("call_id").filter(|id| CallId::parse_hex(id).is_some()) {
        selector = selector.field("call", id);
    }
    if scan.table == CALLS.name {
        // A call may complete after the period.
        return Probe::from(selector.field("kind", "AccessGranted|DataAccess"))
            .during(scan.from_ms, u64::MAX);
    }
    for kind in
        ["action", "event_type"].into_iter().filter_map(|name| EventKind::parse(scan.equals.get(name)?))
    {
        selector = selector.field("kind", kind.name());
    }
    Probe::from(selector).during(scan.from_ms, scan.to_ms)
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
        Self {
            tenant: tenant.clone(),
            period_ms: scan.from_ms..scan.to_ms,
            probe: probe(tenant, scan),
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
