//! Reads an amount as people type it. A text that could mean two amounts is refused.

use rust_decimal::Decimal;

pub(super) const USE_PERIOD: &str = "Use a period before the decimals, as in 1000.50.";
const NOT_A_NUMBER: &str = "Enter a number, such as 1,000 or 12.50.";
const GROUP_SEPARATORS: [char; 7] = [',', ' ', '\u{a0}', '\u{202f}', '\'', '’', '_'];

/// Accepts `$` or `USD`, and groups of three digits. Errors: a sentence that says what to enter.
pub fn typed_amount(text: &str) -> Result<Decimal, &'static str> {
    let text = text.trim().to_uppercase();
    let text = ["US$", "USD", "$"].into_iter().fold(text.as_str(), |text, unit| {
        text.strip_prefix(unit).or(text.strip_suffix(unit)).unwrap_or(text).trim()
    });
    if text.starts_with('-') {
        return Err("Enter zero or more.");
    }
    if text.contains(['€', '£', '¥']) {
        return Err("Enter the number without this currency sign. It is not converted.");
    }
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let is_grouped_well = whole.split_once(GROUP_SEPARATORS).is_none_or(|(first, rest)| {
        (1..=3).contains(&first.len())
            && !first.starts_with('0')
            && rest.split(GROUP_SEPARATORS).all(|group| group.len() == 3)
    });
    if !is_grouped_well || fraction.contains(GROUP_SEPARATORS) {
        return Err(if text.contains(',') { USE_PERIOD } else { NOT_A_NUMBER });
    }
    crate::values::decimal(&text.replace(GROUP_SEPARATORS, "")).map_err(|_| NOT_A_NUMBER)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_read_or_explained() {
        for (text, amount) in
            [("$1,000", "1000"), (" 1 234 567.50 usd", "1234567.50"), (".5", "0.5"), ("3e-6", "0.000003")]
        {
            assert_eq!(typed_amount(text).unwrap().to_string(), amount);
        }
        for text in ["1,5", "0,001", "1.000,50", "1000,000"] {
            assert_eq!(typed_amount(text), Err(USE_PERIOD), "{text}");
        }
        for text in ["", "$", "1k", "-1", "$-1", "€5", "5 EUR", "1.2.3", "1 2", "1e99"] {
            assert!(typed_amount(text).is_err(), "{text}");
        }
    }
}
