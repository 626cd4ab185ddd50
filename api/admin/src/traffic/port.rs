//! Connects call summaries to the audit trail and the files of this node.

use std::ops::Range;
use std::sync::Arc;

use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_traffic::{Batch, Traffic, Trail, TrailError};

use super::scan::TrailScan;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::Ports;
use crate::progress::is_catching_up;

/// Runs as long as the node. Without it, `SummarizeCalls` reports all hours as missing.
pub async fn maintain_call_summaries(ports: Ports) {
    traffic(&ports).maintain(Core::new(ports)).await;
}

pub(super) fn traffic(ports: &Ports) -> Traffic {
    Traffic { files: ports.totals.clone(), live: ports.traffic.clone(), scheduler: ports.derived.clone() }
}

impl Trail for Core {
    type Scan = TrailScan;

    fn state(&self) -> Arc<State> {
        self.ports.cluster.view().state
    }

    fn archived_until(&self) -> TimestampMs {
        self.ports.cluster.costs_archived_until()
    }

    async fn start(&self, period_ms: Range<u64>) -> Result<TrailScan, TrailError> {
        TrailScan::start(self, period_ms).await.map_err(trail_error)
    }

    async fn next(&self, scan: &mut TrailScan, head: u64) -> Result<Option<Batch>, TrailError> {
        scan.next(self, head).await.map_err(trail_error)
    }
}

fn trail_error(error: AdminError) -> TrailError {
    TrailError { is_catching_up: is_catching_up(&error), detail: error.to_string() }
}
