//! Reads amounts as spreadsheets show them: with a currency, groups of digits, a decimal comma, parentheses or an exponent.

use only1mcp_domain::money::PICO_PLACES;

use crate::currency::without_signs;

/// Returns whether the amount is negative, and its digits, separators and exponent.
fn bare(cell: &str) -> (bool, String) {
    let text = without_signs(cell);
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
        Some((mantissa, exponent)) => (mantissa, exponent.parse::<i16>().ok()?),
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
    let shift = i32::from(PICO_PLACES) + i32::from(exponent) - i32::try_from(fraction.len()).ok()?;
    // The amount in tenths of the unit, for rounding. There may be more digits than a number holds.
    let digits = digits.trim_start_matches('0');
    let length = usize::try_from(i32::try_from(digits.len()).ok()? + shift + 1).unwrap_or(0);
    let padded = digits.bytes().chain(std::iter::repeat(b'0'));
    let tenths = padded
        .take(length)
        .try_fold(0_i128, |sum, digit| sum.checked_mul(10)?.checked_add((digit - b'0').into()))?;
    let magnitude = tenths.checked_add(5)? / 10;
    Some(if is_negative { -magnitude } else { magnitude })
}
