//! The rest of a node for the cluster in memory, and short ways to its sinks and alerts.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_capacity::{DiskTrend, NodeFigures, Report, of_node, of_state};
use only1mcp_cluster::{NoEncryption, PersonalPort, SinksPort as _};
use only1mcp_domain::activity::{NoticeKind, Record};
use only1mcp_domain::audit::merkle::Frontier;
use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite};
use only1mcp_domain::cost::{CostCharge, CostKind, CostPosition, CostRecord};
use only1mcp_domain::ids::{AuditIndex, NodeId, RecordId, TenantId};
use only1mcp_domain::ledger::{AccountKey, LimitId};
use only1mcp_domain::model::{Alert, AlertSource, AnyRecord, Measure, Sink, SinkType};
use only1mcp_domain::time::{LocalTime, TimestampMs, Zones};
use only1mcp_proofs::exported::ExportSigned;
use only1mcp_sinks::ports::{Credentials, Member, NodePort, TotalsKey};
use rustls::pki_types::CertificateDer;

use crate::memory::{Memory, NOW_MS, eventually};

pub const MINUTE_MS: u64 = 60_000;
pub const HOUR_MS: u64 = 60 * MINUTE_MS;

/// The sink `s` of the tenant `system`.
pub fn sink(kind: SinkType) -> Sink {
    Sink::new(TenantId::system(), RecordId::new("s").unwrap(), kind)
}

impl Memory {
    /// A cluster that has this sink. Its singleton job is not assigned yet.
    pub fn with_sink(sink: &Sink) -> Arc<Self> {
        let memory = Self::with_two_nodes();
        memory.keep(sink.clone());
        memory
    }

    /// Does what `ctl sink test` does.
    pub async fn test_sink(&self, sink: &Sink) -> Result<(), String> {
        self.runner(0).test(sink).await
    }

    /// Fires an alert for the sink `s` once for each title. The titles must be sorted.
    pub async fn fire(&self, titles: &[&str]) {
        let alert = Alert {
            filter: [("action".into(), "node.keys".into())].into(),
            group_by: vec!["details.detail".into()],
            title: "{details.detail}".into(),
            sinks: vec!["s".into()],
            ..Alert::new(TenantId::system(), RecordId::new("a").unwrap(), AlertSource::Events)
        };
        self.keep(alert.clone());
        self.say(titles);
        self.assign_job(alert.job(), 1);
        self.wait_for_notices(titles.len()).await;
    }

    pub async fn wait_for_notices(&self, count: usize) {
        // The first event is the alert's creation.
        eventually("the alert has notified", || self.events_of("a").len() > count).await;
    }

    /// Assigns the sink's singleton job, and waits until it has handled all present events. Returns its last error.
    pub async fn deliver(&self, sink: &Sink) -> String {
        let head = self.state().chain.index;
        self.assign_job(sink.job(), 1);
        eventually("the sink has caught up", || self.state().singleton_jobs[&sink.job()].cursor >= head)
            .await;
        self.state().singleton_jobs[&sink.job()].last_error.clone()
    }

    pub fn with_two_nodes() -> Arc<Self> {
        let memory = Self::new();
        for node in [1, 2] {
            memory.node(node);
        }
        memory
    }

    pub fn keep(&self, record: impl Into<AnyRecord>) {
        let list = vec![RecordChange {
            write: RecordWrite::Put { record: Box::new(record.into()), if_revision: None },
            signature: None,
        }];
        self.by_root(Command::Change(Changes { source: None, take_over: false, list }));
    }

    /// Makes an event `node.keys` of the tenant `system` for each text.
    pub fn say(&self, texts: impl IntoIterator<Item = impl ToString>) {
        let records: Vec<_> = texts
            .into_iter()
            .map(|text| Record::NodeNotice { kind: NoticeKind::Keys, detail: text.to_string() })
            .collect();
        records.chunks(500).for_each(|some| self.record(some.to_vec()));
    }
}

/// Every day is a Monday, and the tests begin at 08:00.
impl Zones for Memory {
    fn local(&self, _: &str, at: TimestampMs) -> Option<LocalTime> {
        Some(LocalTime { weekday: 1, minute_of_day: u16::try_from(at.0 / MINUTE_MS % 1_440).ok()? })
    }
}

impl NodePort for Memory {
    fn authorities(&self) -> &[CertificateDer<'static>] {
        &[]
    }

    fn aws_credentials(&self) -> BoxFuture<'_, Result<Credentials, String>> {
        Box::pin(async { Ok(Credentials::new("NODE", "hush", None, None, "test")) })
    }

    fn personal(&self) -> &dyn PersonalPort {
        &NoEncryption
    }

    fn zones(&self) -> &dyn Zones {
        self
    }

    fn frontier(&self, _: u64) -> BoxFuture<'_, Result<Frontier, String>> {
        unreachable!("archives are tested with real nodes")
    }

    fn sign_export(&self, _: &[u8]) -> ExportSigned {
        unreachable!("archives are tested with real nodes")
    }

    /// One record a page. Unless a test adds its own, a quarter of a dollar every ten hours.
    fn costs<'a>(
        &'a self,
        tenant: &'a TenantId,
        from: CostPosition,
        to: TimestampMs,
    ) -> BoxFuture<'a, Result<Vec<CostRecord>, String>> {
        let account = AccountKey {
            tenant: tenant.clone(),
            limit: LimitId::TenantCost,
            subject: "".into(),
            start: TimestampMs(0),
        };
        let charges = vec![CostCharge { account, measure: Some(Measure::Cost), amount: 250_000_000_000 }];
        let all = (0..9).map(|step| TimestampMs(NOW_MS + step * 10 * HOUR_MS)).map(move |at| CostRecord {
            tenant: tenant.clone(),
            log_time: at,
            audit_index: AuditIndex(1),
            part: 0,
            kind: CostKind::ForceClosed,
            node: NodeId(1),
            call: None,
            observed_at: at,
            cost: None,
            charges: charges.clone(),
            corrects: None,
            adjustment: None,
        });
        Box::pin(async move {
            let own = self.cost_records.lock().clone();
            let all: Vec<_> = if own.is_empty() { all.collect() } else { own };
            Ok(all
                .into_iter()
                .filter(|record| CostPosition::of(record) >= from && record.log_time < to)
                .take(1)
                .collect())
        })
    }

    fn load_totals(&self, key: TotalsKey) -> BoxFuture<'_, Option<Vec<u8>>> {
        Box::pin(async move { self.totals.lock().get(&key).cloned() })
    }

    fn save_totals(&self, key: TotalsKey, payload: Vec<u8>) -> BoxFuture<'_, ()> {
        Box::pin(async move { drop(self.totals.lock().insert(key, payload)) })
    }

    fn members(&self) -> BoxFuture<'_, Vec<Member>> {
        Box::pin(async { self.members.lock().clone() })
    }

    fn capacity(&self) -> Arc<Report> {
        if *self.is_unmeasured.lock() {
            return Arc::default();
        }
        let local = of_node(NodeFigures::default(), &mut DiskTrend::default(), 0);
        Arc::new(Report::new(of_state(&self.state()), local))
    }
}
