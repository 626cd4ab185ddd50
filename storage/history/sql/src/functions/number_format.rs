//! The patterns of `to_char` for numbers, in the C locale.

use datafusion::error::Result;

use crate::errors::{fit, unsupported};
use crate::values::{Row, Value, number};

const KEYWORDS: &[&str] = &[
    "9", "0", ".", ",", "D", "G", "L", "FM", "MI", "PL", "PR", "SG", "SP", "S", "TH", "RN", "EEEE", "V", "B",
    "C",
];

/// A keyword and how it is written, or an empty keyword and literal text.
type Token<'a> = (&'static str, &'a str);

fn tokens(pattern: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    for (mut rest, is_quoted) in pattern.split('"').zip([false, true].into_iter().cycle()) {
        while let Some(next) = rest.chars().next() {
            let keyword = KEYWORDS.iter().find(|word| {
                !is_quoted && (rest.starts_with(**word) || rest.starts_with(&word.to_lowercase()))
            });
            let written;
            (written, rest) = rest.split_at(keyword.map_or(next.len_utf8(), |word| word.len()));
            tokens.push(match keyword.copied().unwrap_or_default() {
                "D" => (".", written),
                "G" => (",", written),
                keyword => (keyword, written),
            });
        }
    }
    tokens
}

pub(super) fn to_char(row: &Row<'_>) -> Result<Value> {
    let pattern = row.text(1)?;
    let tokens = tokens(pattern);
    let count = |keywords: &[&str]| tokens.iter().filter(|token| keywords.contains(&token.0)).count();
    let is_place = |token: &Token<'_>| matches!(token.0, "9" | "0" | ".");
    let places: String = tokens.iter().filter(|token| is_place(token)).map(|token| token.0).collect();
    let (first, last) = (tokens.iter().position(is_place), tokens.iter().rposition(is_place));
    let anchor = tokens.iter().position(|token| token.0 == "S");
    if count(&["PL", "SP", "RN", "EEEE", "V", "B", "C"]) > 0
        || count(&["S", "MI", "SG", "PR"]) > 1
        || count(&["."]) > 1
        || anchor > first && anchor < last
        || places.ends_with('.')
        || pattern.contains('\\')
    {
        return unsupported(
            format!("the number pattern '{pattern}'"),
            "use 9, 0, a point between digits, commas, FM, TH, one of S, MI, SG and PR, and text in double quotes",
        );
    }
    let is_compact = count(&["FM"]) > 0;
    let blank = if is_compact { "" } else { " " };
    let (digits, is_negative) = digits(row.value(0), &places, is_compact)?;
    let sign = |negative, positive| if is_negative { negative } else { positive };
    let (before, after) = match anchor {
        Some(_) if anchor < first && !places.starts_with('.') => (sign("-", "+"), ""),
        Some(_) => ("", sign("-", "+")),
        None if count(&["PR"]) > 0 => (sign("<", blank), sign(">", blank)),
        None if count(&["MI", "SG"]) > 0 => ("", ""),
        None => (sign("-", blank), ""),
    };
    let (mut out, mut rest, mut has_started) = (String::new(), digits.chars(), false);
    for (keyword, written) in &tokens {
        match *keyword {
            "9" | "0" | "." => match rest.next() {
                Some(' ') => out += blank,
                Some(digit) => {
                    out += if std::mem::replace(&mut has_started, true) { "" } else { before };
                    out.push(digit);
                    out += if rest.as_str().is_empty() { after } else { "" };
                }
                None => {}
            },
            "," => out += if has_started { "," } else { blank },
            "L" => out += " ",
            "MI" => out += sign("-", blank),
            "SG" => out += sign("-", "+"),
            "TH" if !is_negative && !digits.contains(['.', '#']) => out += &ordinal(&digits, written),
            "" => out += written,
            _ => {}
        }
    }
    Ok(out.into())
}

/// Returns the character for each place, except for the last ones if they are left out, and whether there is a minus.
fn digits(value: &Value, places: &str, is_compact: bool) -> Result<(String, bool)> {
    let (whole_places, decimal_places) = places.split_once('.').unwrap_or((places, ""));
    let text = match value {
        Value::Double(value) => {
            let room = (f64::DIGITS as usize).saturating_sub(format!("{:.0}", value.abs()).len());
            if !value.is_finite() || decimal_places.len() > room {
                return unsupported("to_char with more than 15 digits of a float", "cast it to numeric");
            }
            format!("{value:.*}", decimal_places.len())
        }
        other => number::round(other.numeric()?, fit(decimal_places.len())?).to_plain_string(),
    };
    let unsigned = text.trim_start_matches('-');
    let (whole, decimals) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    if whole.len() > whole_places.len() {
        return Ok((places.replace(['9', '0'], "#"), text.starts_with('-')));
    }
    let kept = match is_compact {
        true => decimals.trim_end_matches('0').len().max(decimal_places.trim_end_matches('9').len()),
        false => decimals.len(),
    };
    let whole = if whole == "0" && kept > 0 { "" } else { whole };
    let whole = format!("{whole:0>0$}", whole_places.trim_start_matches('9').len());
    let point = if decimals.is_empty() { "" } else { "." };
    Ok((format!("{whole:>0$}{point}{decimals:.kept$}", whole_places.len()), text.starts_with('-')))
}

/// Returns the English ordinal suffix of a number if `pattern` is `th` or `TH`.
pub(super) fn ordinal(digits: &str, pattern: &str) -> String {
    let suffix = match digits.as_bytes() {
        [.., b'1', _] => "th",
        [.., b'1'] => "st",
        [.., b'2'] => "nd",
        [.., b'3'] => "rd",
        _ => "th",
    };
    match pattern {
        "th" => suffix.to_owned(),
        "TH" => suffix.to_uppercase(),
        _ => String::new(),
    }
}
