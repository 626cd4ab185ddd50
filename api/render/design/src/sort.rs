//! Orders the cells of a column by what they mean: the value of a `data` or `time` element, or else their text.

use std::cmp::Ordering;
use std::fmt::Display;

use maud::{Markup, Render, html};

/// The units of [`crate::format`].
const UNITS: [(&str, f64); 8] = [
    ("s", 1e3),
    ("min", 6e4),
    ("h", 3.6e6),
    ("days", 8.64e7),
    ("KiB", 1_024.0),
    ("MiB", 1_048_576.0),
    ("GiB", 1_073_741_824.0),
    ("TiB", 1_099_511_627_776.0),
];

/// A cell that is sorted by `value`. An empty value comes last.
pub fn sort_value(value: impl Display, content: impl Render) -> Markup {
    html! { data value=(value.to_string()) { (content) } }
}

/// Numbers are parsed from digits, so none is NaN and the order is total.
#[derive(PartialEq, PartialOrd)]
enum SortKey {
    Number(f64),
    Text(String),
}

/// Returns the positions of `cells` in sorted order. Those without a value come last in both directions.
pub(crate) fn order(cells: &[&str], is_numeric: bool, is_descending: bool) -> Vec<usize> {
    let has_times = cells.iter().any(|cell| first_line(cell).contains("<time "));
    let key = |cell: &str| {
        let line = first_line(cell);
        let attribute = |start: &str| Some(line.split_once(start)?.1.split_once('"')?.0);
        let given = attribute("<data value=\"").or_else(|| attribute("<time datetime=\""));
        let text = given.map_or_else(|| plain_text(line), str::to_owned);
        let is_text = !text.is_empty() && (given.is_some() || !(is_numeric || has_times));
        number(&text, is_numeric)
            .map(SortKey::Number)
            .or_else(|| is_text.then(|| SortKey::Text(natural(&text))))
    };
    let mut keys: Vec<_> = cells.iter().copied().map(key).enumerate().collect();
    keys.sort_by(|(_, a), (_, b)| {
        let order = a.partial_cmp(b).unwrap_or(Ordering::Equal);
        a.is_none().cmp(&b.is_none()).then(if is_descending { order.reverse() } else { order })
    });
    keys.into_iter().map(|(position, _)| position).collect()
}

fn first_line(cell: &str) -> &str {
    cell.split_once(" class=\"subtext").map_or(cell, |(line, _)| line)
}

/// Returns markup without its tags. `maud` escapes every other angle bracket.
pub(crate) fn plain_text(markup: &str) -> String {
    let parts = markup.split(['<', '>']).step_by(2).map(str::trim).filter(|part| !part.is_empty());
    parts.collect::<Vec<_>>().join(" ")
}

/// Reads `1,200`, `-$0.50`, `<0.1%` or `1.5 GiB`. In a numeric column, any words may surround it.
fn number(text: &str, is_numeric: bool) -> Option<f64> {
    let (prefix, rest) = text.split_at(text.find(|c: char| c.is_ascii_digit())?);
    let (digits, suffix) =
        rest.split_at(rest.find(|c| !matches!(c, '0'..='9' | ',' | '.')).unwrap_or(rest.len()));
    let unit = suffix.split_whitespace().next().unwrap_or_default();
    let factor = UNITS.iter().find(|(name, _)| *name == unit).map(|(_, factor)| *factor);
    let is_figure = matches!(prefix.trim_start_matches("&lt;"), "" | "-" | "$" | "-$")
        && (factor.is_some() || matches!(unit, "" | "%" | "ms" | "B" | "USD"));
    let value = digits.replace(',', "").parse::<f64>().ok().filter(|_| is_numeric || is_figure)?
        * factor.unwrap_or(1.0);
    let value = if prefix.contains("&lt;") { value.next_down() } else { value };
    Some(if prefix.contains(['-', '−', '↓']) { -value } else { value })
}

/// Ignores case and accents, and puts `node-9` before `node-10`.
fn natural(text: &str) -> String {
    let mut key = String::new();
    for part in only1mcp_text::sort_key(text).split_inclusive(|c: char| !c.is_ascii_digit()) {
        let digits = part.bytes().take_while(u8::is_ascii_digit).count();
        if digits > 0 {
            key.push_str(&format!("{digits:03}"));
        }
        key.push_str(part);
    }
    key
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format;

    #[test]
    fn figures_sort_by_value_and_unknown_ones_come_last() {
        let amounts = ["$1,000.00", "Unpriced", "<a>$9.50</a>", "-$2.00", "$0.01", "&lt;$0.01"];
        assert_eq!(order(&amounts, true, false), [3, 5, 4, 2, 0, 1]);
        assert_eq!(order(&amounts, true, true), [0, 2, 4, 5, 3, 1]);
        assert_eq!(order(&["2 min", "900 ms", "1.5 s"], false, false), [1, 2, 0]);
        assert_eq!(order(&["1.0 GiB", "20.0 MiB"], true, false), [1, 0]);
        assert_eq!(order(&[&sort_value("0.5", "a").0, &sort_value("0.25", "b").0], false, false), [1, 0]);
    }

    #[test]
    fn times_sort_by_instant_and_names_naturally() {
        let [old, new] = [0, 7_000_000].map(|ms| format::relative(ms, 7_200_000).0);
        assert_eq!(order(&["Never", &old, &new], false, true), [2, 1, 0]);
        assert_eq!(order(&["Zoe", "Östen", "Émile"], false, false), [2, 1, 0]);
        let dated = format!("a<span class=\"subtext\">{new}</span>");
        assert_eq!(order(&["Node-10", "node-9", &dated], false, false), [2, 1, 0]);
    }
}
