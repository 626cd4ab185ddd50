//! Authorizes what a query reads, and records the query in the audit trail before it reads anything.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::free_text::{OMITTED, sql_shape};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Permission;
use only1mcp_tables::{COST_RECORDS, Table};
use only1mcp_totals::principal_key;

use crate::audit::read_record::record_read;
use crate::authority::RequiredAuthority::InTenant;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;

/// A caller needs one of these before a process is started for the query.
const ANY_OF: [Permission; 4] =
    [Permission::CostView, Permission::CostViewOwn, Permission::AuditView, Permission::GlobalRead];

pub(super) struct Access {
    call: AdminCall,
    pub(super) tenant: TenantId,
    /// The query as its audit events show it.
    description: String,
    recorded: BTreeSet<AuditReadKind>,
    /// The caller's `user_id`, if `cost_records` holds only the caller's rows.
    own_costs: Option<String>,
}

/// The rows of a table that a caller may read.
pub(super) struct AllowedRows {
    /// The `user_id` of the rows. `None`: all rows of the tenant.
    pub(super) only_principal: Option<String>,
}

impl Access {
    /// Errors: `Denied` if the caller may run no query in `tenant`.
    pub(super) fn new(
        core: &Core,
        view: &View,
        call: AdminCall,
        tenant: TenantId,
        description: String,
    ) -> Result<Self, AdminError> {
        if !ANY_OF.into_iter().any(|permission| core.may(&call, view, &tenant, &InTenant(permission))) {
            core.authorize_need(&call, view, &tenant, &InTenant(Permission::CostView))?;
        }
        Ok(Self { call, tenant, description, recorded: BTreeSet::new(), own_costs: None })
    }

    /// Whether the rows go to a sink that may not get the hashes of patients.
    pub(super) fn omits_patients(&self, view: &View) -> bool {
        crate::data_access::is_for_uncovered_sink(&view.state, &self.call, &self.tenant)
    }

    /// Limits `cost_records` to the caller's rows, if the caller has `CostViewOwn` and not `CostView`. This is decided
    /// once for a query, so a caller who loses `CostView` meanwhile is refused and does not get a partial result.
    pub(super) fn allow_own_costs(&mut self, core: &Core, view: &View) {
        let may = |permission| core.may(&self.call, view, &self.tenant, &InTenant(permission));
        if !may(Permission::CostView) && may(Permission::CostViewOwn) {
            let caller = &self.call.identity;
            self.own_costs =
                Some(principal_key(&self.tenant, &caller.tenant, &caller.principal).into_owned());
        }
    }

    /// The time of the first cost record to read. One's own exclude those of an earlier holder of the id.
    pub(super) fn costs_since(&self, view: &View) -> only1mcp_domain::time::TimestampMs {
        let caller = self.own_costs.as_ref().map(|_| &self.call.identity);
        caller.map(|caller| view.state.held_since(&caller.tenant, &caller.principal)).unwrap_or_default()
    }

    /// Whether the query has read `cost_records`, and got only the caller's rows.
    pub(super) fn has_read_own_costs(&self) -> bool {
        self.own_costs.is_some() && self.recorded.contains(&AuditReadKind::CostExport)
    }

    /// Authorizes reading columns of a table, by the newest state.
    /// Errors: `Denied`, after the refusal was recorded.
    pub(super) fn authorize(
        &self,
        core: &Core,
        table: &Table,
        columns: &[String],
    ) -> Result<AllowedRows, AdminError> {
        let view = core.ports.cluster.view();
        let only_principal = self.own_costs.clone().filter(|_| table.name == COST_RECORDS.name);
        let own = [Permission::CostViewOwn];
        let of_table = if only_principal.is_some() { own.as_slice() } else { table.permissions };
        let of_columns = columns.iter().filter_map(|column| table.permission_of(column));
        for permission in of_table.iter().cloned().chain(of_columns.cloned()) {
            core.authorize_need(&self.call, &view, &self.tenant, &InTenant(permission))?;
        }
        Ok(AllowedRows { only_principal })
    }

    /// Records the query as an export of costs or of the trail, once for each. Exports are never combined into one event.
    /// Errors: `Overloaded`. Then nothing may be read.
    pub(super) fn record_scan(&mut self, core: &Core, table: &Table) -> Result<(), AdminError> {
        self.record(
            core,
            if table.name == COST_RECORDS.name { AuditReadKind::CostExport } else { AuditReadKind::Export },
        )
    }

    /// Records a query that ends without having read a table.
    pub(super) fn record_end(&mut self, core: &Core) -> Result<(), AdminError> {
        if self.recorded.is_empty() { self.record(core, AuditReadKind::Query) } else { Ok(()) }
    }

    fn record(&mut self, core: &Core, kind: AuditReadKind) -> Result<(), AdminError> {
        if !self.recorded.insert(kind) {
            return Ok(());
        }
        record_read(core, &self.call, kind, (self.tenant.clone(), false), self.description.clone(), 0)
    }
}

/// Returns the names of a query's parameters, and its text without values.
pub(super) fn describe(query: &str, parameters: &BTreeMap<String, String>) -> String {
    let names = parameters.keys().map(|name| format!("${name}={OMITTED}"));
    names.chain([sql_shape(query)]).fold("sql:".to_owned(), |text, part| text + " " + &part)
}
