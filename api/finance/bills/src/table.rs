//! Finds the table in a file: its encoding, its delimiter, its header among title rows, and the columns that matter.

use only1mcp_text::TextDefect;

use crate::amount::currency_in;
use crate::bill::{BillError, ReadOptions};

const DELIMITERS: [u8; 4] = [b',', b';', b'\t', b'|'];
/// The rows among which the header is looked for.
const HEADER_ROWS_MAX: usize = 50;

/// Known headings as [`key`] returns them, the most telling first.
const MODEL: &[&str] = &[
    "model",
    "modelname",
    "modelid",
    "lineitem",
    "metername",
    "skuid",
    "sku",
    "item",
    "product",
    "description",
    "chargedescription",
    "service",
    "servicename",
];
const COST: &[&str] = &[
    "billedcost",
    "totalcost",
    "cost",
    "costs",
    "amountvalue",
    "amount",
    "totalamount",
    "costinbillingcurrency",
    "lineitemunblendedcost",
    "spend",
    "total",
];
const DATE: &[&str] = &[
    "chargeperiodstart",
    "usagedate",
    "usagedateutc",
    "date",
    "dateutc",
    "day",
    "starttimeiso",
    "starttime",
    "startdate",
    "usagestartdate",
    "lineitemusagestartdate",
    "timestamp",
    "month",
];
const CURRENCY: &[&str] =
    &["billingcurrency", "currency", "amountcurrency", "currencycode", "lineitemcurrencycode"];

/// The positions of the columns.
pub(crate) struct Columns {
    pub(crate) model: usize,
    pub(crate) cost: usize,
    pub(crate) date: Option<usize>,
    pub(crate) currency: Option<usize>,
    pub(crate) header: csv::StringRecord,
    pub(crate) delimiter: u8,
    /// The number of rows up to the header, including it.
    pub(crate) rows_before: usize,
}

pub(crate) fn decode(bytes: &[u8]) -> Result<String, BillError> {
    if bytes.starts_with(b"PK\x03\x04")
        || bytes.starts_with(b"%PDF")
        || bytes.starts_with(b"\xd0\xcf\x11\xe0")
    {
        return Err(BillError::whole("it is a workbook, an archive or a PDF: save the bill as CSV"));
    }
    match only1mcp_text::decode(bytes) {
        Ok(text) => Ok(text.replace('\r', "\n")),
        // What Excel writes as "CSV" on Windows in the Americas and Western Europe.
        Err(TextDefect::NotUtf8 { .. }) => {
            Ok(encoding_rs::WINDOWS_1252.decode(bytes).0.replace("\r\n", "\n").replace('\r', "\n"))
        }
        Err(defect) => Err(BillError::whole(defect.to_string())),
    }
}

pub(crate) fn rows(text: &str, delimiter: u8) -> impl Iterator<Item = csv::StringRecord> + '_ {
    let mut builder = csv::ReaderBuilder::new();
    builder.delimiter(delimiter).has_headers(false).flexible(true).trim(csv::Trim::All);
    // Reading from valid text in memory, with rows of any length, cannot fail.
    builder.from_reader(text.as_bytes()).into_records().map_while(Result::ok)
}

/// Returns the letters and digits in lower case.
pub(crate) fn key(text: &str) -> String {
    text.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Like [`key`], without a currency at the end: `Cost (USD)` and `cost_in_usd` are `cost`.
fn cost_key(heading: &str) -> String {
    let key = key(heading);
    let code = currency_in(heading).unwrap_or_default().to_lowercase();
    let name = key.strip_suffix(&code).unwrap_or(&key);
    name.strip_suffix("in").unwrap_or(name).to_owned()
}

/// Returns the positions of the heading that the user named, or else of the first known one that the row has.
fn matches(
    row: &csv::StringRecord,
    named: Option<&String>,
    known: &[&str],
    key_of: fn(&str) -> String,
) -> Vec<usize> {
    let positions = |wanted: &str, key_of: fn(&str) -> String| -> Vec<usize> {
        row.iter()
            .enumerate()
            .filter(|(_, cell)| key_of(cell) == wanted)
            .map(|(position, _)| position)
            .collect()
    };
    match named {
        Some(name) if name.is_empty() => Vec::new(),
        Some(name) => positions(&key(name), key),
        None => known
            .iter()
            .map(|name| positions(name, key_of))
            .find(|found| !found.is_empty())
            .unwrap_or_default(),
    }
}

pub(crate) fn find_columns(text: &str, options: &ReadOptions) -> Result<Columns, BillError> {
    let mut widest = csv::StringRecord::new();
    for delimiter in DELIMITERS {
        for (position, row) in rows(text, delimiter).take(HEADER_ROWS_MAX).enumerate() {
            let model = matches(&row, options.model_column.as_ref(), MODEL, key);
            let cost = matches(&row, options.cost_column.as_ref(), COST, cost_key);
            let (model, cost) = match (model.as_slice(), cost.as_slice()) {
                ([model], [cost]) => (*model, *cost),
                ([], _) | (_, []) => {
                    widest = if row.len() > widest.len() { row } else { widest };
                    continue;
                }
                _ => {
                    let problem = "several columns could be the model or the amount: name them with --model-column and \
                                   --cost-column, or rename one";
                    return Err(BillError::at(&row, problem));
                }
            };
            let date = matches(&row, options.date_column.as_ref(), DATE, key).first().copied();
            if let Some(name) = options.date_column.as_ref().filter(|name| date.is_none() && !name.is_empty())
            {
                return Err(BillError::at(&row, format!("there is no column {name:?}")));
            }
            let currency = matches(&row, None, CURRENCY, key).first().copied();
            return Ok(Columns {
                model,
                cost,
                date,
                currency,
                header: row,
                delimiter,
                rows_before: position + 1,
            });
        }
    }
    let cells: Vec<String> = widest.iter().take(20).map(|cell| cell.chars().take(40).collect()).collect();
    Err(BillError::whole(format!(
        "no row has headings for the model and the amount: name them with --model-column and --cost-column. The widest row \
         is {cells:?}"
    )))
}
