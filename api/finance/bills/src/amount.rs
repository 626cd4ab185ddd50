//! Reads amounts as spreadsheets show them: with a currency, groups of digits, a decimal comma, parentheses or an exponent.

use only1mcp_domain::money::PICO_PLACES;

/// Codes come first, so that `CAD $` is not taken for US dollars.
const CURRENCIES: [(&str, &str); 24] = [
    ("USD", "USD"),
    ("EUR", "EUR"),
    ("GBP", "GBP"),
    ("JPY", "JPY"),
    ("CHF", "CHF"),
    ("CAD", "CAD"),
    ("AUD", "AUD"),
    ("INR", "INR"),
    ("CNY", "CNY"),
    ("BRL", "BRL"),
    ("SEK", "SEK"),
    ("NOK", "NOK"),
    ("DKK", "DKK"),
    ("PLN", "PLN"),
    ("SGD", "SGD"),
    ("KRW", "KRW"),
    ("US$", "USD"),
    ("CA$", "CAD"),
    ("R$", "BRL"),
    ("$", "USD"),
    ("€", "EUR"),
    ("£", "GBP"),
    ("¥", "JPY"),
    ("₹", "INR"),
];

/// Returns the code of the currency that a heading or an amount names.
pub(crate) fn currency_in(text: &str) -> Option<&'static str> {
    let text = text.to_uppercase();
    CURRENCIES.iter().find(|(sign, _)| text.contains(sign)).map(|(_, code)| *code)
}

/// Returns whether the amount is negative, and its digits, separators and exponent.
fn bare(cell: &str) -> (bool, String) {
    let text = CURRENCIES.iter().fold(cell.to_uppercase(), |text, (sign, _)| text.replace(sign, ""));
    let text = text.replace('−', "-").replace(|c: char| c.is_whitespace() || "'’\"=".contains(c), "");
    let negated = text.strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
    match negated.or(text.strip_prefix('-')).or(text.strip_suffix('-')) {
        // Accounting formats show zero as a dash.
        Some("") => (false, "0".to_owned()),
        Some(magnitude) => (true, magnitude.to_owned()),
        None => (false, text.strip_prefix('+').unwrap_or(&text).to_owned()),
    }
}

/// Returns the amount if `decimal` is its decimal separator. Digits past the twelfth decimal place are rounded.
/// Units: 10^-12 of the currency.
pub(crate) fn parse(cell: &str, decimal: char) -> Option<i128> {
    let (is_negative, text) = bare(cell);
    let (mantissa, exponent) = match text.split_once('E') {
        Some((mantissa, exponent)) => (mantissa, exponent.parse::<i8>().ok()?),
        None => (text.as_str(), 0),
    };
    let (whole, fraction) = mantissa.split_once(decimal).unwrap_or((mantissa, ""));
    let groups: Vec<&str> = whole.split(if decimal == '.' { ',' } else { '.' }).collect();
    if let [first, middle @ .., last] = groups.as_slice() {
        // India groups by two above the thousands.
        let is_grouped = (1..=3).contains(&first.len())
            && !first.starts_with('0')
            && middle.iter().all(|group| (2..=3).contains(&group.len()))
            && last.len() == 3;
        is_grouped.then_some(())?;
    }
    let digits = groups.concat() + fraction;
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let digits: i128 = digits.parse().ok()?;
    let shift = i32::from(PICO_PLACES) + i32::from(exponent) - i32::try_from(fraction.len()).ok()?;
    let magnitude = match 10_i128.checked_pow(shift.unsigned_abs()) {
        Some(power) if shift >= 0 => digits.checked_mul(power)?,
        Some(power) => digits.checked_add(power / 2)? / power,
        None if shift < 0 => 0,
        None => return None,
    };
    Some(if is_negative { -magnitude } else { magnitude })
}
