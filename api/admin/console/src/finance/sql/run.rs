//! Runs the query in the editor, for the page or for a download.

use futures_util::{StreamExt as _, stream};
use http::StatusCode;
use maud::{Markup, html};
use only1mcp_client::QueryRows;
use only1mcp_design::{Card, Empty, Table, format, icon, icons};
use only1mcp_domain::limits::SQL_TIME_MS_MAX;
use only1mcp_files::sql_rows::{csv_header, csv_row};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use tonic::Status;

use super::draft::Draft;
use super::{editor, reference};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::download;
use crate::reply::Outcome;

/// What the page shows of a result. A download has all of it.
const ROWS_MAX: usize = 500;
const CELL_CHARS_MAX: usize = 500;

async fn start(ctx: &Context, draft: &Draft, time_limit_ms: u64) -> Result<Box<QueryRows>, ConsoleError> {
    if draft.lacks_parameter() {
        return Err(ConsoleError::Invalid(
            "Enter the values of the parameters below, and try again".to_owned(),
        ));
    }
    if let Some(table) = reference::forbidden_table(ctx, &draft.query).await? {
        return Err(ConsoleError::Invalid(format!("Your roles do not allow reading the table {table}")));
    }
    Ok(Box::new(Box::pin(ctx.admin.query(draft.request(ctx, time_limit_ms))).await?))
}

/// Returns the editor with the error of its query.
async fn failed(ctx: &Context, draft: &Draft, error: ConsoleError) -> Outcome {
    let text = match &error {
        ConsoleError::Api(_) => format!("{} ({})", error.sentence(), error.code()),
        _ => error.sentence(),
    };
    let status = if error.status().is_server_error() { error.status() } else { StatusCode::BAD_REQUEST };
    editor::page(ctx, draft, &text, Markup::default()).await?.status(status).reply()
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let draft = Draft::of_form(ctx)?;
    match Box::pin(result(ctx, &draft)).await {
        Ok(result) => editor::page(ctx, &draft, "", result).await?.reply(),
        Err(error) => failed(ctx, &draft, error).await,
    }
}

async fn result(ctx: &Context, draft: &Draft) -> Result<Markup, ConsoleError> {
    let card = result_card(start(ctx, draft, 0).await?).await?;
    let link = html! {
        @if let Some(url) = draft.link(ctx) {
            a.button.small href=(url) title="Opens the query without running it" { (icon(icons::LuLink)) "Link to this query" }
        }
    };
    Ok(html! { (card.action(link)) (draft.command(ctx)) })
}

/// Reads the first rows of a result, and returns them as a table.
pub(crate) async fn result_card(mut result: Box<QueryRows>) -> Result<Card, ConsoleError> {
    let mut rows = Vec::new();
    while rows.len() <= ROWS_MAX
        && let Some(more) = result.next_rows().await?
    {
        rows.extend(more);
    }
    let summary = match rows.len() > ROWS_MAX {
        true => format!("The first {ROWS_MAX} rows. Download the CSV file for all of them."),
        false => format::quantity(rows.len() as u64, "row", "rows"),
    };
    rows.truncate(ROWS_MAX);
    Ok(Card::new("Result").note(&summary).flush(table(&result.columns, &rows)))
}

fn is_number(column: &pb::SqlColumn) -> bool {
    matches!(column.r#type.as_str(), "bigint" | "numeric" | "double")
}

fn decimal_places(number: &str) -> usize {
    number.split_once('.').map_or(0, |(_, fraction)| fraction.len())
}

/// Adds zeros to a decimal, so that the digits of a column line up.
fn padded(number: &str, places: usize) -> String {
    let point = if places > 0 && !number.contains('.') { "." } else { "" };
    format!("{number}{point}{}", "0".repeat(places.saturating_sub(decimal_places(number))))
}

fn table(columns: &[pb::SqlColumn], rows: &[pb::SqlRow]) -> Table {
    let empty = Empty::new(icons::LuSearchX, "No rows", "The query ran, and nothing matched its conditions.");
    let mut table = Table::new("Result").empty(empty);
    let mut places = Vec::new();
    for (index, column) in columns.iter().enumerate() {
        let name = visible(&column.name);
        table = if is_number(column) { table.number(&name) } else { table.column(&name) };
        let values = rows.iter().filter_map(|row| row.values.get(index)?.text.as_deref());
        places.push(values.filter(|_| column.r#type == "numeric").map(decimal_places).max());
    }
    for row in rows {
        table.push(row.values.iter().zip(&places).map(|(value, places)| match (&value.text, places) {
            (None, _) => html! { span.muted { "NULL" } },
            (Some(number), Some(places)) => html! { (padded(number, *places)) },
            (Some(text), None) => {
                let shown: String = text.chars().take(CELL_CHARS_MAX).collect();
                html! { (visible(&shown)) @if shown.len() < text.len() { span.muted { "…" } } }
            }
        }));
    }
    table
}

fn csv_chunk(rows: &[pb::SqlRow]) -> Vec<u8> {
    rows.iter().map(csv_row).collect::<String>().into_bytes()
}

pub(super) async fn download(ctx: &Context) -> Outcome {
    let draft = Draft::of_form(ctx)?;
    let name = if draft.saved.is_empty() { "query" } else { draft.saved.as_str() };
    let begun = async { result_csv(start(ctx, &draft, SQL_TIME_MS_MAX).await?, name).await };
    match Box::pin(begun).await {
        Ok(reply) => Ok(reply),
        Err(error) => failed(ctx, &draft, error).await,
    }
}

/// Returns a result as a download with the content of `ctl sql --output csv`. It waits for the first rows, because most
/// errors come before them and can then be shown on a page.
pub(crate) async fn result_csv(mut result: Box<QueryRows>, name: &str) -> Outcome {
    let first = result.next_rows().await?;
    let head =
        [csv_header(&result.columns).into_bytes(), csv_chunk(first.as_deref().unwrap_or_default())].concat();
    let rest = stream::try_unfold(first.map(|_| result), |result| async move {
        let Some(mut result) = result else { return Ok::<_, Status>(None) };
        let rows = result.next_rows().await?;
        Ok(rows.map(|rows| (csv_chunk(&rows), Some(result))))
    });
    download::csv(format!("{name}.csv"), stream::iter([Ok(head)]).chain(rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_line_up_without_rounding() {
        assert_eq!(
            [padded("7", 0), padded("7", 2), padded("-0.5", 3), padded("0.125", 3)],
            ["7", "7.00", "-0.500", "0.125"]
        );
    }
}
