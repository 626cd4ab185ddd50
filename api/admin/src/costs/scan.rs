//! Reads the cost records of one tenant, page by page, up to those that one state has applied.

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_domain::time::TimestampMs;

use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;

/// Records read at one time.
const PAGE: usize = 500;

pub(super) struct CostScan<'a> {
    core: &'a Core,
    tenant: &'a TenantId,
    next: CostPosition,
    to: TimestampMs,
    /// The newest event of the state. Records of later events are left out.
    newest: AuditIndex,
    ended: bool,
}

impl<'a> CostScan<'a> {
    /// Reads the records posted in `from..to` that `view` has applied.
    pub(super) fn new(
        core: &'a Core,
        view: &View,
        tenant: &'a TenantId,
        from: TimestampMs,
        to: TimestampMs,
    ) -> Self {
        let next = CostPosition { at: from, index: AuditIndex(0), part: 0 };
        Self { core, tenant, next, to, newest: view.state.chain.index, ended: false }
    }

    /// Returns the next records, in the order they were posted, and none at the end.
    pub(super) async fn page(&mut self) -> Result<Vec<CostRecord>, AdminError> {
        if self.ended {
            return Ok(Vec::new());
        }
        // Other tasks run between two pages, however long the period is.
        tokio::task::yield_now().await;
        let mut records = scan(self.core, self.tenant, self.next, self.to, PAGE).await?;
        self.ended = records.len() < PAGE;
        if let Some(last) = records.last() {
            self.next = CostPosition::of(last).following();
        }
        records.retain(|record| record.audit_index <= self.newest);
        Ok(records)
    }
}

/// Finds the record at `place`.
pub(super) async fn find(
    core: &Core,
    tenant: &TenantId,
    place: CostPosition,
) -> Result<Option<CostRecord>, AdminError> {
    let found = scan(core, tenant, place, place.at.plus_ms(1), 1).await?.pop();
    Ok(found.filter(|record| CostPosition::of(record) == place))
}

async fn scan(
    core: &Core,
    tenant: &TenantId,
    from: CostPosition,
    to: TimestampMs,
    limit: usize,
) -> Result<Vec<CostRecord>, AdminError> {
    core.ports.cluster.cost_scan(tenant, from, to, limit).await.map_err(|error| {
        tracing::error!(error, %tenant, "cost records cannot be read");
        AdminError::CostsUnreadable
    })
}
