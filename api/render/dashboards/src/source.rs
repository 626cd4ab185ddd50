//! Finds the cost records behind a row of a query's result.
//!
//! Only one form is recognized: aggregates over `cost_records`, grouped by dimensions of cost reports, with conditions
//! that a report can express. Anything else has no source, because records that do not add up are worse than none.

use std::collections::BTreeMap;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};

use crate::format::{cell, timestamp};
use crate::sql::tokens;
use crate::view::Row;

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;
/// Columns of `cost_records`, and their dimensions in cost reports.
const DIMENSIONS: [(&str, &str); 12] = [
    ("user_id", "principal"),
    ("project_id", "project"),
    ("cost_center", "cost_center"),
    ("team", "team"),
    ("agent_id", "agent"),
    ("request_type", "request_type"),
    ("backend_server", "upstream"),
    ("tool_name", "tool"),
    ("model_provider", "provider"),
    ("model_name", "model"),
    ("kind", "kind"),
    ("cost_basis", "basis"),
];
const AGGREGATES: [&str; 5] = ["sum", "count", "avg", "min", "max"];
/// With these words, a value may come from other rows than those of its group.
const UNSUPPORTED: [&str; 7] = ["select", "over", "filter", "case", "union", "intersect", "except"];

/// The cost records of a period that have certain values.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CostRows {
    pub from_ms: u64,
    /// Exclusive. `None`: no end.
    pub to_ms: Option<u64>,
    /// By the name of the dimension. An empty value selects the records without one.
    pub filter: BTreeMap<&'static str, String>,
}

/// What a column of the result says about the records of its row.
#[derive(Clone, Copy)]
enum Key {
    Dimension(&'static str),
    Day,
    Month,
}

/// What a query reads.
pub struct CostSource {
    all: CostRows,
    /// With the position of each column.
    keys: Vec<(usize, Key)>,
}

type Tokens<'t> = &'t [&'t str];

/// Splits at each `separator` that is not in parentheses.
fn split<'t>(tokens: Tokens<'t>, separator: &str) -> Vec<Tokens<'t>> {
    let mut depth = 0_i32;
    let parts = tokens.split(|token| {
        depth += i32::from(*token == "(") - i32::from(*token == ")");
        depth == 0 && *token == separator
    });
    parts.collect()
}

/// Splits off the clause that begins with `keyword`. It is empty if there is none.
fn clause<'t>(tokens: Tokens<'t>, keyword: &str) -> Option<(Tokens<'t>, Tokens<'t>)> {
    match *split(tokens, keyword).as_slice() {
        [before] => Some((before, &[])),
        [before, clause] => Some((before, clause)),
        _ => None,
    }
}

fn dimension(column: &str) -> Option<&'static str> {
    DIMENSIONS.iter().find(|(name, _)| *name == column).map(|(_, dimension)| *dimension)
}

fn key(expression: Tokens<'_>) -> Option<Key> {
    match *expression {
        [column] => dimension(column).map(Key::Dimension),
        ["date_trunc", "(", "'day", ",", "timestamp", ")"] | ["timestamp", "::", "date"] => Some(Key::Day),
        ["date_trunc", "(", "'month", ",", "timestamp", ")"] => Some(Key::Month),
        _ => None,
    }
}

impl CostSource {
    /// Returns `None` unless the query has the recognized form. `now_ms` is the time at which it ran.
    pub fn of(query: &str, params: &BTreeMap<String, String>, now_ms: u64) -> Option<Self> {
        let tokens = tokens(query);
        let tokens: Vec<&str> = tokens.iter().map(String::as_str).filter(|token| *token != ";").collect();
        let (&"select", rest) = tokens.split_first()? else { return None };
        if rest.iter().any(|token| UNSUPPORTED.contains(token)) {
            return None;
        }
        let (rest, groups) = clause(clause(clause(rest, "limit")?.0, "order")?.0, "group")?;
        let (rest, conditions) = clause(rest, "where")?;
        let (items, ["cost_records"]) = clause(rest, "from")? else { return None };
        let (mut keys, mut key_names, mut has_aggregate) = (Vec::new(), Vec::new(), false);
        for (position, item) in split(items, ",").into_iter().enumerate() {
            let (expression, alias) = clause(item, "as")?;
            let is_call = |pair: &[&str]| matches!(pair, [name, "("] if AGGREGATES.contains(name));
            if expression.windows(2).any(is_call) {
                has_aggregate = true;
                continue;
            }
            keys.push((position, key(expression)?));
            key_names.extend([expression.join(" "), alias.join(" "), (position + 1).to_string()]);
        }
        // A group that the result does not show would split the records of a row.
        let groups = split(groups.get(1..).unwrap_or_default(), ",");
        if !has_aggregate || groups.iter().any(|one| !one.is_empty() && !key_names.contains(&one.join(" "))) {
            return None;
        }
        let (mut all, values) = (CostRows::default(), Values { params, now_ms: i64::try_from(now_ms).ok()? });
        for condition in split(conditions, "and").into_iter().filter(|one| !one.is_empty()) {
            values.restrict(&mut all, condition)?;
        }
        Some(Self { all, keys })
    }

