//! Adds up the rows of a bill by the name of what they charge for.

use std::collections::BTreeMap;
use std::num::NonZeroU128;
use std::ops::RangeInclusive;

use csv::StringRecord;
use jiff::civil::Date;
use only1mcp_domain::money::{Exact, PicoUsd, mul_div_ceil};

use crate::amount;
use crate::columns::Columns;
use crate::currency::Converter;
use crate::date::{self, DateOrder};
use crate::discount::Discounts;
use crate::item::Item;
use crate::table::{cell, decode, quoted};
use crate::total::{check_totals, is_total};

#[derive(Clone, Debug)]
pub struct ReadOptions {
    /// Rows with another date are left out.
    pub days: RangeInclusive<Date>,
    pub model_column: Option<String>,
    pub cost_column: Option<String>,
    /// Empty: all rows count.
    pub date_column: Option<String>,
    pub currency_column: Option<String>,
    /// The currency of a bill that does not name it.
    pub currency: Option<String>,
    /// `.` or `,`.
    pub decimal: Option<char>,
    pub date_order: Option<DateOrder>,
    /// Needed if the bill is not in USD.
    pub usd_per_unit: Option<Exact>,
    /// The largest bill, compressed or not.
    pub bytes_max: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{}{problem}", line.map(|line| format!("line {line}: ")).unwrap_or_default())]
pub struct BillError {
    pub line: Option<u64>,
    pub problem: String,
}

impl BillError {
    pub(crate) fn whole(problem: impl Into<String>) -> Self {
        Self { line: None, problem: problem.into() }
    }

