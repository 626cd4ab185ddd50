//! Checks that tell real values from placeholders and ordinary numbers.

use memchr::memmem;
use only1mcp_content::Base64;
use only1mcp_domain::redact::looks_generated;

use super::samples::{is_sample, mentions_credential};

/// Documentation marks its sample keys with these.
const PLACEHOLDERS: [&str; 8] =
    ["EXAMPLE", "example", "XXXXXX", "xxxxxx", "YOUR-", "YOUR_", "your-", "your_"];
/// Documentation uses these in place of a URL's password, in any case.
const PASSWORD_PLACEHOLDERS: [&str; 7] = ["pass", "pwd", "secret", "token", "your", "xxx", "***"];
const TOKEN_BYTES_MIN: usize = 8;
const RANDOM_BYTES_MIN: usize = 16;
const URL_PASSWORD_BYTES_MIN: usize = 4;
const PORT_DIGITS_MAX: usize = 5;
pub(super) const AWS_SECRET_BYTES: usize = 40;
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

pub(super) fn is_base64(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/')
}

pub(super) fn has_key_material(block: &[u8]) -> bool {
    block.split(|byte| !is_base64(byte)).any(|run| run.len() >= KEY_LINE_BYTES_MIN)
}

/// Whether the value has both digits and letters.
pub(super) fn is_mixed(value: &[u8]) -> bool {
    value.iter().any(u8::is_ascii_digit) && value.iter().any(u8::is_ascii_alphabetic)
}

/// Whether capitals and small letters are both too frequent for words, paths or names in camel case.
pub(super) fn has_random_case(value: &[u8]) -> bool {
    let is_frequent =
        |class: fn(&u8) -> bool| value.iter().filter(|byte| class(byte)).count() * 4 > value.len();
    let humps = value.windows(2).filter(|pair| matches!(pair, [b'a'..=b'z', b'A'..=b'Z'])).count();
    humps > 1 && is_frequent(u8::is_ascii_uppercase) && is_frequent(u8::is_ascii_lowercase)
}

pub(super) fn is_random(value: &[u8]) -> bool {
    value.len() >= RANDOM_BYTES_MIN
        && value.iter().all(u8::is_ascii_graphic)
        && (looks_generated(value) || has_random_case(value))
}

/// A commit's hash has as many characters, but in one case.
pub(super) fn is_aws_secret(value: &[u8]) -> bool {
    let has_both_cases = value.iter().any(u8::is_ascii_uppercase) && value.iter().any(u8::is_ascii_lowercase);
    value.len() == AWS_SECRET_BYTES && has_both_cases && is_random(value) && is_key(value)
}

pub(super) fn is_literal_password(value: &[u8]) -> bool {
    str::from_utf8(value)
        .is_ok_and(|value| !is_sample(value) && !mentions_credential(&value.replace("%20", " ")))
}

pub(super) fn is_token(value: &[u8]) -> bool {
    let is_no_word = is_mixed(value) || has_random_case(value) || is_random(value) || value.ends_with(b"=");
    value.len() >= TOKEN_BYTES_MIN && is_no_word && is_literal_password(value)
}

/// Whether the value is `user:password` in base64.
pub(super) fn is_encoded_login(value: &[u8]) -> bool {
    str::from_utf8(value).ok().and_then(Base64::of).is_some_and(|login| {
        login.text.split_once(':').is_some_and(|(user, password)| {
            !user.contains([' ', '"']) && is_literal_password(password.trim_end().as_bytes())
        })
    })
}

pub(super) fn is_random_token(value: &[u8]) -> bool {
    is_random(value) && is_literal_password(value)
}

/// Also rejects a port that an address follows, as in `http://host:8080,ann@example.com`.
pub(super) fn is_url_password(value: &[u8]) -> bool {
    let digits = value.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let is_port = (2..=PORT_DIGITS_MAX).contains(&digits)
        && value.get(digits).is_some_and(|next| b"/?#,;|)]'".contains(next));
    let is_path =
        value.contains(&b'/') && !value.ends_with(b"=") && !looks_generated(value) && !has_random_case(value);
    // In a URL, a weak password such as `changeme` is often the real one.
    let is_plain = !matches!(value.first(), Some(b'$' | b'%'))
        && value.iter().all(|byte| byte.is_ascii_alphanumeric() || b"_.%+~!$&*=^:-".contains(byte))
        && !contains_any(&value.to_ascii_lowercase(), &PASSWORD_PLACEHOLDERS);
    value.len() >= URL_PASSWORD_BYTES_MIN
        && !is_port
        && !is_path
        && value.iter().any(u8::is_ascii_alphanumeric)
        && (is_plain || is_literal_password(value))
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
