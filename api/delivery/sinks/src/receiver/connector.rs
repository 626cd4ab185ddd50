//! A running sink: which events it selects, when they are due, and receiver state cached between attempts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use only1mcp_domain::audit::{AuditEvent, Severity};
use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{AlertStep, Sink, SinkType};
use only1mcp_domain::time::DAY_MS;
use only1mcp_index::{Probe, Selector};
use only1mcp_outbound::Outbound;
use parking_lot::{Mutex, MutexGuard};
use serde_json::Value;

use super::backlog::Backlog;
use super::recipients::Recipients;
use crate::batch::{Batch, Item, last_before};
use crate::form::{Notice, cef, ocsf, or, own};
use crate::runner::Shared;
use crate::selection::Selection;

pub(crate) struct Connector {
    pub(crate) shared: Arc<Shared>,
    pub(crate) sink: Sink,
    pub(crate) selection: Selection,
    pub(super) kind: SinkType,
    /// `None` if the sink's CA is invalid.
    pub(super) client: OnceLock<Option<Outbound>>,
    pub(crate) backlog: Backlog,
    /// Events before this log time may have been sent by another node.
    pub(super) began_ms: u64,
    memory: Mutex<ReceiverCache>,
}

/// Losing this cache only causes duplicates.
#[derive(Default)]
pub(super) struct ReceiverCache {
    remark: (u64, String),
    /// When the bucket or table was last maintained.
    pub(super) maintained_ms: u64,
    /// The id and the recipients of a partly delivered report.
    pub(super) report: Option<(String, Recipients)>,
    /// The existing partitions.
    pub(super) done: BTreeSet<String>,
    pub(super) unacknowledged: Option<super::splunk::Unacknowledged>,
    /// Keyed by alert instance key.
    pub(super) tickets: BTreeMap<String, String>,
    /// When a ticket may have been created although no response arrived.
    pub(super) unconfirmed_ms: u64,
    /// The credentials of assumed IAM roles, and until when they are used.
    pub(super) roles: BTreeMap<String, (u64, crate::ports::Credentials)>,
    pub(super) database: Option<super::postgres::Database>,
    /// For the range of events after an index, where each tenant's undelivered cost records begin.
    pub(super) next_costs: (u64, BTreeMap<TenantId, CostPosition>),
}

impl Connector {
    pub(crate) fn new(shared: &Arc<Shared>, sink: &Sink) -> Self {
        Self {
            shared: shared.clone(),
            sink: sink.clone(),
            selection: Selection::new(&sink.tenant, &sink.tenants, &sink.filter),
            kind: sink.kind(),
            client: OnceLock::new(),
            backlog: Backlog::default(),
            began_ms: shared.port.state().log_time.0,
            memory: Mutex::default(),
        }
    }

