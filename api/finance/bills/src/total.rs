//! Recognizes the rows that repeat other rows, and checks them.

use csv::StringRecord;
use only1mcp_domain::money::PicoUsd;

use crate::amount;
use crate::bill::BillError;
use crate::columns::{Columns, without_currency};
use crate::table::cell;

/// As [`without_currency`] returns them.
const TOTALS: [&str; 8] =
    ["total", "totals", "grandtotal", "totaldue", "totalamount", "sum", "summe", "gesamt"];
const HALF_CENT: u128 = 5_000_000_000;

fn has_label(row: &StringRecord, columns: &Columns<'_>, labels: &[&str]) -> bool {
    let is_label = |text: &str| labels.contains(&without_currency(text).as_str());
    let name = columns.name_in(row);
    if name.is_empty() { row.iter().any(is_label) } else { is_label(name) }
}

pub(crate) fn is_total(row: &StringRecord, columns: &Columns<'_>) -> bool {
    // A provider's dated row is a charge, whatever its name.
    let is_dated =
        columns.date.is_some_and(|column| cell(row, column).contains(|c: char| c.is_ascii_digit()));
    if is_dated && columns.format.is_of_provider() {
        return false;
    }
    // A spreadsheet labels a subtotal "NAME Total".
    has_label(row, columns, &TOTALS)
        || has_label(row, columns, &["subtotal"])
        || columns.name_in(row).ends_with(" Total")
}

/// Checks that no row is missing: if the bill has a total, one of its totals, or all together, must be the `sum` of its
/// rows. Each of the `rows` may be rounded to a cent.
pub(crate) fn check_totals(
    columns: &Columns<'_>,
    decimals: &[char],
    sum: i128,
    rows: u64,
) -> Result<(), BillError> {
    let totals: Vec<StringRecord> = columns.body().filter(|row| is_total(row, columns)).collect();
    let Some(last) = totals.iter().rfind(|row| has_label(row, columns, &TOTALS)) else { return Ok(()) };
    let mut stated = Vec::new();
    for decimal in decimals {
        let amounts = totals.iter().filter_map(|row| amount::parse(cell(row, columns.cost), *decimal));
        stated.extend(amounts.clone().chain(amounts.reduce(i128::saturating_add)));
    }
    if stated.is_empty() || stated.iter().any(|total| total.abs_diff(sum) <= HALF_CENT * u128::from(rows)) {
        return Ok(());
    }
    let problem =
        format!("the rows add up to {}, not to this total: add the missing rows, or remove it", PicoUsd(sum));
    Err(BillError::at(last, problem))
}
