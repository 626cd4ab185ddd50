//! Reads the rows of one scan. Only the tenant's rows and the authorized columns ever reach the engine.

use std::ops::Bound;

use imbl::OrdMap;
use only1mcp_domain::erasable;
use only1mcp_domain::groups::GroupResolver;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Principal;
use only1mcp_domain::state::Versioned;
use only1mcp_tables::costs::{CostScan, resolve_groups};
use only1mcp_tables::protocol::Scan;
use only1mcp_tables::{Batch, BatchBuilder, Malformed, Row, Table};
use only1mcp_totals::CostHistory;

use super::access::Access;
use super::costs::CostReader;
use super::events::EventScan;
use super::query::PROTOCOL_ERROR;
use super::trail::TrailScan;
use crate::core::Core;
use crate::costs::source::PortSource;
use crate::error::AdminError;
use crate::ports::View;
use crate::progress::{FetchWait, Progress};
use crate::subjects::open_principal;
use crate::upstreams::visible_upstreams;
use crate::wire::{self, TextId};

/// The records of the state in one batch.
const PAGE_RECORDS: usize = 2_000;

impl From<Malformed> for AdminError {
    fn from(_: Malformed) -> Self {
        PROTOCOL_ERROR
    }
}

pub(super) struct TableScan {
    table: &'static Table,
    columns: Vec<String>,
    /// The positions of the columns in the table.
    positions: Vec<usize>,
    source: Source,
    reveals_sessions: bool,
    /// Set if the scan reads the column `groups`.
    groups: Option<GroupResolver>,
}

enum Source {
    Costs(Box<CostReader>),
    Events(Box<EventScan>),
    DeliveredTokens(Box<EventScan>),
    Trail(Box<TrailScan>),
    /// Each of these holds the id of the last record that was read.
    Principals(Option<String>),
    Grants(Option<String>),
    Upstreams(Option<String>),
}

impl TableScan {
    pub(super) fn open(
        core: &Core,
        view: &View,
        access: &mut Access,
        scan: Scan,
    ) -> Result<Self, AdminError> {
        let table = only1mcp_tables::table(&scan.table).ok_or(PROTOCOL_ERROR)?;
        let allowed = access.authorize(core, table, &scan.columns)?;
        let (tenant, head) = (&access.tenant, view.state.chain.index.0);
        let source = match (table.name, allowed.only_principal) {
            ("cost_records", only_principal) => {
                let source = PortSource { ports: &core.ports, deadline: None };
                let history = CostHistory::new(&source, &view.state, tenant);
                let costs = CostScan::new(&history, &scan, only_principal)?;
                Source::Costs(Box::new(CostReader::new(core, costs.since(access.costs_since(view)))))
            }
            (_, None) if let Some(trail) = TrailScan::new(core, tenant, head, &scan) => {
                Source::Trail(Box::new(trail))
            }
            ("audit_log", None) => {
                let mut events = Box::new(EventScan::new(tenant, head, &scan));
                events.omits_patients = access.omits_patients(view);
                Source::Events(events)
            }
            ("delivered_tokens", None) => {
                Source::DeliveredTokens(Box::new(EventScan::of_delivered_tokens(tenant, head, &scan)))
            }
            ("principals", None) => Source::Principals(None),
            ("grants", None) => Source::Grants(None),
            ("upstreams", None) => Source::Upstreams(None),
            _ => return Err(PROTOCOL_ERROR),
        };
        access.record_scan(core, table)?;
        Progress::current().expect_until(scan.to_ms.min(view.now.0));
        let positions = scan.columns.iter().filter_map(|column| table.position(column)).collect();
        let has_groups =
            matches!(source, Source::Costs(_)) && scan.columns.iter().any(|name| name == "groups");
        let groups = has_groups.then(|| GroupResolver::new(&view.state, &access.tenant));
        Ok(Self { table, columns: scan.columns, positions, source, reveals_sessions: true, groups })
    }