    /// Returns the records that a row of the result adds up, if a cost report can select them.
    pub fn rows(&self, row: &Row) -> Option<CostRows> {
        let mut rows = self.all.clone();
        for (position, key) in &self.keys {
            let value = cell(row, *position).unwrap_or_default();
            if let Key::Dimension(name) = *key {
                rows.filter.insert(name, value.to_owned());
                continue;
            }
            let start = timestamp(value)?.as_millisecond();
            rows.begin_at(start)?;
            rows.end_at(if matches!(key, Key::Day) { start + DAY_MS } else { add_months(start, 1)? })?;
        }
        // Reports name a model together with its provider.
        if let Some(model) = rows.filter.get("model").filter(|model| !model.is_empty()) {
            let model = format!("{}/{model}", rows.filter.get("provider")?);
            rows.filter.insert("model", model);
        }
        Some(rows)
    }
}

impl CostRows {
    fn begin_at(&mut self, ms: i64) -> Option<()> {
        self.from_ms = self.from_ms.max(ms.try_into().ok()?);
        Some(())
    }

    fn end_at(&mut self, ms: i64) -> Option<()> {
        self.to_ms = Some(self.to_ms.unwrap_or(u64::MAX).min(ms.try_into().ok()?));
        Some(())
    }
}

/// Evaluates the values in conditions.
struct Values<'p> {
    params: &'p BTreeMap<String, String>,
    now_ms: i64,
}

impl Values<'_> {
    fn restrict(&self, rows: &mut CostRows, condition: Tokens<'_>) -> Option<()> {
        match *condition {
            ["timestamp", ">=", ref time @ ..] => rows.begin_at(self.time(time)?),
            ["timestamp", ">", ref time @ ..] => rows.begin_at(self.time(time)? + 1),
            ["timestamp", "<", ref time @ ..] => rows.end_at(self.time(time)?),
            ["timestamp", "<=", ref time @ ..] => rows.end_at(self.time(time)? + 1),
            [column, "=", value] => {
                let value = self.text(value).filter(|value| !value.is_empty())?;
                rows.filter.insert(dimension(column)?, value).is_none().then_some(())
            }
            _ => None,
        }
    }

    fn text(&self, token: &str) -> Option<String> {
        let literal = token.strip_prefix('\'').map(str::to_owned);
        literal.or_else(|| self.params.get(token.strip_prefix('$')?).cloned())
    }

    fn time(&self, expression: Tokens<'_>) -> Option<i64> {
        let today = date(self.now_ms)?;
        match *expression {
            ["now", "(", ")"] => Some(self.now_ms),
            ["current_date"] | ["date_trunc", "(", "'day", ",", "now", "(", ")", ")"] => start_ms(today),
            ["date_trunc", "(", "'month", ",", "now", "(", ")", ")"] => start_ms(today.first_of_month()),
            ["date_trunc", "(", "'year", ",", "now", "(", ")", ")"] => start_ms(today.first_of_year()),
            [value] | [value, "::", "timestamp"] => {
                let text = self.text(value)?;
                let at = text.parse::<Timestamp>().ok().map(Timestamp::as_millisecond);
                at.or_else(|| start_ms(text.parse().ok().filter(|_| text.len() == "2026-01-01".len())?))
            }
            [ref from @ .., "-", "interval", length] if !from.contains(&"interval") => {
                let (from, length) = (self.time(from)?, self.text(length)?.to_lowercase());
                let (count, unit) = length.split_once(' ')?;
                let count = i64::from(count.parse::<u16>().ok()?);
                match unit.trim_end_matches('s') {
                    "hour" => Some(from - count * HOUR_MS),
                    "day" => Some(from - count * DAY_MS),
                    "week" => Some(from - count * 7 * DAY_MS),
                    "month" => add_months(from, -count),
                    _ => None,
                }
            }
            _ => None,
        }
    }
}

fn date(ms: i64) -> Option<Date> {
    Some(Timestamp::from_millisecond(ms).ok()?.to_zoned_datetime(TimeZone::UTC).date())
}

fn start_ms(date: Date) -> Option<i64> {
    Some(date.to_zoned_datetime(TimeZone::UTC).ok()?.timestamp().as_millisecond())
}

fn add_months(ms: i64, months: i64) -> Option<i64> {
    let moved = date(ms)?.checked_add(Span::new().try_months(months).ok()?).ok()?;
    Some(start_ms(moved)? + ms.rem_euclid(DAY_MS))
}
