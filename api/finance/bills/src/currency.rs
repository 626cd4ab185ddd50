//! Finds the currency of a bill, and converts its amounts to USD.

use csv::StringRecord;
use only1mcp_domain::money::PicoUsd;

use crate::bill::{BillError, ReadOptions, times};
use crate::columns::Columns;
use crate::table::{cell, quoted, words};
use crate::total::is_total;

/// The codes that are recognized in headings, titles and amounts. A currency column can have any.
const CODES: &str = "USD EUR GBP JPY CHF CAD AUD INR CNY BRL SEK NOK DKK PLN SGD KRW NZD HKD TWD MXN ZAR CZK HUF RON BGN \
                     ISK ILS AED SAR QAR KWD THB IDR MYR PHP VND CLP COP ARS PEN TRY RUB UAH EGP NGN KES PKR RMB";
/// Longer signs come before those that they contain. A plain `$` names no currency, because many use it.
const SIGNS: [(&str, &str); 17] = [
    ("US$", "USD"),
    ("CA$", "CAD"),
    ("AU$", "AUD"),
    ("NZ$", "NZD"),
    ("HK$", "HKD"),
    ("MX$", "MXN"),
    ("NT$", "TWD"),
    ("C$", "CAD"),
    ("A$", "AUD"),
    ("S$", "SGD"),
    ("R$", "BRL"),
    ("€", "EUR"),
    ("£", "GBP"),
    ("CN¥", "CNY"),
    ("¥", "JPY"),
    ("₹", "INR"),
    ("₩", "KRW"),
];

/// Returns the code of the currency that a heading or an amount names.
pub(crate) fn currency_in(text: &str) -> Option<&'static str> {
    let code = |word: &String| {
        let word = ["costin", "cost", "amount", "total"]
            .iter()
            .find_map(|name| word.strip_prefix(name))
            .unwrap_or(word);
        CODES.split(' ').find(|code| code.eq_ignore_ascii_case(word))
    };
    let sign = || SIGNS.iter().find(|(sign, _)| text.contains(sign)).map(|(_, code)| *code);
    words(text).iter().filter(|word| word.starts_with(char::is_alphabetic)).find_map(code).or_else(sign)
}

/// Returns a currency other than USD that a text mentions by code, sign or name.
fn foreign_currency_in(text: &str) -> Option<String> {
    const NAMES: &str = "euro pound sterling yen yuan renminbi rupee franc franken krona kronor krone kroner peso reais zloty";
    const DOLLARS: &str = "canadian australian zealand singapore kong taiwan";
    // In a longer text, `Try` and `Ron` are not currencies.
    let is_meant =
        |code: &&str| text.len() == 3 || text.contains(code) || !text.to_uppercase().contains(code);
    if let Some(code) = currency_in(text).filter(is_meant).filter(|code| *code != "USD") {
        return Some(code.to_owned());
    }
    let words = words(text);
    let among = |list: &str| {
        words
            .iter()
            .find(|word| list.split(' ').any(|name| matches!(word.strip_prefix(name), Some("" | "s"))))
    };
    among(NAMES)
        .cloned()
        .or_else(|| among("dollar").and(among(DOLLARS)).map(|_| "other dollars than USD".to_owned()))
}

/// Returns an amount in upper case, without its currency.
pub(crate) fn without_signs(amount: &str) -> String {
    let code = currency_in(amount);
    let signs = SIGNS.iter().filter(|(_, of)| Some(*of) == code).map(|(sign, _)| *sign);
    code.into_iter()
        .chain(signs)
        .chain(["$"])
        .fold(amount.to_uppercase(), |text, sign| text.replace(sign, ""))
}

/// Converts one row after the other.
pub(crate) struct Converter<'a> {
    columns: &'a Columns<'a>,
    options: &'a ReadOptions,
    of_heading: Option<&'static str>,
    /// That of the rows so far.
    currency: Option<String>,
    has_dollar_sign: bool,
}

impl<'a> Converter<'a> {
    pub(crate) fn new(columns: &'a Columns<'a>, options: &'a ReadOptions) -> Self {
        let of_heading = currency_in(columns.heading(columns.cost));
        Self { columns, options, of_heading, currency: None, has_dollar_sign: false }
    }

    pub(crate) fn in_usd(&mut self, row: &StringRecord, amount: i128) -> Result<PicoUsd, BillError> {
        let fail = |problem: String| Err(BillError::at(row, problem));
        let cost = cell(row, self.columns.cost);
        let stated = self.columns.currency.map(|column| cell(row, column)).unwrap_or_default();
        self.has_dollar_sign |= stated == "$" || cost.contains('$');
        let stated = (!["", "$"].contains(&stated)).then(|| currency_in(stated).unwrap_or(stated));
        for named in [self.of_heading, stated, currency_in(cost)].into_iter().flatten().map(str::to_uppercase)
        {
            if let Some(given) =
                self.options.currency.as_ref().filter(|given| !given.eq_ignore_ascii_case(&named))
            {
                return fail(format!("it is in {}, but --currency says {}", quoted(&named), quoted(given)));
            }
            let first = self.currency.get_or_insert_with(|| named.clone());
            if *first != named {
                return fail(format!(
                    "it is in {}, and earlier rows or cells are in {}",
                    quoted(&named),
                    quoted(first)
                ));
            }
        }
        match (self.known().as_deref(), self.options.usd_per_unit) {
            (None | Some("USD"), None) => Ok(PicoUsd(amount)),
            (Some("USD"), Some(_)) => fail("it is in USD: leave out --usd-per-unit".to_owned()),
            (Some(other), None) => {
                fail(format!("it is in {}: pass its exchange rate with --usd-per-unit", quoted(other)))
            }
            (_, Some(rate)) => times(amount, rate, 0)
                .map(PicoUsd)
                .ok_or_else(|| BillError::at(row, "the amount is too large")),
        }
    }

    fn known(&self) -> Option<String> {
        self.currency.clone().or_else(|| self.options.currency.as_deref().map(str::to_uppercase))
    }

    /// Returns the currency, if anything names it. Errors: nothing does, unless the bill has `$` and mentions no other.
    pub(crate) fn finish(self) -> Result<Option<String>, BillError> {
        const REMEDY: &str = "pass --currency USD, or the exchange rate with --usd-per-unit";
        let columns = self.columns;
        if self.known().is_some() || self.options.usd_per_unit.is_some() {
            return Ok(self.known());
        }
        let mut names_usd = false;
        for row in columns.titles().chain([columns.header.clone()]).chain(columns.body()) {
            let is_label = cell(&row, columns.cost).is_empty() || is_total(&row, columns);
            // A heading such as `List price (USD)` says nothing about the billed amounts.
            names_usd |= is_label && row.iter().any(|text| currency_in(text) == Some("USD"));
            let mut texts =
                row.iter().enumerate().filter(|(column, _)| is_label || !columns.names.contains(column));
            if let Some(name) = texts.find_map(|(_, text)| foreign_currency_in(text)) {
                return Err(BillError::at(&row, format!("the bill may be in {name}: {REMEDY}")));
            }
        }
        if names_usd {
            return Ok(Some("USD".to_owned()));
        }
        if !self.has_dollar_sign && !columns.heading(columns.cost).contains('$') {
            return Err(BillError::whole(format!("it names no currency: {REMEDY}")));
        }
        Ok(None)
    }
}
