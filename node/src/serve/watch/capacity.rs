//! Measures the use of all limits in the background. Metrics, status and alerts read the latest report.

use std::path::PathBuf;
use std::sync::Arc;

use only1mcp_capacity::{DiskTrend, NodeFigures, Report, Usage, of_node, of_state};
use only1mcp_consensus::Handle;
use only1mcp_domain::ids::TenantId;
use only1mcp_gateway::Gateway;
use only1mcp_proto::model::CapacityUsage;
use only1mcp_storage::{Engine, disk_space};
use tokio::sync::watch;
use tokio::time::{Duration, Instant, sleep};

const PAUSE_MIN: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_mins(10);
/// The pause after a measurement is this many times as long as the measurement, which therefore takes 0.5 % of a CPU.
const PAUSE_FACTOR: u32 = 200;

/// The latest report. It is empty until the first measurement.
#[derive(Clone, Default)]
pub struct LatestCapacity(watch::Sender<Arc<Report>>);

impl LatestCapacity {
    pub fn get(&self) -> Arc<Report> {
        self.0.borrow().clone()
    }
}

pub struct CapacityMonitor {
    pub handle: Handle,
    pub gateway: Gateway,
    pub engine: Arc<dyn Engine>,
    pub directory: PathBuf,
    pub disk_low_bytes: u64,
    pub sessions_max: usize,
    pub sessions_per_principal_max: usize,
    pub latest: LatestCapacity,
}

impl CapacityMonitor {
    /// Measures until the node stops.
    pub async fn run(self) {
        let (started, mut trend) = (Instant::now(), DiskTrend::default());
        loop {
            let (began, state, directory) = (Instant::now(), self.handle.state(), self.directory.clone());
            let measure = move || (of_state(&state), disk_space(&directory).ok());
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
            self.latest
                .0
                .send_replace(Arc::new(Report::new(replicated, of_node(figures, &mut trend, now_ms))));
            sleep(began.elapsed().saturating_mul(PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX)).await;
        }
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
