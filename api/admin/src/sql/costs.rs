//! Scans `cost_records`. Parts are found in order, and read on several threads.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::state::State;
use only1mcp_tables::Batch;
use only1mcp_tables::costs::{CostScan, Damaged};
use only1mcp_totals::CostHistory;

use crate::core::Core;
use crate::costs::source::PortSource;
use crate::error::AdminError;
use crate::read_ahead::ReadAhead;

pub(super) struct CostReader {
    scan: CostScan,
    ahead: ReadAhead<Result<Batch, Damaged>>,
    /// Whether the last unit was expensive to plan. The next is then planned only when it is needed.
    is_paused: bool,
}

impl CostReader {
    pub(super) fn new(core: &Core, scan: CostScan) -> Self {
        Self { scan, ahead: ReadAhead::new(&core.ports.sql_slots.unit_readers), is_paused: false }
    }

    /// Returns the next rows, which may be none, and `None` at the end.
    pub(super) async fn next(
        &mut self,
        core: &Core,
        state: &State,
        tenant: &TenantId,
    ) -> Result<Option<Batch>, AdminError> {
        let source = PortSource { ports: &core.ports, deadline: None };
        let history = CostHistory::new(&source, state, tenant);
        while self.ahead.is_empty() || (self.ahead.has_room() && !self.is_paused) {
            let Some(unit) = Box::pin(self.scan.plan(&history)).await? else { break };
            self.is_paused = unit.is_expensive;
            self.ahead.push(async move { Ok(unit.read()) });
        }
        match self.ahead.next().await.transpose()?.transpose() {
            Ok(batch) => Ok(batch),
            Err(damaged) => {
                tracing::warn!(
                    code = "COST_TOTALS_DAMAGED",
                    "cost columns cannot be read and will be rebuilt"
                );
                self.ahead.clear();
                self.scan.rebuild(damaged)?;
                Ok(Some(Batch::default()))
            }
        }
    }
}
