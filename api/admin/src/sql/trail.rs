//! Reads `calls`, `findings` and `audit_log` from the trail's columns. Several threads select the rows of segments ahead.
//! The scan takes them in order, joins the calls that span segments, and decrypts erasable text last.

use std::collections::VecDeque;
use std::sync::Arc;

use only1mcp_domain::ids::{CallId, TenantId};
use only1mcp_domain::{State, limits};
use only1mcp_index::{Probe, Selector, Span};
use only1mcp_tables::Batch;
use only1mcp_tables::protocol::Scan;
use only1mcp_tables::trail::{CallJoin, ScanPlan, Selection};

use super::error::SqlError;
use super::events::probe;
use crate::core::Core;
use crate::error::AdminError;
use crate::read_ahead::ReadAhead;
use crate::trail_columns::{Unit, from_events, from_file};

pub(super) struct TrailScan {
    reader: Reader,
    head: u64,
    /// The events whose rows have not been joined yet.
    left: Span,
    /// The first event of `left` that is not being read ahead.
    unplanned: u64,
    /// Whether the period has been read, and only the completions of its calls are still searched.
    is_after_period: bool,
    ahead: ReadAhead<(Unit, Option<Selected>)>,
    join: CallJoin,
    ready: VecDeque<Batch>,
}

#[derive(Clone)]
struct Reader {
    core: Arc<Core>,
    plan: Arc<ScanPlan>,
    /// Skips events of the segments that have no column file.
    probe: Arc<Probe>,
}

struct Selected {
    selection: Selection,
    /// The newest state when the read began.
    state: Arc<State>,
    may_have_gaps: bool,
}

impl Reader {
    /// Returns `None` if the events would have to be downloaded, and `may_download` is not set.
    async fn read(&self, unit: Unit, may_download: bool) -> Result<Option<Selected>, AdminError> {
        let state = self.core.ports.cluster.view().state;
        let rewinds = &state.clock.rewinds;
        let stored =
            from_file(&self.core, &state, unit).and_then(|file| self.plan.select(&file, rewinds).ok());
        let may_have_gaps = stored.is_none();
        let selection = match stored {
            Some(selection) => selection,
            None if unit.is_local || may_download => self
                .plan
                .select(&from_events(&self.core, unit, &self.plan.tenant, &self.probe).await?, rewinds)?,
            None => return Ok(None),
        };
        Ok(Some(Selected { selection, state, may_have_gaps }))
    }

    fn probe_of<'c>(&self, calls: impl Iterator<Item = &'c CallId>) -> Probe {
        let ids: Vec<String> = calls.map(CallId::to_hex).collect();
        Selector::tenants([&self.plan.tenant]).field("call", &ids.join("|")).into()
    }
}

impl TrailScan {
    /// Returns `None` unless the column files have the table and all columns of the scan.
    pub(super) fn new(core: &Core, tenant: &TenantId, head: u64, scan: &Scan) -> Option<Self> {
        let plan = Arc::new(ScanPlan::new(tenant, scan)?);
        let left = units_of_period(core, head, scan);
        let shared = core.shared.upgrade().unwrap_or_else(|| Arc::new(Core::new(core.ports.clone())));
        Some(Self {
            reader: Reader { core: shared, plan: plan.clone(), probe: Arc::new(probe(tenant, scan)) },
            head,
            left,
            unplanned: left.from,
            is_after_period: false,
            ahead: ReadAhead::new(&core.ports.sql_slots.unit_readers),
            join: CallJoin::new(plan),
            ready: VecDeque::new(),
        })
    }

