//! Where summaries are counted from, and where they are kept.

use std::ops::Range;
use std::sync::Arc;

use only1mcp_cluster::TotalsPort;
use only1mcp_cluster::derived::Scheduler;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::live::LiveTraffic;
use crate::summary::{ByTenant, Observation};

/// A node's parts that keep its summaries.
pub struct Traffic {
    pub files: Arc<dyn TotalsPort>,
    pub live: Arc<LiveTraffic>,
    pub scheduler: Scheduler,
}

/// The audit trail, as far as this node has applied it.
pub trait Trail: Send + Sync + 'static {
    /// The position of a scan.
    type Scan: Send;

    fn state(&self) -> Arc<State>;

    /// Returns the log time up to which reading the trail may need downloads from the archive.
    fn archived_until(&self) -> TimestampMs;

    fn start(&self, period_ms: Range<u64>) -> impl Future<Output = Result<Self::Scan, TrailError>> + Send;

    /// Reads the next events up to `head`. Returns `None` if there are none in the period. After an error the scan must
    /// not be continued.
    fn next(
        &self,
        scan: &mut Self::Scan,
        head: u64,
    ) -> impl Future<Output = Result<Option<Batch>, TrailError>> + Send;
}

#[derive(Debug, thiserror::Error)]
#[error("{detail}")]
pub struct TrailError {
    pub detail: String,
    /// The node is still fetching the events.
    pub is_catching_up: bool,
}

/// The observations of consecutive events.
#[derive(Default)]
pub struct Batch(pub Vec<(TenantId, Observation)>);

impl Batch {
    pub(crate) fn add_to(self, summaries: &mut ByTenant) {
        for (tenant, observation) in self.0 {
            summaries.entry(tenant).or_default().record(observation);
        }
    }
}