    pub(crate) fn at(row: &StringRecord, problem: impl Into<String>) -> Self {
        Self { line: row.position().map(csv::Position::line), problem: problem.into() }
    }
}

/// How a bill was read. Columns are named by their headings.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Layout {
    pub format: &'static str,
    pub model_columns: Vec<String>,
    pub cost_column: String,
    pub date_column: Option<String>,
    pub currency_column: Option<String>,
    /// `None` if nothing names it. Without an exchange rate, the amounts were then taken for USD.
    pub currency: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Bill {
    pub layout: Layout,
    pub items: BTreeMap<Item, PicoUsd>,
    /// The rows that are counted.
    pub rows: u64,
    pub rows_outside_period: u64,
}

impl Bill {
    pub fn read(bytes: &[u8], options: &ReadOptions) -> Result<Self, BillError> {
        let text = decode(bytes, options.bytes_max)?;
        let columns = Columns::find(&text, options)?;
        let charges = || columns.body().filter(|row| is_charge(row, &columns));
        let decimals = options.decimal.map_or(vec!['.', ','], |decimal| vec![decimal]);
        let mut decimals = possible(decimals, charges(), |row, decimal| {
            amount::parse(cell(row, columns.cost), decimal).is_some()
        });
        let orders =
            options.date_order.map_or(vec![DateOrder::MonthFirst, DateOrder::DayFirst], |order| vec![order]);
        let mut orders = possible(orders, charges(), |row, order| {
            columns.date.is_some_and(|column| date::parse(cell(row, column), order).is_some())
        });
        // A provider's own notation settles what the rows leave open. Another delimiter shows that the file was saved again.
        if columns.format.is_of_provider() && columns.delimiter == b',' {
            decimals.truncate(1);
            if columns.format.is_month_first {
                orders.truncate(1);
            }
        }
        let (mut bill, mut converter) = (Self::default(), Converter::new(&columns, options));
        let (mut of_all_rows, discounts) =
            (0_i128, Discounts::find(&columns).filter(|_| options.cost_column.is_none()));
        for row in charges() {
            check_shape(&row, &columns)?;
            let parse = |text: &str| {
                agreed(&decimals, |decimal| amount::parse(text, decimal)).map_err(|is_ambiguous| {
                    let problem = match is_ambiguous {
                        true => "can be read in two ways: pass --decimal point or --decimal comma",
                        false => "is not an amount like those of the other rows",
                    };
                    BillError::at(&row, format!("{} {problem}", quoted(text)))
                })
            };
            let mut amount = parse(cell(&row, columns.cost))?;
            of_all_rows = of_all_rows.saturating_add(amount);
            if let Some(discounts) = &discounts {
                let amounts = discounts.amounts(&row, columns.cost);
                amount = amounts
                    .iter()
                    .try_fold(0_i128, |sum, text| parse(text).map(|one| sum.saturating_add(one)))?;
            }
            if !is_in_period(&row, &columns, &orders, options)? {
                bill.rows_outside_period += 1;
                continue;
            }
            let amount = converter.in_usd(&row, amount)?;
            let sum = bill.items.entry(Item::of(&row, &columns)).or_default();
            *sum = sum.checked_add(amount).map_err(|error| BillError::at(&row, error.to_string()))?;
            bill.rows += 1;
        }
        check_totals(&columns, &decimals, of_all_rows, bill.rows + bill.rows_outside_period)?;
        match (bill.rows, bill.rows_outside_period) {
            (0, 0) => Err(BillError::whole("it has no rows below its header")),
            (0, _) => {
                let (first, last) = (options.days.start(), options.days.end());
                Err(BillError::whole(format!("no row has a date from {first} to {last}: check --period")))
            }
            _ if bill.items.keys().all(|item| item.name().is_empty()) => Err(BillError::whole(
                "no row names a model: export costs by model or line item, or name another column with --model-column",
            )),
            _ => Ok(Self { layout: layout(&columns, discounts.as_ref(), converter.finish()?), ..bill }),
        }
    }
}

fn layout(columns: &Columns<'_>, discounts: Option<&Discounts>, currency: Option<String>) -> Layout {
    let heading = |column: usize| columns.heading(column).to_owned();
    Layout {
        format: columns.format.name,
        model_columns: columns.names.iter().copied().map(heading).collect(),
        cost_column: [columns.cost]
            .into_iter()
            .chain(discounts.and_then(Discounts::column))
            .map(heading)
            .collect::<Vec<_>>()
            .join(" with "),
        date_column: columns.date.map(heading),
        currency_column: columns.currency.map(heading),
        currency,
    }
}

/// Whether the row is neither empty, a remark nor a total.
fn is_charge(row: &StringRecord, columns: &Columns<'_>) -> bool {
    let (model, cost) = (columns.name_in(row), cell(row, columns.cost));
    let filled = row.iter().filter(|cell| !cell.is_empty()).count();
    // Some providers write a row with only a date for a day without usage. A name beside an empty cell may be a charge
    // whose amount is missing, unless it is a sentence.
    let is_remark =
        cost.is_empty() && (model.is_empty() || (filled == 1 && (row.len() == 1 || model.contains(' '))));
    let is_remark = is_remark && !has_open_quote(row, columns);
    !is_remark && !is_total(row, columns)
}

/// Whether the last cell has swallowed the rows after it. Tags in JSON can have several lines.
fn has_open_quote(row: &StringRecord, columns: &Columns<'_>) -> bool {
    let is_swallowed = |line: &str| line.contains(char::from(columns.delimiter));
    row.iter().next_back().is_some_and(|last| !last.ends_with('}') && last.lines().skip(1).any(is_swallowed))
}

fn check_shape(row: &StringRecord, columns: &Columns<'_>) -> Result<(), BillError> {
    if has_open_quote(row, columns) {
        return Err(BillError::at(row, "a quote is not closed"));
    }
    if row.iter().skip(columns.header.len()).any(|cell| !cell.is_empty()) {
        return Err(BillError::at(
            row,
            "it has more cells than the header: a cell with a delimiter in it needs quotes",
        ));
    }
    if columns.format.is_of_provider() && row.len() < columns.header.len() {
        return Err(BillError::at(row, "it has fewer cells than the header: the file may be cut off"));
    }
    if row.iter().enumerate().all(|(column, cell)| cell.is_empty() || column == columns.cost) {
        return Err(BillError::at(
            row,
            "it has only an amount: label it \"Total\", or name what it charges for",
        ));
    }
    Ok(())
}

/// Returns the readings that are left when each row rules out those that it does not fit. A row that fits none of them
/// rules out nothing, and is reported later.
fn possible<T: Copy>(
    mut readings: Vec<T>,
    rows: impl Iterator<Item = StringRecord>,
    fits: impl Fn(&StringRecord, T) -> bool,
) -> Vec<T> {
    for row in rows {
        if readings.len() == 1 {
            break;
        }
        if readings.iter().any(|reading| fits(&row, *reading)) {
            readings.retain(|reading| fits(&row, *reading));
        }
    }
    readings
}

/// Returns the value on which all readings agree. Errors: whether there are several values, and not none.
fn agreed<T: Copy, V: PartialEq>(readings: &[T], read: impl Fn(T) -> Option<V>) -> Result<V, bool> {
    let mut values = readings.iter().filter_map(|reading| read(*reading));
    let first = values.next().ok_or(false)?;
    if values.all(|other| other == first) { Ok(first) } else { Err(true) }
}

/// A row without a date, such as a credit for the whole bill, counts.
fn is_in_period(
    row: &StringRecord,
    columns: &Columns<'_>,
    orders: &[DateOrder],
    options: &ReadOptions,
) -> Result<bool, BillError> {
    let Some(text) = columns.date.map(|column| cell(row, column)).filter(|text| !text.is_empty()) else {
        return Ok(true);
    };
    agreed(orders, |order| date::parse(text, order).map(|date| options.days.contains(&date))).map_err(
        |is_ambiguous| {
            let problem = match is_ambiguous {
                true => "can be read in two ways: pass --date-order day-first or --date-order month-first",
                false => "is not a date like those of the other rows; --date-column '' counts all rows",
            };
            BillError::at(row, format!("{} {problem}", quoted(text)))
        },
    )
}

/// Returns `amount x factor / 10^places`.
pub(crate) fn times(amount: i128, factor: Exact, places: u32) -> Option<i128> {
    let one = NonZeroU128::new(10_u128.checked_pow(u32::from(factor.scale()) + places)?)?;
    let magnitude = mul_div_ceil(amount.unsigned_abs(), factor.digits(), one).ok()?;
    Some(i128::try_from(magnitude).ok()? * amount.signum())
}