    /// Returns the next rows, which may be none, and `None` at the end. After an error it can be repeated.
    pub(super) async fn next(&mut self, core: &Core) -> Result<Option<Batch>, AdminError> {
        if self.ready.is_empty() {
            if self.join.unfinished().len() == 0 && (self.left.is_empty() || self.is_after_period) {
                return Ok(None);
            } else if !self.left.is_empty() {
                let result = Box::pin(self.join_next_unit(core)).await;
                result.inspect_err(|_| self.restart(core))?;
            } else if self.is_after_period {
                self.ready.push_back(self.join.finish()?);
            } else {
                self.reader.probe = Arc::new(self.reader.probe_of(self.join.unfinished()));
                (self.left.to, self.is_after_period) = (self.head, true);
                self.restart(core);
            }
        }
        let mut batch = self.ready.pop_front().unwrap_or_default();
        let (plan, newest) = (&self.reader.plan, core.ports.cluster.view().state);
        plan.reveal(&mut batch, &|text| core.ports.personal.reveal(&newest, &plan.tenant, text))?;
        Ok(Some(batch))
    }

    /// Discards what was read ahead.
    fn restart(&mut self, core: &Core) {
        self.ahead = ReadAhead::new(&core.ports.sql_slots.unit_readers);
        self.unplanned = self.left.from;
    }

    async fn join_next_unit(&mut self, core: &Core) -> Result<(), AdminError> {
        while self.ahead.has_room() && self.unplanned <= self.left.to {
            let unit = Unit::at(core, self.unplanned, Span { from: self.unplanned, ..self.left });
            let reader = self.reader.clone();
            // Downloads are not concurrent, because they would evict one another from the archive's cache.
            self.ahead.push(async move { Ok((unit, reader.read(unit, false).await?)) });
            self.unplanned = unit.span.to + 1;
        }
        let (unit, selected) = self.ahead.next().await.ok_or(AdminError::AuditUnreadable)??;
        let selected =
            match selected.filter(|read| read.state.dropped == core.ports.cluster.view().state.dropped) {
                Some(selected) => selected,
                None => self.reader.read(unit, true).await?.ok_or(AdminError::AuditUnreadable)?,
            };
        self.find_admissions(core, unit.span, &selected).await?;
        self.left.from = unit.span.to + 1;
        if selected.selection.is_past && !self.is_after_period {
            self.left.to = unit.span.to;
        }
        self.ready.extend(self.join.add(selected.selection)?.into_iter().filter(|batch| batch.rows > 0));
        if self.join.unfinished().len() > limits::SQL_OPEN_CALLS_MAX {
            let what = "calls without an outcome in its period";
            return Err(SqlError::too_large(what, limits::SQL_OPEN_CALLS_MAX).into());
        }
        Ok(())
    }

    /// Searches backwards for the admissions that the scan has skipped, as far as a segment in which retention has
    /// dropped admissions.
    async fn find_admissions(
        &mut self,
        core: &Core,
        span: Span,
        selected: &Selected,
    ) -> Result<(), AdminError> {
        let mut last = if selected.may_have_gaps { span.to } else { span.from - 1 };
        loop {
            let missing = self.join.missing(&selected.selection);
            if missing.is_empty() || last == 0 {
                return Ok(());
            }
            let unit = Unit::at(core, last, Span { from: 1, to: last });
            let stored =
                from_file(core, &selected.state, unit).filter(|file| self.join.find(file, &missing).is_ok());
            let columns = match stored {
                Some(columns) => columns,
                None => {
                    let probe = self.reader.probe_of(missing.iter()).with_dropped_admissions();
                    let columns = from_events(core, unit, &self.reader.plan.tenant, &probe).await?;
                    self.join.find(&columns, &missing)?;
                    columns
                }
            };
            last = if last < span.from && columns.has_dropped_admissions() { 0 } else { unit.span.from - 1 };
            tokio::task::yield_now().await;
        }
    }
}

/// Returns the events up to `head` of the units that the indexes cannot rule out by time.
fn units_of_period(core: &Core, head: u64, scan: &Scan) -> Span {
    let (all, period) = (Span { from: 1, to: head }, Probe::all().during(scan.from_ms, scan.to_ms));
    let mut left = all;
    for (is_bounded, reverse) in [(scan.from_ms > 0, false), (scan.to_ms < u64::MAX, true)] {
        if is_bounded {
            left = core.ports.cluster.audit_seek(&period, left, reverse).left;
        }
    }
    if left.is_empty() {
        return Span::EMPTY;
    }
    Span { from: Unit::at(core, left.from, all).span.from, to: Unit::at(core, left.to, all).span.to }
}
