//! Finds the header among title rows, and chooses the columns that matter.

use csv::StringRecord;
use jiff::ToSpan as _;

use crate::bill::{BillError, ReadOptions};
use crate::currency::currency_in;
use crate::date::{self, DateOrder};
use crate::format::{BILLING_CURRENCY, DATE, Format, RESOURCE, TABLE};
use crate::table::{DELIMITERS, cell, key, quoted, rows, words};

/// The rows among which the header is looked for.
const HEADER_ROWS_MAX: usize = 50;
/// The rows that show whether a column holds dates.
const SAMPLE_ROWS: usize = 20;
/// How long after its period a bill may be dated or due.
const INVOICE_DAYS_MAX: i32 = 45;

/// The positions of the columns.
pub(crate) struct Columns<'t> {
    pub(crate) format: &'static Format,
    /// Those that may name the model; at least one.
    pub(crate) names: Vec<usize>,
    pub(crate) cost: usize,
    pub(crate) date: Option<usize>,
    pub(crate) currency: Option<usize>,
    pub(crate) resource: Option<usize>,
    pub(crate) service: Option<usize>,
    pub(crate) charge_type: Option<usize>,
    pub(crate) header: StringRecord,
    pub(crate) delimiter: u8,
    text: &'t str,
    title_rows: usize,
}

impl<'t> Columns<'t> {
    pub(crate) fn find(text: &'t str, options: &ReadOptions) -> Result<Self, BillError> {
        let mut widest = StringRecord::new();
        for delimiter in DELIMITERS {
            for (title_rows, header) in rows(text, delimiter).take(HEADER_ROWS_MAX).enumerate() {
                let format = Format::of(&header);
                let (names, costs) = (name_columns(&header, options), cost_columns(&header, options));
                let Some(&cost) = costs.first().filter(|_| !names.is_empty()) else {
                    widest = if header.len() > widest.len() { header } else { widest };
                    continue;
                };
                let [resource, service, charge_type] = [RESOURCE, format.service, format.charge_type]
                    .map(|known| first(&header, known).first().copied());
                let resource = resource.filter(|_| options.model_column.is_none());
                let (date, currency) = (None, None);
                let columns = Self {
                    format,
                    names,
                    cost,
                    date,
                    currency,
                    resource,
                    service,
                    charge_type,
                    header,
                    delimiter,
                    text,
                    title_rows,
                };
                return columns.complete(&costs, options);
            }
        }
        Err(no_header(&widest, options))
    }

    pub(crate) fn heading(&self, column: usize) -> &str {
        cell(&self.header, column)
    }

    pub(crate) fn name_in<'r>(&self, row: &'r StringRecord) -> &'r str {
        self.names.iter().map(|column| cell(row, *column)).find(|name| !name.is_empty()).unwrap_or_default()
    }

    /// The rows below the header, without repetitions of it.
    pub(crate) fn body(&self) -> impl Iterator<Item = StringRecord> + '_ {
        let heading = self.heading(self.cost);
        let is_header =
            move |row: &StringRecord| cell(row, self.cost).trim_matches(['\u{feff}', '"']) == heading;
        rows(self.text, self.delimiter).skip(self.title_rows + 1).filter(move |row| !is_header(row))
    }

    pub(crate) fn titles(&self) -> impl Iterator<Item = StringRecord> + '_ {
        rows(self.text, self.delimiter).take(self.title_rows)
    }

    fn complete(mut self, costs: &[usize], options: &ReadOptions) -> Result<Self, BillError> {
        if !self.format.is_of_provider() {
            self.only(&self.names, "the model", "--model-column")?;
        }
        self.only(costs, "the amount", "--cost-column")?;
        let dates = self.named_or(options.date_column.as_ref(), || first(&self.header, DATE))?;
        self.date = self.only(&dates, "the date", "--date-column")?;
        if self.date.is_none() && options.date_column.is_none() {
            self.check_other_dates(options)?;
        }
        let currencies = self.named_or(options.currency_column.as_ref(), || self.currency_columns())?;
        if currency_in(self.heading(self.cost)).is_none() {
            self.currency = self.only(&currencies, "the currency", "--currency-column")?;
        }
        if options.cost_column.is_none() && options.usd_per_unit.is_none() {
            self.prefer_usd();
        }
        Ok(self)
    }

    fn named_or(
        &self,
        named: Option<&String>,
        known: impl Fn() -> Vec<usize>,
    ) -> Result<Vec<usize>, BillError> {
        let Some(name) = named else { return Ok(known()) };
        let found = with_heading(&self.header, name);
        if found.is_empty() && !name.is_empty() {
            return Err(BillError::at(&self.header, format!("there is no column {name:?}")));
        }
        Ok(found)
    }

    /// Returns the first candidate. Errors: another one has other values, so that the choice matters.
    fn only(&self, candidates: &[usize], what: &str, option: &str) -> Result<Option<usize>, BillError> {
        let Some((&chosen, others)) = candidates.split_first() else { return Ok(None) };
        let differs = |other: usize, row: &StringRecord| !["", cell(row, chosen)].contains(&cell(row, other));
        match others.iter().find(|other| self.body().any(|row| differs(**other, &row))) {
            None => Ok(Some(chosen)),
            Some(&other) => {
                let [one, other] = [chosen, other].map(|column| quoted(self.heading(column)));
                let remedy =
                    if one == other { "rename one".to_owned() } else { format!("choose with {option}") };
                Err(BillError::at(
                    &self.header,
                    format!("several columns could be {what}, {one} and {other}: {remedy}"),
                ))
            }
        }
    }

    fn currency_columns(&self) -> Vec<usize> {
        // The amounts of `CostInPricingCurrency` are in the `PricingCurrency`.
        let cost = key(self.heading(self.cost));
        let is_currency = |key: &str| {
            key.contains("currency") && !["cost", "price", "rate"].iter().any(|word| key.contains(word))
        };
        let own = positions(&self.header, |key| is_currency(key) && key != "currency" && cost.contains(key));
        let any = positions(&self.header, |key| is_currency(key) && !key.contains("pricing"));
        [own, first(&self.header, BILLING_CURRENCY), any]
            .into_iter()
            .find(|found| !found.is_empty())
            .unwrap_or_default()
    }

    /// Takes the provider's own conversion of a bill in another currency, if every charge has one.
    fn prefer_usd(&mut self) {
        let Some(&in_usd) = first(&self.header, self.format.cost_in_usd).first() else { return };
        let is_foreign =
            |row: StringRecord| self.currency.is_none_or(|column| !["", "USD"].contains(&cell(&row, column)));
        let is_charged = |text: &str| text.contains(|c| ('1'..='9').contains(&c));
        if self.body().any(is_foreign)
            && self.body().any(|row| is_charged(cell(&row, in_usd)))
            && self.body().all(|row| !cell(&row, in_usd).is_empty() || cell(&row, self.cost).is_empty())
        {
            (self.cost, self.currency) = (in_usd, None);
        }
    }

    /// Without a date column all rows count. Errors: a column with an unknown heading suggests that they should not.
    fn check_other_dates(&self, options: &ReadOptions) -> Result<(), BillError> {
        let sample: Vec<StringRecord> = self.body().take(SAMPLE_ROWS).collect();
        for (column, heading) in self.header.iter().enumerate() {
            // These dates follow the period of a bill.
            let is_later =
                words(heading).iter().any(|word| ["invoice", "due", "end", "to"].contains(&word.as_str()));
            if column == self.cost || !sample.iter().any(|row| date::looks_like_date(cell(row, column))) {
                continue;
            }
            let last = options.days.end().saturating_add(if is_later { INVOICE_DAYS_MAX } else { 0 }.days());
            let days = *options.days.start()..=last;
            let is_outside = |text: &str| {
                let dates =
                    [DateOrder::DayFirst, DateOrder::MonthFirst].map(|order| date::parse(text, order));
                date::looks_like_date(text) && !dates.iter().flatten().any(|date| days.contains(date))
            };
            if let Some(row) = self.body().find(|row| is_outside(cell(row, column))) {
                let heading = quoted(heading);
                let problem = format!(
                    "{heading} is outside the period: pass --date-column {heading} to leave out such rows, or --date-column '' \
                     to count all"
                );
                return Err(BillError::at(&row, problem));
            }
        }
        Ok(())
    }
}

