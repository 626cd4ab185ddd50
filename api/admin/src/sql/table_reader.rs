//! Reads one table without the engine, authorized and audited like a query that selects the same columns.

use only1mcp_domain::ids::TenantId;
use only1mcp_tables::Batch;
use only1mcp_tables::protocol::Scan;

use super::access::Access;
use super::source::TableScan;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;

pub(crate) struct TableReader<'c> {
    core: &'c Core,
    view: View,
    access: Access,
    scan: TableScan,
}

impl<'c> TableReader<'c> {
    pub(crate) async fn open(
        core: &'c Core,
        call: AdminCall,
        tenant: TenantId,
        scan: Scan,
        description: String,
    ) -> Result<Self, AdminError> {
        let view = core.view(&call, None).await?;
        let mut access = Access::new(core, &view, call, tenant, description)?;
        let scan = TableScan::open(core, &view, &mut access, scan)?.with_encrypted_sessions();
        Ok(Self { core, view, access, scan })
    }

    /// Returns the next rows, and `None` at the end.
    pub(crate) async fn next(&mut self) -> Result<Option<Batch>, AdminError> {
        self.scan.next(self.core, &self.view, &self.access).await
    }
}
