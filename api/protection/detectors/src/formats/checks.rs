//! Checks that tell real values from placeholders and ordinary numbers.

use memchr::memmem;

/// Documentation marks its sample keys with these.
const PLACEHOLDERS: [&str; 8] =
    ["EXAMPLE", "example", "XXXXXX", "xxxxxx", "YOUR-", "YOUR_", "your-", "your_"];
/// Documentation uses these in place of a password, in any case.
const PASSWORD_PLACEHOLDERS: [&str; 7] = ["pass", "pwd", "secret", "token", "your", "xxx", "***"];
const DISTINCT_BYTES_MIN: usize = 8;
/// Shorter than a line of PEM, and longer than an identifier in source code.
const KEY_LINE_BYTES_MIN: usize = 40;
const IDENTIFIER_DIGITS_MIN: usize = 3;
const IDENTIFIER_BYTES_MIN: usize = 5;

fn contains_any(value: &[u8], words: &[&str]) -> bool {
    words.iter().any(|word| memmem::find(value, word.as_bytes()).is_some())
}

pub(super) fn always(_: &[u8]) -> bool {
    true
}

pub(super) fn is_key(value: &[u8]) -> bool {
    let seen = value.iter().fold(0_u128, |seen, byte| seen | (1_u128 << (*byte % 128)));
    seen.count_ones() as usize >= DISTINCT_BYTES_MIN && !contains_any(value, &PLACEHOLDERS)
}

pub(super) fn has_key_material(block: &[u8]) -> bool {
    let mut runs = block.split(|byte| !byte.is_ascii_alphanumeric() && !matches!(byte, b'+' | b'/'));
    runs.any(|run| run.len() >= KEY_LINE_BYTES_MIN)
}

pub(super) fn is_password(value: &[u8]) -> bool {
    let is_variable = matches!(value.first(), Some(b'$' | b'%'));
    !is_variable && !contains_any(&value.to_ascii_lowercase(), &PASSWORD_PLACEHOLDERS)
}

/// Whether a value after a label is an identifier, and not a year, a date or a name such as `COVID-19`.
pub(super) fn is_identifier(value: &[u8]) -> bool {
    let is_date = matches!(value, [b'1' | b'2', b'0' | b'9', _, _, b'-', _, _, b'-', _, _]);
    let digits = value.iter().filter(|byte| byte.is_ascii_digit()).count();
    value.len() >= IDENTIFIER_BYTES_MIN && digits >= IDENTIFIER_DIGITS_MIN && !is_date
}

/// For labels that also precede amounts, as in `insurance: 12000`.
pub(super) fn is_identifier_and_no_amount(value: &[u8]) -> bool {
    let has_two_dashes = value.iter().filter(|byte| **byte == b'-').count() > 1;
    is_identifier(value) && (value.first().is_some_and(u8::is_ascii_alphabetic) || has_two_dashes)
}
