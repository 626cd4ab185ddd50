//! Recognizes JSON, and the ways in which it can spell an integer.

use std::borrow::Cow;

/// Whether the text begins as JSON does, and not as YAML's flow style with unquoted keys.
pub fn looks_like_json(text: &str) -> bool {
    let rest = text.trim_start_matches(|c: char| c == '[' || c.is_ascii_whitespace());
    match rest.strip_prefix('{') {
        Some(members) => members.trim_start().starts_with(['"', '}']),
        None => text.trim_start().starts_with('[') && !rest.starts_with(char::is_alphabetic),
    }
}

/// Parses a non-negative integer exactly, also when it is written as `5000.0` or `5e3`.
pub fn whole_number(text: &str) -> Option<u64> {
    if let Ok(plain) = text.parse() {
        return Some(plain);
    }
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (integer, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = format!("{integer}{fraction}");
    if integer.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let significant = digits.trim_end_matches('0');
    let zeros = i64::try_from(digits.len() - significant.len()).ok()?;
    let scale = i64::from(exponent.parse::<i32>().ok()?) + zeros - i64::try_from(fraction.len()).ok()?;
    if significant.is_empty() {
        return Some(0);
    }
    significant.parse::<u64>().ok()?.checked_mul(10_u64.checked_pow(u32::try_from(scale).ok()?)?)
}

/// Rewrites numbers such as `5000.0` in JSON text as integers. Padding keeps the columns of what follows.
pub fn with_whole_numbers(json: &str) -> Cow<'_, str> {
    let (mut out, mut copied, mut at) = (String::new(), 0, 0);
    while let Some(rest) = json.get(at..).filter(|rest| !rest.is_empty()) {
        let token = next_json_token(rest);
        let is_float = token.starts_with(|c: char| c.is_ascii_digit()) && token.contains(['.', 'e', 'E']);
        if let Some(whole) = is_float.then(|| whole_number(token)).flatten() {
            out += json.get(copied..at).unwrap_or_default();
            out += &format!("{whole:<width$}", width = token.len().min(64));
            copied = at + token.len();
        }
        at += token.len();
    }
    if copied == 0 { Cow::Borrowed(json) } else { Cow::Owned(out + json.get(copied..).unwrap_or_default()) }
}

/// Returns the string, number, keyword or single character at the start of JSON text.
pub fn next_json_token(text: &str) -> &str {
    let is_word = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '+' | '-');
    let length = match text.chars().next() {
        Some('"') => {
            let mut is_escaped = false;
            let closes = |byte: u8| {
                let was_escaped = is_escaped;
                is_escaped = !was_escaped && byte == b'\\';
                !was_escaped && byte == b'"'
            };
            text.bytes().skip(1).position(closes).map_or(text.len(), |inner| inner + 2)
        }
        Some(first) if is_word(first) => text.find(|c| !is_word(c)).unwrap_or(text.len()),
        first => first.map_or(0, char::len_utf8),
    };
    text.get(..length).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_numbers_are_exact() {
        let whole = [("5000.0", 5_000), ("5E3", 5_000), ("0.0", 0), ("1.5e+1", 15), ("100e-2", 1)];
        for (text, number) in whole.into_iter().chain([("18446744073709551615.000", u64::MAX)]) {
            assert_eq!(whole_number(text), Some(number), "{text}");
        }
        for text in ["5000.5", "-1.0", "1e20", "1e-1", "", ".", "e3", "1e", "0x10", "9007199254740993.1"] {
            assert_eq!(whole_number(text), None, "{text}");
        }
    }

    #[test]
    fn only_numbers_are_rewritten() {
        let json = r#"{"a\"1.0": "2.0\\", "b": [3.0, -4.0, 0.5]}"#;
        assert_eq!(with_whole_numbers(json), r#"{"a\"1.0": "2.0\\", "b": [3  , -4.0, 0.5]}"#);
    }
}
