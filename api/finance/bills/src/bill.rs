//! Adds up the rows of a bill by the name of what they charge for.

use std::collections::{BTreeMap, VecDeque};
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
use crate::item::{Item, Role};
use crate::table::{cell, decode, quoted};
use crate::total::{Sums, check_totals, is_total};

/// The most rows between a net and a gross total that are taken for taxes.
const TAX_ROWS_MAX: usize = 16;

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
    /// `None` if the bill has only `$`, or an exchange rate was given.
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
        let charges = || columns.body().filter(|row| !is_remark(row, &columns) && !is_total(row, &columns));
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
        let (mut sums, discounts) =
            (Sums::default(), Discounts::find(&columns).filter(|_| options.cost_column.is_none()));
        // The last charges, which a total may yet show to be taxes. `None`: outside the period.
        let mut recent: VecDeque<Option<(Item, PicoUsd)>> = VecDeque::new();
        for row in columns.body().filter(|row| !is_remark(row, &columns)) {
            let parse = |text: &str| {
                agreed(&decimals, |decimal| amount::parse(text, decimal)).map_err(|is_ambiguous| {
                    let problem = match is_ambiguous {
                        true => "can be read in two ways: pass --decimal point or --decimal comma",
                        false => "is not an amount like those of the other rows",
                    };
                    BillError::at(&row, format!("{} {problem}", quoted(text)))
                })
            };
            if is_total(&row, &columns) {
                if let Ok(total) = parse(cell(&row, columns.cost)) {
                    mark_taxes(&mut recent, sums.close(total));
                }
                continue;
            }
            check_shape(&row, &columns)?;
            let mut amount = parse(cell(&row, columns.cost))?;
            let role = sums.add(&row, &columns, amount);
            if role == Role::Total {
                mark_taxes(&mut recent, sums.close(amount));
            }
            if let Some(discounts) = &discounts {
                let amounts = discounts.amounts(&row, columns.cost);
                amount = amounts
                    .iter()
                    .try_fold(0_i128, |sum, text| parse(text).map(|one| sum.saturating_add(one)))?;
            }
            // The label of a total or a tax may stand in the date's column.
            let is_inside = match is_in_period(&row, &columns, &orders, options) {
                Err(_) if role != Role::Charge => true,
                is_inside => is_inside?,
            };
            let counted = if is_inside { &mut bill.rows } else { &mut bill.rows_outside_period };
            *counted += u64::from(role != Role::Total);
            let item = || Ok((Item::of(&row, &columns, role), converter.in_usd(&row, amount)?));
            let mut item: Option<(Item, PicoUsd)> = is_inside.then(item).transpose()?;
            if role == Role::Charge {
                recent.push_back(item);
                item = if recent.len() > TAX_ROWS_MAX { recent.pop_front().flatten() } else { None };
            }
            bill.add(item)?;
        }
        recent.into_iter().try_for_each(|item| bill.add(item))?;
        check_totals(&columns, &decimals, &sums)?;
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

    fn add(&mut self, row: Option<(Item, PicoUsd)>) -> Result<(), BillError> {
        let Some((item, amount)) = row else { return Ok(()) };
        let sum = self.items.entry(item).or_default();
        *sum = sum.checked_add(amount).map_err(|error| BillError::whole(error.to_string()))?;
        Ok(())
    }
}

/// Discounts among the last `count` charges stay charges.
fn mark_taxes(recent: &mut VecDeque<Option<(Item, PicoUsd)>>, count: usize) {
    let additions = recent.iter_mut().rev().take(count).flatten().filter(|(_, amount)| amount.0 > 0);
    additions.for_each(|(item, _)| item.role = Role::Tax);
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

/// Whether the row is empty or a remark.
fn is_remark(row: &StringRecord, columns: &Columns<'_>) -> bool {
    let (model, cost) = (columns.name_in(row), cell(row, columns.cost));
    let filled = row.iter().filter(|cell| !cell.is_empty()).count();
    // Some providers write a row with only a date for a day without usage. A name beside an empty cell may be a charge
    // whose amount is missing, unless it is a sentence.
    let is_remark =
        cost.is_empty() && (model.is_empty() || (filled == 1 && (row.len() == 1 || model.contains(' '))));
    is_remark && !has_open_quote(row, columns)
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
