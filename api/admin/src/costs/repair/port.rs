//! Connects repairs to the cost records and the audit trail of this node.

use std::collections::BTreeMap;

use only1mcp_repair::{PeriodTooLong, RepairSource};

use crate::audit::scan_cluster;
use crate::audit_event::decode_event;
use crate::costs::source::PortSource;
use crate::error::AdminError;

impl RepairSource for PortSource<'_> {
    async fn durations_ms(&self, first: u64, last: u64) -> Result<BTreeMap<u64, u64>, AdminError> {
        let events = scan_cluster(&*self.ports.cluster, first, last, false).await?;
        let duration_ms = |event| decode_event(event)?.detail("duration_ms")?.parse().ok();
        Ok(events.iter().map(|event| (event.index.0, duration_ms(event).unwrap_or(0))).collect())
    }
}

impl From<PeriodTooLong> for AdminError {
    fn from(error: PeriodTooLong) -> Self {
        Self::invalid("period", error)
    }
}
