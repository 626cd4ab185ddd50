//! Reads dates as providers and spreadsheets write them. A time after the date is ignored.

use jiff::ToSpan as _;
use jiff::civil::Date;

const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const DAY_SECONDS: i64 = 86_400;

/// How to read a date such as `01/02/2026`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DateOrder {
    DayFirst,
    MonthFirst,
}

pub(crate) fn parse(cell: &str, order: DateOrder) -> Option<Date> {
    let text = cell.to_lowercase();
    let named = |word: &str| MONTHS.iter().position(|name| word.starts_with(name));
    let words = || text.split(|c: char| !c.is_alphabetic());
    let parts: Vec<&str> =
        text.split(|c: char| !c.is_ascii_digit()).filter(|part| !part.is_empty()).collect();
    if let Some(month) = words().find_map(named) {
        let month = (month + 1).to_string();
        return match parts.as_slice() {
            [year] => date(year, &month, "1"),
            [year, day, ..] if year.len() == 4 => date(year, &month, day),
            [day, year, ..] => date(year, &month, day),
            [] => None,
        };
    }
    match parts.as_slice() {
        [year, month] if year.len() == 4 => date(year, month, "1"),
        [year, month, day, ..] if year.len() == 4 => date(year, month, day),
        [number, ..] if number.len() > 4 => from_number(number),
        // Beside the name of a month in another language, the number is the day.
        [month, year] if year.len() == 4 && words().all(str::is_empty) => date(year, month, "1"),
        // No locale puts the month first in a date with dots.
        [day, month, year, ..] if order == DateOrder::DayFirst || text.starts_with(&format!("{day}.")) => {
            date(year, month, day)
        }
        [month, day, year, ..] => date(year, month, day),
        _ => None,
    }
}

/// Whether a cell is a date even without a heading that says so. A number alone is not.
pub(crate) fn looks_like_date(cell: &str) -> bool {
    let start = cell.split([' ', 'T']).next().unwrap_or_default();
    let is_plausible = |order| parse(start, order).is_some_and(|date| (2_000..2_100).contains(&date.year()));
    start.len() <= "2026-11-30".len()
        && start.chars().all(|c| c.is_ascii_digit() || "-/.".contains(c))
        && (start.trim_matches('-').contains(['-', '/']) || start.matches('.').count() == 2)
        && (is_plausible(DateOrder::DayFirst) || is_plausible(DateOrder::MonthFirst))
}

fn date(year: &str, month: &str, day: &str) -> Option<Date> {
    let century = match year.len() {
        2 => 2_000,
        4 => 0,
        _ => return None,
    };
    Date::new(year.parse::<i16>().ok()? + century, month.parse().ok()?, day.parse().ok()?).ok()
}

/// Reads a spreadsheet's serial day, `YYYYMMDD`, or Unix time in seconds or milliseconds.
fn from_number(digits: &str) -> Option<Date> {
    let number: i64 = digits.parse().ok()?;
    let (origin, days) = match digits.len() {
        5 => (Date::new(1899, 12, 30), number),
        8 => return date(digits.get(..4)?, digits.get(4..6)?, digits.get(6..)?),
        10 => (Date::new(1970, 1, 1), number / DAY_SECONDS),
        13 => (Date::new(1970, 1, 1), number / 1_000 / DAY_SECONDS),
        _ => return None,
    };
    origin.ok()?.checked_add(days.days()).ok()
}