    pub(super) fn memory(&self) -> MutexGuard<'_, ReceiverCache> {
        self.memory.lock()
    }

    pub(super) fn now_ms(&self) -> u64 {
        self.shared.port.now_ms()
    }

    /// Records a non-fatal delivery problem. Administrators see it for a day.
    pub(crate) fn remark(&self, what: String) {
        tracing::warn!(job = %self.sink.job(), what, "delivered with a warning");
        self.memory().remark = (self.now_ms() + DAY_MS, what);
    }

    pub(crate) fn remarked(&self) -> String {
        let (until_ms, what) = self.memory().remark.clone();
        if self.now_ms() < until_ms { what } else { String::new() }
    }

    /// Reads the next events that the sink wants.
    pub(crate) async fn read_wanted(&self, range: (u64, u64), items_max: usize) -> Result<Batch, String> {
        let mut batch =
            Batch::read(&*self.shared.port, range, items_max, &self.probe(), |event| self.wants(event))
                .await?;
        self.selection.narrow(&self.shared, &mut batch, |event| self.is_named(event)).await?;
        self.withhold_patients(&mut batch);
        self.show_reasons(&mut batch);
        Ok(batch)
    }

    /// Covers every event that [`Connector::wants`] accepts.
    fn probe(&self) -> Probe {
        let named = Selector::tenants([&self.sink.tenant]).field("action", Notice::ACTIONS);
        let severity_min = Severity::parse(&self.sink.severity_min);
        let severities = Severity::ALL.into_iter().filter(|severity| Some(*severity) >= severity_min);
        let severities = severities.map(Severity::name).collect::<Vec<_>>().join("|");
        let selected = self.selection.selector().field("severity", &severities);
        match self.sink.form() {
            "costs" => Probe::all(),
            "export" => selected.into(),
            "text" | Sink::REPORTS => named.into(),
            _ => Probe::any_of([selected, named]),
        }
    }

    /// Whether the event is a notice that names this sink.
    fn is_named(&self, event: &AuditEvent) -> bool {
        event.tenant == self.sink.tenant
            && Notice::of(event)
                .is_some_and(|notice| notice.sinks.iter().any(|id| id == self.sink.id.as_str()))
    }

    fn wants(&self, event: &AuditEvent) -> bool {
        let is_selected = || {
            let event = if self.sink.filter.is_empty() {
                std::borrow::Cow::Borrowed(event)
            } else {
                self.shared.decrypted(event)
            };
            Some(event.severity) >= Severity::parse(&self.sink.severity_min)
                && self.selection.may_hold(&event)
        };
        match self.sink.form() {
            // Here events only signal that a new day has started.
            "costs" => true,
            "export" => is_selected(),
            "text" => self.is_named(event),
            Sink::REPORTS => false,
            _ => is_selected() || self.is_named(event),
        }
    }

    pub(crate) fn items_max(&self) -> usize {
        match self.kind {
            SinkType::S3 => 8_192,
            kind if kind == SinkType::Webhook || !kind.takes_trail() => 1,
            _ => 500,
        }
    }

    /// Whether up to a second of duplicates is harmless.
    pub(crate) fn is_stream(&self) -> bool {
        self.kind.takes_trail() && self.kind != SinkType::S3
    }

    /// Whether later notifications may be sent before one that the receiver refuses. The audit trail is never
    /// reordered.
    pub(crate) fn may_skip_refused(&self) -> bool {
        self.sink.form() == "text"
    }

    /// Whether the delivery of this batch shows that the receiver accepts new notifications. Comments and closings can
    /// succeed while no ticket can be created.
    pub(crate) fn is_proof_of_health(&self, batch: &Batch) -> bool {
        let opens =
            |item: &Item| Notice::of(&item.event).is_some_and(|notice| notice.step == AlertStep::Raise);
        !matches!(self.kind, SinkType::Jira | SinkType::ServiceNow) || batch.items.iter().any(opens)
    }

    /// Whether each batch must begin where the last one ended.
    pub(crate) fn is_gapless(&self) -> bool {
        self.sink.form() == "export" || self.sink.takes_cost_records()
    }

    pub(crate) async fn read(&self, (after, head): (u64, u64), items_max: usize) -> Result<Batch, String> {
        if self.sink.takes_cost_records() {
            return Ok(Batch { after, to: head.min(after + crate::batch::SPAN_MAX), items: Vec::new() });
        }
        let (port, is_daily) = (&*self.shared.port, self.sink.form() == "costs");
        let mut batch = self.read_wanted((after, head), if is_daily { 1 } else { items_max }).await?;
        let day_end_ms =
            batch.items.first().filter(|_| is_daily).map(|first| self.gathered_ms(first.event.log_time.0));
        if let Some(end_ms) = day_end_ms.filter(|end_ms| *end_ms <= port.state().log_time.0) {
            batch.to = batch.to.max(last_before(port, end_ms, head).await?);
        }
        Ok(batch)
    }

    /// The log time at which an event has waited long enough for batching.
    pub(crate) fn gathered_ms(&self, at_ms: u64) -> u64 {
        match self.sink.form() {
            "costs" if self.kind == SinkType::S3 => (at_ms / DAY_MS + 1) * DAY_MS,
            "export" | "parquet" => at_ms + or(self.sink.gather_ms, 15 * 60_000),
            _ => at_ms,
        }
    }

    /// The log time at which the batch is to be sent.
    pub(crate) fn due_ms(&self, batch: &Batch, head: u64, now_ms: u64) -> u64 {
        let is_full = batch.to < head && self.sink.form() != "costs";
        match batch.items.first() {
            _ if is_full => 0,
            Some(first) => self.gathered_ms(first.event.log_time.0),
            None if self.is_gapless() => self.gathered_ms(now_ms),
            None => 0,
        }
    }

    /// The event in the sink's form.
    pub(super) fn document(&self, item: &Item) -> Value {
        self.formed(item, own::document(self, item))
    }

    pub(super) fn formed(&self, item: &Item, own: Value) -> Value {
        match self.sink.form() {
            "ocsf" => ocsf::document(&item.event, &own, or(&self.sink.ocsf_version, "1.8.0")),
            // Security Lake accepts no newer version.
            "parquet" => ocsf::document(&item.event, &own, or(&self.sink.ocsf_version, "1.3.0")),
            _ => own,
        }
    }

    pub(super) fn line(&self, item: &Item, own: Value) -> String {
        if self.sink.form() == "cef" {
            cef::line(&item.event, &own)
        } else {
            self.formed(item, own).to_string()
        }
    }
}
