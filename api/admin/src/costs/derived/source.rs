//! The source for building ahead. Unlike that of a request, it fails if a file cannot be saved.

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::time::TimestampMs;
use only1mcp_tables::costs::{ChunkedFile, ColumnSource};
use only1mcp_totals::{CostHistory, Source, TotalsError, TotalsKey};

use crate::costs::source::PortSource;
use crate::error::AdminError;
use crate::ports::Ports;

pub(super) type History<'a> = CostHistory<'a, StrictSource>;

#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error(transparent)]
    Read(#[from] AdminError),
    #[error(transparent)]
    Totals(#[from] TotalsError),
    #[error("{0}")]
    Store(String),
}

pub(super) struct StrictSource {
    pub(super) ports: Ports,
}

impl StrictSource {
    fn reader(&self) -> PortSource<'_> {
        PortSource { ports: &self.ports, deadline: None }
    }
}

impl Source for StrictSource {
    type Error = Failure;

    async fn records(
        &self,
        tenant: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> Result<Vec<CostRecord>, Failure> {
        Ok(self.reader().records(tenant, from, to, limit).await?)
    }

    async fn load(&self, key: TotalsKey) -> Result<Option<Vec<u8>>, Failure> {
        Ok(self.reader().load(key).await?)
    }

    async fn save(&self, key: TotalsKey, payload: Vec<u8>) -> Result<(), Failure> {
        self.ports.totals.write(key, payload).await.map_err(Failure::Store)
    }

    async fn yield_now(&self) {
        tokio::task::yield_now().await;
    }
}

impl ColumnSource for StrictSource {
    fn open(&self, key: TotalsKey) -> Option<Box<dyn ChunkedFile>> {
        self.reader().open(key)
    }

    async fn save_chunks(&self, key: TotalsKey, chunks: Vec<Vec<u8>>) -> Result<(), Failure> {
        self.ports.totals.write_chunks(key, chunks).await.map_err(Failure::Store)
    }
}
