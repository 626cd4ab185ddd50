//! Measures the use of all limits in the background. Metrics, status and alerts read the latest report.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_capacity::{
    DiskTrend, NodeFigures, Report, Usage, of_node, of_permits, of_recordings, of_state, permit_holders,
    permits_in_use,
};
use only1mcp_consensus::Handle;
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_enforcer::Enforcer;
use only1mcp_gateway::Gateway;
use only1mcp_proto::model::CapacityUsage;
use only1mcp_proto::peer::StatusRequest;
use only1mcp_recordings::Recorder;
use only1mcp_storage::{Engine, disk_space};
use tokio::sync::watch;
use tokio::time::{Duration, Instant, sleep, timeout};

use crate::config::RecordingsConfig;

const PAUSE_MIN: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_mins(10);
/// The pause after a measurement is this many times as long as the measurement, which therefore takes 0.5 % of a CPU.
const PAUSE_FACTOR: u32 = 200;
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// The latest report. It is empty until the first measurement.
#[derive(Clone, Default)]
pub struct LatestCapacity {
    report: watch::Sender<Arc<Report>>,
    /// The permits that this node uses.
    permits: watch::Sender<Vec<Usage>>,
}

impl LatestCapacity {
    pub fn get(&self) -> Arc<Report> {
        self.report.borrow().clone()
    }

    /// Returns what other members get in this node's status: its own limits, and its part of the tenants' quotas. Only
    /// the latter name a tenant.
    pub fn for_peers(&self) -> Vec<CapacityUsage> {
        [to_wire(self.get().local()), to_wire(&self.permits.borrow())].concat()
    }
}

#[derive(Clone)]
pub struct CapacityMonitor {
    pub handle: Handle,
    pub enforcer: Arc<Enforcer>,
    pub gateway: Gateway,
    pub engine: Arc<dyn Engine>,
    pub directory: PathBuf,
    pub disk_low_bytes: u64,
    pub sessions_max: usize,
    pub sessions_per_principal_max: usize,
    pub recorder: Arc<Recorder>,
    pub recordings: RecordingsConfig,
    pub latest: LatestCapacity,
}

impl CapacityMonitor {
    /// Measures until the node stops.
    pub async fn run(self) {
        let (started, mut trend) = (Instant::now(), DiskTrend::default());
        loop {
            let permits = self.permits_by_node().await;
            let (began, state, directory) = (Instant::now(), self.handle.state(), self.directory.clone());
            let measure = move || {
                ([of_state(&state), of_permits(&state, &permits)].concat(), disk_space(&directory).ok())
            };
            // It fails only while the process ends.
            let Ok((replicated, disk)) = tokio::task::spawn_blocking(measure).await else { return };
            let figures = NodeFigures {
                disk,
                disk_low_bytes: self.disk_low_bytes,
                sessions: self.gateway.metrics().sessions_open,
                sessions_max: self.sessions_max as u64,
                sessions_per_principal: self.gateway.most_sessions_of_a_principal() as u64,
                sessions_per_principal_max: self.sessions_per_principal_max as u64,
                rows_bytes: self.engine.size_bytes(),
            };
            let now_ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
            let mut local = of_node(figures, &mut trend, now_ms);
            let RecordingsConfig { bytes_max, tenant_bytes_max } = self.recordings;
            local.extend(of_recordings(&self.recorder.usage().bytes_by_tenant, bytes_max, tenant_bytes_max));
            self.latest.report.send_replace(Arc::new(Report::new(replicated, local)));
            sleep(began.elapsed().saturating_mul(PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX)).await;
        }
    }

    /// Counts the permits in use here, and asks the other nodes that have any.
    async fn permits_by_node(&self) -> BTreeMap<NodeId, Vec<Usage>> {
        let (state, own) = (self.handle.state(), self.handle.node());
        let in_use = permits_in_use(&state, &self.enforcer.held());
        self.latest.permits.send_replace(in_use.clone());
        let mut others = permit_holders(&state);
        others.remove(&own);
        drop(state);
        let responses = join_all(others.into_iter().map(|node| self.ask(node))).await;
        responses.into_iter().flatten().chain([(own, in_use)]).collect()
    }

    async fn ask(&self, node: NodeId) -> Option<(NodeId, Vec<Usage>)> {
        let mut client = self.handle.peer(node)?;
        let request = StatusRequest { from: self.handle.node().0, ..Default::default() };
        let status = timeout(STATUS_TIMEOUT, client.status(request)).await.ok()?.ok()?.into_inner();
        Some((node, status.capacity.into_iter().map(from_wire).collect()))
    }
}

pub fn to_wire(all: &[Usage]) -> Vec<CapacityUsage> {
    let convert = |usage: &Usage| CapacityUsage {
        bound: usage.bound.clone(),
        tenant: usage.tenant.as_ref().map(ToString::to_string).unwrap_or_default(),
        subject: usage.subject.clone(),
        used: usage.used,
        limit: usage.limit,
        full_in_ms: usage.full_in_ms,
        warning: usage.is_warning(),
        summary: usage.to_string(),
    };
    all.iter().map(convert).collect()
}

pub fn from_wire(usage: CapacityUsage) -> Usage {
    let CapacityUsage { bound, tenant, subject, used, limit, full_in_ms, .. } = usage;
    Usage { bound, tenant: TenantId::new(tenant).ok(), subject, used, limit, full_in_ms }
}