    /// For copies that an erasure cannot reach.
    pub(super) fn with_encrypted_sessions(mut self) -> Self {
        self.reveals_sessions = false;
        if let Source::Events(events) = &mut self.source {
            events.reveals_sessions = false;
        }
        self
    }

    /// Returns the next rows, and `None` at the end. The scan stops when the caller loses a permission.
    pub(super) async fn next(
        &mut self,
        core: &Core,
        view: &View,
        access: &Access,
    ) -> Result<Option<Batch>, AdminError> {
        let mut wait = FetchWait::default();
        loop {
            // Also lets the query's deadline fire if no read ever waits.
            tokio::task::yield_now().await;
            let step = Box::pin(async {
                access.authorize(core, self.table, &self.columns)?;
                self.read(core, view, &access.tenant).await
            });
            match core.ports.sql_slots.read(step).await {
                Ok(Some(batch)) if batch.rows == 0 => {}
                Ok(batch) => {
                    return batch.map(|batch| self.resolve_texts(core, &access.tenant, batch)).transpose();
                }
                Err(error) => wait.after(&*core.ports.cluster, error).await?,
            }
        }
    }

    /// Session ids are decrypted last, so that no stored part holds them. Groups depend on the state too.
    fn resolve_texts(&self, core: &Core, tenant: &TenantId, mut batch: Batch) -> Result<Batch, AdminError> {
        for (column, vector) in self.columns.iter().zip(&mut batch.vectors) {
            if let Some(resolver) = self.groups.as_ref().filter(|_| column == "groups") {
                vector.replace_texts(|stored| Some(resolve_groups(stored, resolver)))?;
            }
            if self.reveals_sessions && column == "agent_session" {
                let newest = core.ports.cluster.view().state;
                vector.replace_texts(|key| {
                    erasable::is_in(key).then(|| core.ports.personal.reveal(&newest, tenant, key))
                })?;
            }
        }
        Ok(batch)
    }

    /// Does a bounded amount of work, so the batch may be empty. After an error it can be repeated.
    async fn read(
        &mut self,
        core: &Core,
        view: &View,
        tenant: &TenantId,
    ) -> Result<Option<Batch>, AdminError> {
        let (state, columns) = (&view.state, self.positions.as_slice());
        match &mut self.source {
            Source::Costs(scan) => scan.next(core, state, tenant).await,
            Source::Events(scan) => scan.next(core, columns).await,
            Source::DeliveredTokens(scan) => scan.next_delivered_tokens(core, columns).await,
            Source::Trail(scan) => scan.next(core).await,
            Source::Principals(last) => {
                let newest = core.ports.cluster.view().state;
                page(&state.principals, tenant, last, columns, |record| {
                    let opened = open_principal(core, &newest, record);
                    let (display_name, email, attributes) =
                        (opened.display_name, opened.email, opened.attributes);
                    Principal { display_name, email, attributes, ..record.clone() }
                })
            }
            Source::Grants(last) => page(&state.grants, tenant, last, columns, Clone::clone),
            Source::Upstreams(last) => {
                page(&visible_upstreams(state, tenant)?, tenant, last, columns, Clone::clone)
            }
        }
    }
}

/// Returns the tenant's records after the one with the id `last`, and advances `last`.
fn page<Id: TextId + Ord + Clone + ToString, R: Row + Clone>(
    records: &OrdMap<(TenantId, Id), Versioned<R>>,
    tenant: &TenantId,
    last: &mut Option<String>,
    columns: &[usize],
    to_row: impl Fn(&R) -> R,
) -> Result<Option<Batch>, AdminError> {
    let mut rows = BatchBuilder::new(columns)?;
    let following = records.range((wire::start::<Id>(tenant, last.as_deref())?, Bound::Unbounded));
    for ((_, id), record) in following.take_while(|((owner, _), _)| owner == tenant).take(PAGE_RECORDS) {
        rows.push(&to_row(&record.value));
        *last = Some(id.to_string());
    }
    Ok((rows.rows() > 0).then(|| rows.finish()))
}
