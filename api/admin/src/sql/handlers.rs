//! The RPCs of the Sql service.

use std::sync::Arc;

use only1mcp_domain::model::Permission;
use only1mcp_proto::admin as pb;
use only1mcp_tables::protocol::ResultRow;
use only1mcp_tables::{TABLES, Table};
use pb::run_query_response::{Footer, Header, Part, Rows};

use super::error::SqlError;
use super::query::{OwnCosts, Query, RunningQuery};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::{ResponseSender, ResponseStream, stream};

pub(crate) async fn run(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::RunQueryRequest,
) -> Result<ResponseStream<pb::RunQueryResponse>, AdminError> {
    let pb::RunQueryRequest { tenant, query, parameters, time_limit_ms } = message;
    let query = Query { tenant: call.tenant(&tenant)?, text: query, parameters, time_limit_ms };
    let running = RunningQuery::start_with(core.clone(), call, query, OwnCosts::Allowed).await?;
    // The time limit also covers a caller who reads slowly, because the query keeps its slot meanwhile.
    let (deadline, limit_ms) = (running.deadline, running.limit_ms);
    Ok(stream(1, move |outlet| async move {
        let progress = running.progress.clone();
        let sent = progress.timeout_at(deadline, Box::pin(send(&core, running, &outlet))).await;
        sent.ok_or(SqlError::Timeout { limit_ms })?
    }))
}

async fn send(
    core: &Core,
    mut query: RunningQuery,
    outlet: &ResponseSender<pb::RunQueryResponse>,
) -> Result<(), AdminError> {
    let part = |part| pb::RunQueryResponse { part: Some(part) };
    let columns = query.columns.iter();
    let columns = columns
        .map(|column| pb::SqlColumn { name: column.name.clone(), r#type: column.kind().name().into() });
    let header = Header { read: core.read_info(&query.view), columns: columns.collect() };
    outlet.send(part(Part::Header(header))).await?;
    let mut count = 0;
    while let Some(rows) = query.next_rows().await? {
        count += rows.len() as u64;
        outlet.send(part(Part::Rows(Rows { rows: rows.into_iter().map(row_to_wire).collect() }))).await?;
    }
    let footer = Footer { rows: count, own_costs_only: query.access.has_read_own_costs() };
    drop(query);
    outlet.send(part(Part::Footer(footer))).await
}

fn row_to_wire(row: ResultRow) -> pb::SqlRow {
    pb::SqlRow { values: row.cells.into_iter().map(|cell| pb::SqlValue { text: cell.text }).collect() }
}

pub(crate) async fn describe_tables(
    core: &Core,
    call: &AdminCall,
    _: pb::DescribeTablesRequest,
) -> Result<pb::DescribeTablesResponse, AdminError> {
    core.authorize(call, &core.ports.cluster.view(), &call.identity.tenant)?;
    Ok(pb::DescribeTablesResponse { tables: TABLES.map(table_to_wire).into() })
}

fn table_to_wire(table: &Table) -> pb::SqlTable {
    let columns = table.columns.iter().map(|column| pb::sql_table::Column {
        name: column.name.to_owned(),
        r#type: column.kind.name().to_owned(),
        description: column.description.to_owned(),
        permission: table.permission_of(column.name).map(Permission::text).unwrap_or_default(),
    });
    pb::SqlTable {
        name: table.name.to_owned(),
        description: table.description.to_owned(),
        permissions: table.permissions.iter().map(Permission::text).collect(),
        columns: columns.collect(),
    }
}
