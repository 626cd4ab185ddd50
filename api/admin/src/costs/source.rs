//! Reads cost records and totals through the ports, on behalf of a request.

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::time::TimestampMs;
use only1mcp_tables::costs::{ChunkedFile, ColumnSource};
use only1mcp_totals::{Source, TotalsError, TotalsKey};
use tokio::time::Instant;

use crate::error::AdminError;
use crate::ports::{AuditReadError, Ports};
use crate::progress::{Progress, Stage, when_fetched};

/// A sum of costs that overflows. `apply` adds up the same amounts with overflow checks, so this cannot happen.
pub(crate) const TOO_LARGE: AdminError = AdminError::Internal { detail: "a sum of costs overflows" };

impl From<TotalsError> for AdminError {
    fn from(error: TotalsError) -> Self {
        match error {
            TotalsError::Overflow => TOO_LARGE,
            TotalsError::OutsideCalendar => {
                Self::Internal { detail: "a cost record is outside the calendar" }
            }
            TotalsError::Malformed => Self::Internal { detail: "new cost totals cannot be decoded" },
        }
    }
}

pub(crate) struct PortSource<'a> {
    pub(crate) ports: &'a Ports,
    /// The time at which a report gives up, unless its caller waits for the progress.
    pub(crate) deadline: Option<Instant>,
}

impl PortSource<'_> {
    /// Lets other tasks run between two reads, however long the period is.
    async fn before_read(&self) -> Result<(), AdminError> {
        tokio::task::yield_now().await;
        match self.deadline.map(|deadline| deadline.max(Progress::current().until().unwrap_or(deadline))) {
            Some(deadline) if Instant::now() >= deadline => Err(AdminError::ReportUnfinished),
            _ => Ok(()),
        }
    }
}

impl Source for PortSource<'_> {
    type Error = AdminError;

    async fn records(
        &self,
        tenant: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> Result<Vec<CostRecord>, AdminError> {
        self.before_read().await?;
        let read = || async move {
            let records = self.ports.cluster.cost_scan(tenant, from, to, limit).await;
            // The files of records that expired after the request began may already be deleted.
            if from.at < self.ports.cluster.view().state.costs_expired_before(tenant) {
                return Err(AdminError::CostsExpired);
            }
            records.map_err(|failure| match failure {
                AuditReadError::Fetching { code, detail } => AdminError::AuditFetching { code, detail },
                AuditReadError::Unreadable(error) => {
                    tracing::error!(error, %tenant, "cost records cannot be read");
                    AdminError::CostsUnreadable
                }
            })
        };
        let records = when_fetched(&*self.ports.cluster, read).await?;
        // A single record is looked up for its correction, out of order.
        if let Some(last) = records.last().filter(|_| limit > 1) {
            Progress::current().advance(Stage::Costs, CostPosition::of(last).at.0);
        }
        Ok(records)
    }

    async fn load(&self, key: TotalsKey) -> Result<Option<Vec<u8>>, AdminError> {
        self.before_read().await?;
        Ok(self.ports.totals.read(key).await.unwrap_or_else(|error| {
            tracing::warn!(
                code = "COST_TOTALS_DAMAGED",
                error,
                "cost totals cannot be read and will be rebuilt"
            );
            None
        }))
    }

    async fn yield_now(&self) {
        tokio::task::yield_now().await;
    }

    /// A report is correct without saved totals, so it does not fail here.
    async fn save(&self, key: TotalsKey, payload: Vec<u8>) -> Result<(), AdminError> {
        if let Err(error) = self.ports.totals.write(key, payload).await {
            tracing::debug!(error, "cost totals were not saved");
        }
        Ok(())
    }
}

impl ColumnSource for PortSource<'_> {
    fn open(&self, key: TotalsKey) -> Option<Box<dyn ChunkedFile>> {
        self.ports.totals.open(key).unwrap_or_else(|error| {
            tracing::warn!(
                code = "COST_TOTALS_DAMAGED",
                error,
                "cost columns cannot be read and will be rebuilt"
            );
            None
        })
    }

    async fn save_chunks(&self, key: TotalsKey, chunks: Vec<Vec<u8>>) -> Result<(), AdminError> {
        if let Err(error) = self.ports.totals.write_chunks(key, chunks).await {
            tracing::debug!(error, "cost columns were not saved");
        }
        Ok(())
    }
}
