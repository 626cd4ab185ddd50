//! Writes the tables that show the present: the tenant's records, and the SQL reports of its frameworks.

use std::collections::BTreeMap;

use only1mcp_dashboards::parameters;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{BUILT_IN_ROLES, Framework, Role};
use only1mcp_domain::state::State;
use only1mcp_files::values::time_text;
use only1mcp_packs::{Gap, PackFile, TableSource, TableWriter};

use super::export::{Export, file_name, step_deadline};
use crate::call::AdminCall;
use crate::error::AdminError;
use crate::sql::{Query, RunningQuery};

/// Name, title and query.
const RECORDS: [(&str, &str, &str); 3] = [
    (
        "records-principals",
        "People and service accounts",
        "SELECT user_id, kind, display_name, email, enabled, created_at FROM principals ORDER BY user_id",
    ),
    ("records-grants", "Grants of roles", "SELECT * FROM grants ORDER BY user_id, id"),
    ("records-upstreams", "Upstreams", "SELECT * FROM upstreams ORDER BY backend_server"),
];

struct QueryTable {
    source: TableSource,
    name: String,
    title: String,
    query: String,
    parameters: BTreeMap<String, String>,
}

pub(super) async fn write(export: &mut Export, frameworks: &[Framework]) -> Result<(), AdminError> {
    let (roles, files) = roles(&export.view.state, &export.tenant);
    export.add(files).await?;
    finish(export, roles).await?;
    for table in query_tables(export, frameworks) {
        // A report may need a permission or a parameter that this export lacks.
        match Box::pin(run(export, &table)).await {
            Err(error @ (AdminError::Sql(_) | AdminError::Denied { .. } | AdminError::Invalid { .. })) => {
                let text =
                    format!("The table {} is missing or incomplete: {error} ({}).", table.name, error.code());
                export.manifest.gaps.push(Gap::new("query_failed", text));
            }
            other => other?,
        }
    }
    Ok(())
}

/// Returns the table of roles, and those of its files that are full.
fn roles(state: &State, tenant: &TenantId) -> (TableWriter, Vec<PackFile>) {
    let columns = ["role", "name", "inherits_from", "permissions", "second_factor_required"];
    let query = format!("only1mcp ctl role list --tenant {tenant}");
    let mut writer = TableWriter::new(
        TableSource::Records,
        "records-roles",
        "Roles and their permissions",
        &query,
        &columns,
    );
    let system = TenantId::system();
    let is_built_in = |role: &&Role| !tenant.is_system() && BUILT_IN_ROLES.contains(&role.id.as_str());
    let mut files = Vec::new();
    for role in of_tenant(&state.roles, &system).filter(is_built_in).chain(of_tenant(&state.roles, tenant)) {
        let parents: Vec<&str> = role.inherits_from.iter().map(|parent| parent.as_str()).collect();
        let permissions: Vec<_> = role.permissions.iter().map(|permission| permission.text()).collect();
        let needs_second_factor = role.constraints.mfa_required.to_string();
        files.extend(writer.row([
            role.id.to_string(),
            role.name.clone(),
            parents.join(" "),
            permissions.join(" "),
            needs_second_factor,
        ]));
    }
    (writer, files)
}

fn query_tables(export: &Export, frameworks: &[Framework]) -> Vec<QueryTable> {
    let bounds = [("period_start", export.manifest.from_ms), ("period_end", export.manifest.to_ms)];
    let bounds = BTreeMap::from(bounds.map(|(name, ms)| (name.to_owned(), time_text(ms))));
    let mut tables = Vec::from(RECORDS.map(|(name, title, query)| QueryTable {
        source: TableSource::Records,
        name: name.to_owned(),
        title: title.to_owned(),
        query: query.to_owned(),
        parameters: BTreeMap::new(),
    }));
    let state = &export.view.state;
    for framework in frameworks {
        for (id, query) in state.reports_of(framework) {
            let name = file_name(&format!("report-{id}"));
            let mut values = default_parameters(state, framework, id).unwrap_or_default();
            values.extend(bounds.clone());
            if tables.iter().all(|table| table.name != name) {
                tables.push(QueryTable {
                    source: TableSource::Report,
                    name,
                    title: format!("The framework's report {id}"),
                    query: query.to_owned(),
                    parameters: parameters(query, &values),
                });
            }
        }
    }
    tables
}

/// Returns the `params` of the schedule or saved query that is the framework's report `id`.
fn default_parameters(state: &State, framework: &Framework, id: &str) -> Option<BTreeMap<String, String>> {
    let key = (framework.tenant.clone(), RecordId::new(id).ok()?);
    if framework.schedules.iter().any(|schedule| schedule == id) {
        Some(state.plain.schedules.get(&key)?.value.params.clone())
    } else {
        Some(state.plain.dashboards.get(&key)?.value.params.clone())
    }
}

/// After an error, the rows up to it are in the pack.
async fn run(export: &mut Export, table: &QueryTable) -> Result<(), AdminError> {
    let call = AdminCall { deadline: step_deadline(), ..export.call.clone() };
    let query = Query {
        tenant: export.tenant.clone(),
        text: table.query.clone(),
        parameters: table.parameters.clone(),
        time_limit_ms: limits::SQL_TIME_MS_MAX,
    };
    let mut running = Box::pin(RunningQuery::start(export.core.clone(), call, query)).await?;
    let values: Vec<String> =
        table.parameters.iter().map(|(name, value)| format!("\n-- ${name} = {value:?}")).collect();
    let text = table.query.trim_end().to_owned() + &values.concat();
    let columns: Vec<&str> = running.columns.iter().map(|column| column.name.as_str()).collect();
    let mut writer = TableWriter::new(table.source, &table.name, &table.title, &text, &columns);
    let ended = loop {
        match running.next_rows().await {
            Ok(Some(rows)) => {
                let mut files = Vec::new();
                for row in rows {
                    files.extend(writer.row(row.cells.into_iter().map(|cell| cell.text.unwrap_or_default())));
                }
                export.add(files).await?;
            }
            ended => break ended.map(drop),
        }
    };
    drop(running);
    finish(export, writer).await?;
    ended
}

async fn finish(export: &mut Export, writer: TableWriter) -> Result<(), AdminError> {
    let (entry, rest) = writer.finish();
    export.manifest.tables.push(entry);
    export.add(Vec::from_iter(rest)).await
}