/// Returns the columns whose heading, as [`key`] returns it, is wanted.
fn positions(header: &StringRecord, is_wanted: impl Fn(&str) -> bool) -> Vec<usize> {
    (0..header.len()).filter(|column| is_wanted(&key(cell(header, *column)))).collect()
}

fn with_heading(header: &StringRecord, heading: &str) -> Vec<usize> {
    let wanted = key(heading);
    positions(header, |key| !heading.is_empty() && key == wanted)
}

/// Returns the columns with the first known heading that the header has.
pub(crate) fn first(header: &StringRecord, known: &[&str]) -> Vec<usize> {
    known.iter().map(|name| with_heading(header, name)).find(|found| !found.is_empty()).unwrap_or_default()
}

fn name_columns(header: &StringRecord, options: &ReadOptions) -> Vec<usize> {
    if let Some(name) = &options.model_column {
        return with_heading(header, name);
    }
    let format = Format::of(header);
    let own = format.names.iter().filter(|_| format.is_of_provider());
    let mut found: Vec<usize> = own.flat_map(|name| with_heading(header, name)).collect();
    let common: Vec<usize> =
        first(header, TABLE.names).into_iter().filter(|column| !found.contains(column)).collect();
    found.extend(common);
    found
}

/// Returns the candidates for the amount.
fn cost_columns(header: &StringRecord, options: &ReadOptions) -> Vec<usize> {
    if let Some(name) = &options.cost_column {
        return with_heading(header, name);
    }
    let format = Format::of(header);
    let own = first(header, format.cost);
    if format.is_of_provider() && !own.is_empty() {
        return own;
    }
    let plain: StringRecord = header.iter().map(without_currency).collect();
    // Beside these, `Cost` is the price of a unit and `Amount` a quantity. Otherwise either may be.
    let certain = first(&plain, &["billedcost", "totalcost"]);
    if certain.is_empty() {
        TABLE.cost.iter().flat_map(|name| with_heading(&plain, name)).collect()
    } else {
        certain
    }
}

/// `Cost (USD)` and `cost_in_usd` are `cost`.
pub(crate) fn without_currency(heading: &str) -> String {
    let key = key(heading);
    let code = currency_in(heading).unwrap_or_default().to_lowercase();
    let name = key.strip_suffix(&code).unwrap_or(&key);
    name.strip_suffix("in").unwrap_or(name).to_owned()
}

fn no_header(widest: &StringRecord, options: &ReadOptions) -> BillError {
    let missing = match (name_columns(widest, options).is_empty(), cost_columns(widest, options).is_empty()) {
        (false, true) => {
            "a heading for the amount: export costs instead of usage, or name it with --cost-column"
        }
        (true, false) => {
            "a heading for the model: export costs by model or line item, or name it with --model-column"
        }
        _ => "headings for the model and the amount: name them with --model-column and --cost-column",
    };
    let cells: Vec<String> = widest.iter().take(20).map(|cell| cell.chars().take(40).collect()).collect();
    BillError::whole(format!("no row has {missing}. The widest row is {cells:?}"))
}
