//! The arguments of `ctl sql`, and its requests.

use std::collections::BTreeMap;
use std::io::{BufWriter, ErrorKind, IsTerminal as _, Read as _};
use std::path::PathBuf;

use anyhow::{Context as _, anyhow, bail};
use clap::Args;
use only1mcp_domain::limits;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use super::result::ResultWriter;
use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::conventions::time::QueryPeriodArgs;
use crate::output::line;
use crate::{audit, parse};

const EXAMPLE: &str = "Examples:
  The tables and their columns:
    only1mcp ctl sql --tables
  What each person spent in one project:
    only1mcp ctl sql --param project=alpha 'SELECT user_id, sum(total_cost) FROM cost_records WHERE project_id = $project GROUP BY 1'
  A query from a file, for a spreadsheet:
    only1mcp ctl sql --file report.sql --output csv

A query may run for one minute, or with --timeout for up to ten.";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLE)]
pub(crate) struct SqlArgs {
    /// One SELECT statement. Without it and --file, or with `-`, it is read from standard input.
    query: Option<String>,
    /// Read the query from a file.
    #[arg(long, value_name = "FILE", conflicts_with = "query")]
    file: Option<PathBuf>,
    /// The value of `$NAME` in the query. It is treated as a string literal, never as SQL. May be repeated.
    #[arg(long = "param", value_name = "NAME=VALUE", value_parser = parse::pair)]
    parameters: Vec<(String, String)>,
    #[command(flatten)]
    period: QueryPeriodArgs,
    /// Describe the tables and their columns, or only those of TABLE.
    #[arg(
        long,
        value_name = "TABLE",
        num_args = 0..=1,
        default_missing_value = "",
        conflicts_with_all = ["query", "file", "parameters", "period", "from"]
    )]
    tables: Option<String>,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(crate) async fn run(session: &Session, args: SqlArgs) -> anyhow::Result<()> {
    if let Some(only) = &args.tables {
        return describe(session, only).await;
    }
    let text = read_query(&args)?;
    let mut parameters = args.parameters.into_iter().collect();
    args.period.bind(session, &args.tenant, &[text.as_str()], &mut parameters).await?;
    print_query(session, args.tenant, text, parameters).await
}

/// Runs a query, and prints its rows in the session's output format.
pub(crate) async fn print_query(
    session: &Session,
    tenant: String,
    text: String,
    parameters: BTreeMap<String, String>,
) -> anyhow::Result<()> {
    let time_limit_ms = session.given_timeout_ms.unwrap_or_default();
    let request = pb::RunQueryRequest { tenant, query: text, parameters, time_limit_ms };
    if request.time_limit_ms > limits::SQL_TIME_MS_MAX {
        bail!("--timeout of a query is at most {}", parse::duration_text(limits::SQL_TIME_MS_MAX));
    }
    match query(session, request).await {
        // A reader that closed the pipe early is not an error.
        Err(error)
            if error
                .downcast_ref::<std::io::Error>()
                .is_some_and(|io| io.kind() == ErrorKind::BrokenPipe) =>
        {
            Ok(())
        }
        other => other,
    }
}

fn read_query(args: &SqlArgs) -> anyhow::Result<String> {
    match (&args.file, args.query.as_deref()) {
        (Some(file), _) => Ok(only1mcp_text::read(file)?.to_string()),
        (None, None) if std::io::stdin().is_terminal() => {
            bail!(
                "give a query as an argument, with --file or on standard input; --tables describes the tables"
            )
        }
        (None, None | Some("-")) => {
            let mut bytes = Vec::new();
            // Enough for the node to refuse a query that is too long, even in UTF-16.
            let bytes_max = 4 * limits::SQL_QUERY_BYTES_MAX as u64;
            std::io::stdin().take(bytes_max).read_to_end(&mut bytes).context("cannot read standard input")?;
            Ok(only1mcp_text::decode(&bytes)
                .map_err(|defect| anyhow!("standard input: {defect}"))?
                .to_string())
        }
        (None, Some(query)) => Ok(query.to_owned()),
    }
}

async fn query(session: &Session, request: pb::RunQueryRequest) -> anyhow::Result<()> {
    let request = audit::without_deadline(request);
    let mut result = showing_progress(|| "running the query".to_owned(), session.query(request)).await?;
    let mut writer =
        ResultWriter::new(&session.printer, result.columns.clone(), BufWriter::new(std::io::stdout()))?;
    while let Some(rows) = result.next_rows().await? {
        rows.into_iter().try_for_each(|row| writer.write(row))?;
    }
    writer.finish()?;
    if result.own_costs_only {
        eprintln!("cost_records held only your own calls, because you do not have CostView");
    }
    Ok(())
}

async fn describe(session: &Session, only: &str) -> anyhow::Result<()> {
    let mut tables = session.call_once(pb::DescribeTablesRequest {}).await?.tables;
    let names = tables.iter().map(|table| table.name.as_str()).collect::<Vec<_>>().join(", ");
    tables.retain(|table| only.is_empty() || table.name == only);
    if tables.is_empty() {
        bail!("there is no table {only:?}; the tables are {names}");
    }
    if session.printer.is_csv() {
        let fields = ["table", "name", "type", "description", "permission"].map(|field| (field, field));
        return session.printer.list(&fields, tables.iter().flat_map(columns).collect());
    }
    if !session.printer.is_table() {
        let records = tables.iter().map(|table| {
            let pb::SqlTable { name, description, permissions, .. } = table;
            json!({"name": name, "description": description, "permissions": permissions, "columns": columns(table)})
        });
        return session.printer.list(&[], records.collect());
    }
    for table in &tables {
        line(&format!("{}: {} Needs {}.", table.name, table.description, table.permissions.join(" and ")))?;
        let rows = table.columns.iter().map(|column| {
            let needs = if column.permission.is_empty() { String::new() } else { format!(" Needs {}.", column.permission) };
            json!({"name": column.name, "type": column.r#type, "description": column.description.clone() + &needs})
        });
        session
            .printer
            .list(&[("COLUMN", "name"), ("TYPE", "type"), ("DESCRIPTION", "description")], rows.collect())?;
        line("")?;
    }
    Ok(())
}

fn columns(table: &pb::SqlTable) -> Vec<Value> {
    let columns = table.columns.iter().map(|pb::sql_table::Column { name, r#type, description, permission }| {
        json!({"table": table.name, "name": name, "type": r#type, "description": description, "permission": permission})
    });
    columns.collect()
}
