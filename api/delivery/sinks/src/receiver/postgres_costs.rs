//! Copies cost records to a table with the columns of SQL's `cost_records`. A record's id is the key, so a retry adds no row.

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::groups::GroupResolver;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::money::PicoUsd;
use only1mcp_tables::costs::cost_row;
use only1mcp_tables::{COST_RECORDS, Type, Value as Cell};
use only1mcp_totals::CostHistory;
use serde_json::Value;

use super::connector::Connector;
use super::postgres::{database, failed, insert, keep, table};
use crate::attempt::AttemptResult;
use crate::batch::Batch;
use crate::totals::{NodeTotals, Unreadable};

/// Returns what follows the name in `CREATE TABLE`.
pub(super) fn definition(table: &str) -> String {
    let columns = COST_RECORDS.columns.iter().map(|column| {
        let kind = match column.kind {
            Type::Bigint => "bigint",
            Type::Numeric | Type::Double => "numeric",
            Type::Boolean => "boolean",
            Type::Timestamp | Type::Date => "timestamptz",
            Type::Json => "jsonb",
            Type::Text => "text",
        };
        format!("{} {kind}, ", column.name)
    });
    format!(
        "({}PRIMARY KEY (tenant_id, id)); CREATE INDEX ON \"{table}\" (timestamp)",
        columns.collect::<String>()
    )
}

/// Each page is committed by itself, so an attempt that runs out of time still makes progress.
pub(super) async fn send(link: &Connector, batch: &Batch) -> AttemptResult {
    let (database, state) = (database(link).await?, link.shared.port.state());
    // A test leaves no row.
    if batch.to == 0 {
        return Ok(());
    }
    if link.memory().next_costs.0 != batch.after {
        link.memory().next_costs = (batch.after, Default::default());
    }
    // The records of the events that follow are no older than this one.
    let last = Batch::read_first(&*link.shared.port, (batch.after.saturating_sub(1), batch.after)).await?;
    let at = last.items.first().map(|item| item.event.log_time).unwrap_or_default();
    let source = NodeTotals(&*link.shared.node);
    for tenant in state.tenants.keys().filter(|id| link.selection.has_tenant(id.as_str())) {
        let history = CostHistory::new(&source, &state, tenant);
        let first =
            CostPosition { at: at.max(state.costs_expired_before(tenant)), index: AuditIndex(0), part: 0 };
        let next = link.memory().next_costs.1.get(tenant).map_or(first, |next| first.max(*next));
        let mut scan = history.scan_from(next, state.log_time.plus_ms(1));
        while let Some(mut page) = scan.page().await.map_err(|Unreadable(why)| why)? {
            page.retain(|record| record.audit_index.0 <= batch.to);
            let Some(next) = page.last().map(|last| CostPosition::of(last).following()) else { break };
            let (mut rows, groups) = (Vec::new(), GroupResolver::new(&state, tenant));
            for record in page.into_iter().filter(|record| record.audit_index.0 > batch.after) {
                let original = history.original(&record).await.map_err(|Unreadable(why)| why)?;
                rows.push(row(cost_row(record, original, &groups).map_err(|_| "a cost is too large")?));
            }
            if !rows.is_empty() {
                database
                    .client
                    .execute(&insert(table(link)), &[&Value::Array(rows).to_string()])
                    .await
                    .map_err(failed)?;
            }
            link.memory().next_costs.1.insert(tenant.clone(), next);
        }
    }
    link.memory().next_costs.0 = batch.to;
    keep(link, database).await;
    Ok(())
}

fn row(cells: Vec<Cell<'_>>) -> Value {
    let members = COST_RECORDS.columns.iter().zip(cells).map(|(column, cell)| {
        let value = match (cell, column.kind) {
            (Cell::Null, _) => Value::Null,
            (Cell::Text(text), Type::Json) => serde_json::from_str(&text).unwrap_or_default(),
            (Cell::Text(text), _) => text.replace('\0', "").into(),
            (Cell::Number(number), Type::Numeric) => PicoUsd(number).to_string().into(),
            (Cell::Number(ms), Type::Timestamp) => {
                u64::try_from(ms).ok().map(only1mcp_text::time::time_text).into()
            }
            (Cell::Number(number), _) => number.to_string().into(),
        };
        (column.name, value)
    });
    members.collect()
}
