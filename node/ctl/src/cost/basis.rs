//! Prints the shares of a total by basis.

use only1mcp_proto::admin as pb;
use only1mcp_proto::shares::Shares;
use serde_json::{Value, json};

use crate::output::line;

/// Returns the names of [`fields`].
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    Shares::COLUMNS.into_iter().flat_map(|(_, cost, calls)| [cost, calls])
}

/// Returns the cost and the calls of each basis. They are null without `shares`.
pub(crate) fn fields(shares: Option<&[pb::CostShare]>) -> impl Iterator<Item = (String, Value)> {
    let shares = shares.map(Shares);
    Shares::COLUMNS.into_iter().flat_map(move |(basis, cost, calls)| {
        [
            (cost.to_owned(), json!(shares.map(|shares| shares.cost(basis)))),
            (calls.to_owned(), json!(shares.map(|shares| shares.calls(basis)))),
        ]
    })
}

/// Adds those of [`fields`] that the record lacks.
pub(crate) fn added_to(mut record: Value, shares: Option<&[pb::CostShare]>) -> Value {
    if let Some(record) = record.as_object_mut() {
        for (name, value) in fields(shares) {
            record.entry(name).or_insert(value);
        }
    }
    record
}

/// Prints the shares below a table.
pub(crate) fn print(label: &str, shares: &[pb::CostShare]) -> anyhow::Result<()> {
    if shares.is_empty() { Ok(()) } else { line(&format!("{label}: {}", Shares(shares).sentence())) }
}
