//! The tables that the viewer may read, and example queries.

use maud::html;
use only1mcp_dashboards::table_names;
use only1mcp_design::Card;
use only1mcp_proto::admin as pb;

use crate::context::Context;
use crate::error::ConsoleError;

const EXAMPLES: [(&str, &str); 6] = [
    (
        "Cost by cost center and month",
        "SELECT to_char(timestamp, '%Y-%m') AS month, cost_center, cost_basis, sum(total_cost) AS cost\n\
         FROM cost_records\nGROUP BY 1, 2, 3\nORDER BY 1 DESC, 4 DESC",
    ),
    (
        "Top spenders this month",
        "SELECT user_id, count(*) AS calls, sum(total_cost) AS cost\nFROM cost_records\n\
         WHERE timestamp >= date_trunc('month', now())\nGROUP BY 1\nORDER BY 3 DESC\nLIMIT 20",
    ),
    (
        "Tokens and cost by model",
        "SELECT model_name, sum(input_tokens) AS input_tokens, sum(output_tokens) AS output_tokens,\n       \
         sum(total_cost) AS cost, bool_or(unpriced) AS has_unpriced_usage\nFROM cost_records\n\
         WHERE model_name IS NOT NULL AND timestamp >= now() - INTERVAL '30 days'\nGROUP BY 1\nORDER BY 4 DESC",
    ),
    (
        "One project by day",
        "SELECT timestamp::date AS day, sum(total_cost) AS cost\nFROM cost_records\nWHERE project_id = $project\n\
         GROUP BY 1\nORDER BY 1 DESC",
    ),
    (
        "Slowest tools of the last day",
        "SELECT tool_name, count(*) AS calls, max(duration_ms) AS slowest_ms\nFROM calls\n\
         WHERE timestamp > now() - INTERVAL '1 day'\nGROUP BY 1\nORDER BY 3 DESC\nLIMIT 10",
    ),
    (
        "Roles unused for 90 days",
        "SELECT user_id, role\nFROM user_access_summary\nWHERE period = 'last_90_days' AND calls = 0\nORDER BY 1, 2",
    ),
];

pub(super) async fn tables(ctx: &Context) -> Result<Vec<pb::SqlTable>, ConsoleError> {
    Ok(ctx.admin.call_once(pb::DescribeTablesRequest {}).await?.tables)
}

fn may_read(ctx: &Context, table: &pb::SqlTable) -> bool {
    table.permissions.iter().all(|permission| ctx.caller.permissions.contains(permission))
}

fn first_forbidden(ctx: &Context, tables: &[pb::SqlTable], query: &str) -> Option<String> {
    let names = table_names(query);
    tables
        .iter()
        .find(|table| names.contains(&table.name) && !may_read(ctx, table))
        .map(|table| table.name.clone())
}

/// Returns a table that the query names and the viewer may not read. This only spares the audit trail a refusal: the
/// node authorizes what a query reads.
pub(crate) async fn forbidden_table(ctx: &Context, query: &str) -> Result<Option<String>, ConsoleError> {
    Ok(first_forbidden(ctx, &Box::pin(tables(ctx)).await?, query))
}

pub(super) fn tables_card(ctx: &Context, tables: &[pb::SqlTable]) -> Card {
    let is_readable = |column: &&pb::sql_table::Column| {
        column.permission.is_empty() || ctx.caller.permissions.contains(&column.permission)
    };
    Card::new("Tables").flush(html! {
        div.sql-list {
            @for table in tables.iter().filter(|table| may_read(ctx, table)) {
                details {
                    summary { code { (table.name) } }
                    p.subtext { (table.description) }
                    dl {
                        @for column in table.columns.iter().filter(is_readable) {
                            dt { code { (column.name) } span.muted { (column.r#type) } }
                            dd.subtext { (column.description) }
                        }
                    }
                }
            }
        }
    })
}

pub(super) fn examples_card(ctx: &Context, tables: &[pb::SqlTable]) -> Card {
    let allowed = EXAMPLES.into_iter().filter(|(_, query)| first_forbidden(ctx, tables, query).is_none());
    Card::new("Examples").flush(html! {
        div.sql-list { @for (title, query) in allowed { a href=(ctx.url_with("sql", &[("query", query)])) { (title) } } }
    })
}
