//! The defaults of variables, as in `${NAME:-default}` of shells and Compose, and `${name:default}` of Spring.

use std::ops::Range;

/// Keeps the work for each variable constant.
const EXPANSION_BYTES_MAX: usize = 512;

/// Returns the name and the innermost default of the variable whose `${` is at `start`.
pub(super) fn at(text: &[u8], start: usize) -> Option<(Range<usize>, Range<usize>)> {
    let inside = text.get(start..text.len().min(start + EXPANSION_BYTES_MAX))?.strip_prefix(b"${")?;
    let inside = inside.get(..memchr::memchr(b'}', inside)?)?;
    let (name_length, mut value) = split(inside)?;
    while let Some(nested) = value.strip_prefix(b"${") {
        value = split(nested)?.1;
    }
    let quote = usize::from(matches!(value, [b'"', .., b'"'] | [b'\'', .., b'\'']));
    let end = start + 2 + inside.len();
    Some((start + 2..start + 2 + name_length, end - value.len() + quote..end - quote))
}

/// Returns the length of the name, and the default.
fn split(inside: &[u8]) -> Option<(usize, &[u8])> {
    let punctuation: &[u8] = if inside.first()?.is_ascii_lowercase() { b"_.-" } else { b"_" };
    let length =
        inside.iter().position(|byte| !byte.is_ascii_alphanumeric() && !punctuation.contains(byte))?;
    match inside.split_at_checked(length)? {
        (_, [b':', b'-' | b'=', value @ ..] | [b'-' | b'=', value @ ..]) => Some((length, value)),
        // A message or an alternative.
        (_, [b':', b'?' | b'+' | b' ', ..]) => None,
        // Neither a substring, nor a lookup such as `${env:NAME}`.
        (name, [b':', value @ ..]) => {
            let is_variable = name.iter().any(|byte| byte.is_ascii_uppercase() || *byte == b'.');
            (is_variable && !value.contains(&b':')).then_some((length, value))
        }
        _ => None,
    }
}
