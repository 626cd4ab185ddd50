//! Reads cost records and their totals through the node's port.

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{Source, TotalsError, TotalsKey};

use crate::ports::NodePort;

pub(crate) struct NodeTotals<'n>(pub(crate) &'n dyn NodePort);

/// Why costs cannot be read, as a message for administrators.
pub(crate) struct Unreadable(pub(crate) String);

impl From<TotalsError> for Unreadable {
    fn from(error: TotalsError) -> Self {
        Self(error.to_string())
    }
}

impl Source for NodeTotals<'_> {
    type Error = Unreadable;

    async fn records(
        &self,
        tenant: &TenantId,
        mut from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> Result<Vec<CostRecord>, Unreadable> {
        let mut records = Vec::new();
        // The port chooses the size of its pages.
        while records.len() < limit {
            tokio::task::yield_now().await;
            let page = self.0.costs(tenant, from, to).await.map_err(Unreadable)?;
            let Some(last) = page.last() else { break };
            from = CostPosition::of(last).following();
            records.extend(page);
        }
        records.truncate(limit);
        Ok(records)
    }

    async fn load(&self, key: TotalsKey) -> Result<Option<Vec<u8>>, Unreadable> {
        Ok(self.0.load_totals(key).await)
    }

    async fn save(&self, key: TotalsKey, payload: Vec<u8>) -> Result<(), Unreadable> {
        self.0.save_totals(key, payload).await;
        Ok(())
    }
}
