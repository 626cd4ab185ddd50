//! The spellings of JSON.

use jsonc_parser::ParseOptions;

/// JSON as editors take it: with comments and trailing commas, and nothing else of JSON5.
pub const JSON_WITH_COMMENTS: ParseOptions = ParseOptions {
    allow_comments: true,
    allow_trailing_commas: true,
    allow_loose_object_property_names: false,
    allow_missing_commas: false,
    allow_single_quoted_strings: false,
    allow_hexadecimal_numbers: false,
    allow_unary_plus_numbers: false,
    allow_bare_decimal_point_numbers: false,
    allow_non_finite_numbers: false,
    allow_extended_string_escapes: false,
};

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
}
