//! Splits one row of a table into its cells.

use super::cells::Style;
use crate::bytes::{Offsets, Span, has_digit, is_blank};

const COLUMNS_MAX: usize = 16_384;
pub(super) const BARS: [char; 5] = ['|', '│', '┃', '║', '┆'];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Delimiter {
    /// As in CSV, where cells may be quoted.
    Byte(u8),
    Bar,
    /// Two or more spaces.
    Gap,
}

impl Delimiter {
    /// Fills `row` with the cells of the row that starts with `line`, without their quotes. Returns its end.
    pub(super) fn split(self, text: &str, line: &Span, row: &mut Vec<Span>) -> usize {
        row.clear();
        let whole = text.trimmed(line.clone());
        let mut start = whole.start;
        match self {
            Self::Byte(delimiter) => return record(text, line.start, delimiter, row),
            Self::Bar => {
                for (at, bar) in text.part(&whole).match_indices(BARS).take(COLUMNS_MAX) {
                    if text.before(whole.start + at) != b'\\' {
                        row.push(without_emphasis(text, start..whole.start + at));
                        start = whole.start + at + bar.len();
                    }
                }
                row.push(without_emphasis(text, start..whole.end));
            }
            Self::Gap => {
                while start < whole.end && row.len() < COLUMNS_MAX {
                    let gap =
                        text.part(&(start..whole.end)).as_bytes().windows(2).position(|two| two == b"  ");
                    let end = gap.map_or(whole.end, |length| start + length);
                    row.push(without_emphasis(text, start..end));
                    start = text.skip(end, is_blank);
                }
            }
        }
        line.end
    }
}

/// Source: RFC 4180.
fn record(text: &str, mut start: usize, delimiter: u8, row: &mut Vec<Span>) -> usize {
    loop {
        start = text.skip(start, |byte| byte == b' ');
        let close = (text.at(start) == b'"').then(|| closing_quote(text, start)).flatten();
        let close = close.filter(|close| [delimiter, b'\r', b'\n', 0].contains(&text.at(close + 1)));
        let end = text.skip(close.unwrap_or(start), |byte| byte != delimiter && byte != b'\n');
        if row.len() < COLUMNS_MAX {
            row.push(close.map_or_else(|| text.trimmed(start..end), |close| start + 1..close));
        }
        if text.at(end) != delimiter {
            return end;
        }
        start = end + 1;
    }
}

/// Returns the quote that closes the one at `open`, where quotes inside are doubled.
pub(super) fn closing_quote(text: &str, open: usize) -> Option<usize> {
    let (quote, mut next) = (text.at(open), open + 1);
    loop {
        next += memchr::memchr(quote, text.tail(next))?;
        if text.at(next + 1) != quote {
            return Some(next);
        }
        next += 2;
    }
}

pub(super) fn style(text: &str, cell: &Span) -> Style {
    match text.before(cell.start) {
        quote @ (b'"' | b'\'') => Style::Doubled(quote),
        _ => Style::Bare,
    }
}

/// Removes white space, and the quotes or Markdown around a cell.
pub(super) fn without_emphasis(text: &str, cell: Span) -> Span {
    let mut cell = text.trimmed(cell);
    while cell.len() > 2
        && b"`*\"".contains(&text.at(cell.start))
        && text.at(cell.start) == text.before(cell.end)
    {
        cell = cell.start + 1..cell.end - 1;
    }
    cell
}

/// Whether a line only separates rows.
pub(super) fn is_rule(line: &str) -> bool {
    let is_stroke = |one: char| matches!(one, '-' | '=' | '─' | '━' | '═');
    line.chars()
        .all(|one| is_stroke(one) || matches!(one, '+' | '|' | ':' | ' ' | '\r' | '\u{2500}'..='\u{257f}'))
        && line.contains(is_stroke)
}

/// Whether a line on its own looks like an identifier or a key, and not like prose or source code.
pub(super) fn is_lone_value(line: &str) -> bool {
    let has_words = line.contains(' ') && line.contains(char::is_alphabetic);
    !has_words
        && has_digit(line)
        && !line.trim_end_matches('=').contains(['(', '[', '<', '=', ':', ',', ';', '|', '\t', '\\'])
}
