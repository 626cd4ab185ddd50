//! Formats names, numbers and times for reading.

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use only1mcp_text::time;
use rust_decimal::{Decimal, RoundingStrategy};

use crate::view::{Column, Row};

/// A number is money if its column's name has one of these words, and none of the next.
const MONEY_WORDS: [&str; 4] = ["cost", "costs", "spend", "usd"];
const COUNT_WORDS: [&str; 6] = ["count", "records", "centers", "percent", "share", "ratio"];
/// What stands for NULL.
pub(crate) const NULL: &str = "–";

/// Turns `total_spend_mtd` into `Total spend MTD`.
pub fn heading(name: &str) -> String {
    let word = |word: &str| {
        let is_acronym = ["id", "ip", "mtd", "qtd", "ytd", "usd"].contains(&word);
        if is_acronym { word.to_uppercase() } else { word.to_owned() }
    };
    let text = name.split(['_', '-']).filter(|part| !part.is_empty()).map(word).collect::<Vec<_>>().join(" ");
    let mut rest = text.chars();
    rest.next().map_or_else(|| name.to_owned(), |first| first.to_uppercase().chain(rest).collect())
}

pub(crate) fn decimal(text: &str) -> Option<Decimal> {
    text.parse().or_else(|_| Decimal::from_scientific(text)).ok()
}

/// Formats exact decimal USD for reading, as `$1,234.50`.
pub fn money_text(usd: &str) -> String {
    decimal(usd).map_or_else(|| usd.to_owned(), |value| NumberFormat::of(true, [value]).text(value))
}

/// Formats the amounts of one column of a table, so that their digits line up.
#[derive(Clone, Copy)]
pub struct MoneyColumn(NumberFormat);

impl MoneyColumn {
    pub fn of<'a>(all_usd: impl IntoIterator<Item = &'a str>) -> Self {
        Self(NumberFormat::of(true, all_usd.into_iter().filter_map(decimal)))
    }

    /// Like [`MoneyColumn::of`], but rounds nothing, so that the amounts add up as they are shown.
    pub fn exact<'a>(all_usd: impl IntoIterator<Item = &'a str>) -> Self {
        let scales = all_usd.into_iter().filter_map(decimal).map(|value| value.normalize().scale());
        Self(NumberFormat { is_money: true, places: scales.fold(2, u32::max) })
    }

    pub fn text(self, usd: &str) -> String {
        Format::Number(self.0).text(Some(usd))
    }
}

/// How all numbers of a column are written, so that their digits line up.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct NumberFormat {
    is_money: bool,
    places: u32,
}

impl NumberFormat {
    pub(crate) fn of(is_money: bool, values: impl IntoIterator<Item = Decimal>) -> Self {
        let (largest, scale) = values.into_iter().fold((Decimal::ZERO, 0_u32), |(largest, scale), value| {
            (largest.max(value.abs()), scale.max(value.normalize().scale()))
        });
        let places = match largest {
            _ if largest >= Decimal::ONE => 2,
            _ if largest >= Decimal::new(1, 2) => 4,
            _ => 6,
        };
        Self { is_money, places: places.min(scale).max(if is_money { 2 } else { 0 }) }
    }

    /// Returns the format for round numbers on an axis.
    pub(crate) fn for_step(self, step: Decimal) -> Self {
        let places = step.normalize().scale();
        Self { places: if self.is_money && places == 1 { 2 } else { places }, ..self }
    }

    /// Rounds half to even. A value that is not zero is never shown as zero.
    pub(crate) fn text(self, value: Decimal) -> String {
        let unit = if self.is_money { "$" } else { "" };
        let rounded = value.round_dp_with_strategy(self.places, RoundingStrategy::MidpointNearestEven);
        if rounded.is_zero() && !value.is_zero() {
            let sign = if value.is_sign_negative() { ">-" } else { "<" };
            return format!("{sign}{unit}{}", Decimal::new(1, self.places));
        }
        let digits = rounded.abs().normalize().to_string();
        let (whole, fraction) = digits.split_once('.').unwrap_or((&digits, ""));
        let mut text = format!("{}{unit}", if rounded < Decimal::ZERO { "-" } else { "" });
        for (position, digit) in whole.chars().enumerate() {
            if position > 0 && (whole.len() - position) % 3 == 0 {
                text.push(',');
            }
            text.push(digit);
        }
        if self.places == 0 {
            text
        } else {
            format!("{text}.{fraction:0<width$}", width = self.places as usize)
        }
    }
}

/// How the values of a column are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Format {
    Text,
    Number(NumberFormat),
    /// A timestamp or a date, with its `strftime` pattern.
    Time(&'static str),
}

pub(crate) fn cell(row: &Row, index: usize) -> Option<&str> {
    row.get(index)?.as_deref()
}

pub(crate) fn timestamp(text: &str) -> Option<Timestamp> {
    let midnight = || Some(text.parse::<Date>().ok()?.to_zoned_datetime(TimeZone::UTC).ok()?.timestamp());
    text.parse().ok().or_else(midnight)
}

impl Format {
    pub(crate) fn of(column: &Column, index: usize, rows: &[Row]) -> Self {
        let values = rows.iter().filter_map(|row| cell(row, index));
        match column.r#type.as_str() {
            "bigint" | "numeric" | "double" => {
                let name = column.name.to_lowercase();
                let has = |words: &[&str]| {
                    name.split(|c: char| !c.is_alphanumeric()).any(|word| words.contains(&word))
                };
                let is_money = column.r#type != "bigint" && has(&MONEY_WORDS) && !has(&COUNT_WORDS);
                Self::Number(NumberFormat::of(is_money, values.filter_map(decimal)))
            }
            "timestamp" | "date" => {
                let are_days = values.filter_map(timestamp).all(|at| at.as_second() % 86_400 == 0);
                Self::Time(if are_days { "%F" } else { "%F %T" })
            }
            _ => Self::Text,
        }
    }

    /// A value that cannot be parsed is shown as it is.
    pub(crate) fn text(self, value: Option<&str>) -> String {
        let Some(value) = value else { return NULL.to_owned() };
        let formatted = match self {
            Self::Text => None,
            Self::Number(format) => decimal(value).map(|number| format.text(number)),
            Self::Time(pattern) => timestamp(value).map(|at| match u64::try_from(at.as_millisecond()) {
                // A whole day is a group of the query, and not a moment.
                Ok(ms) if pattern != "%F" => only1mcp_design::format::text(ms, pattern),
                _ => time::format(at, pattern),
            }),
        };
        formatted.unwrap_or_else(|| value.to_owned())
    }
}
