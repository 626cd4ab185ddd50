//! Conversions between bytes and text: base64, hexadecimal and decimal.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

pub fn base64(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

/// Decodes base64. `None` if the text is not exactly what [`base64()`] writes.
pub fn unbase64(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text).ok().filter(|bytes| base64(bytes) == text)
}

/// Returns lower-case hexadecimal text.
pub fn hex(bytes: &[u8]) -> String {
    let digit = |half: u8| if half < 10 { b'0' + half } else { b'a' + half - 10 };
    let pairs: Vec<[u8; 2]> = bytes.iter().map(|byte| [digit(byte >> 4), digit(byte & 0x0f)]).collect();
    String::from_utf8(pairs.into_flattened()).unwrap_or_default()
}

/// Decodes hexadecimal text. `None` if it is not exactly what [`hex`] writes.
pub fn unhex(text: &str) -> Option<Vec<u8>> {
    // Neither pass has a branch, so both are vectorized.
    let is_hex = text.bytes().fold(true, |all, byte| all & matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    let value = |digit: u8| (digit & 0x0f).wrapping_add((digit >> 6).wrapping_mul(9));
    let (pairs, rest) = text.as_bytes().as_chunks::<2>();
    (is_hex && rest.is_empty())
        .then(|| pairs.iter().map(|[high, low]| (value(*high) << 4) | value(*low)).collect())
}

/// Parses a decimal number without leading zeros or sign.
pub(crate) fn decimal(text: &str) -> Option<u64> {
    text.parse::<u64>().ok().filter(|number| number.to_string() == text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hexadecimal_text_has_exactly_one_form() {
        let bytes: Vec<u8> = (0..=255).collect();
        let text = hex(&bytes);
        assert!(text.starts_with("000102") && text.ends_with("fdfeff"), "{text}");
        assert_eq!(unhex(&text), Some(bytes));
        assert_eq!(unhex(""), Some(Vec::new()));
        for wrong in ["0", "000", "AA", "0g", "g0", " 0", "é"] {
            assert_eq!(unhex(wrong), None, "{wrong}");
        }
    }
}
