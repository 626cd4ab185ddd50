//! Lowercase hexadecimal text.
//!
//! Every audit event has several ids and digests. Their digits are random, so a branch between numbers and letters would
//! often be mispredicted. These functions have none.

pub fn encode(bytes: &[u8]) -> String {
    let mut pairs = vec![[0; 2]; bytes.len()];
    encode_into(bytes, &mut pairs);
    String::from_utf8(pairs.into_flattened()).unwrap_or_default()
}

/// Returns the digits of the first `count` bytes, as a short name for a digest.
pub fn prefix(bytes: &[u8], count: usize) -> String {
    encode(bytes.get(..count).unwrap_or(bytes))
}

/// Returns `None` unless `text` is exactly what [`encode`] writes.
pub fn decode(text: &str) -> Option<Vec<u8>> {
    let is_hex = text.bytes().fold(true, |all, byte| all & matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    let (pairs, rest) = text.as_bytes().as_chunks::<2>();
    let mut bytes = vec![0; pairs.len()];
    decode_into(pairs, &mut bytes);
    (is_hex && rest.is_empty()).then_some(bytes)
}

/// Writes the digits of each byte to its pair.
pub fn encode_into(bytes: &[u8], pairs: &mut [[u8; 2]]) {
    let digit =
        |half: u8| half.wrapping_add(b'0').wrapping_add(u8::from(half > 9).wrapping_mul(b'a' - b'9' - 1));
    for (pair, byte) in pairs.iter_mut().zip(bytes) {
        *pair = [digit(byte >> 4), digit(byte & 0x0f)];
    }
}

/// Writes the value of each pair to its byte. The value is meaningless unless [`trailing_pairs`] counts the pair.
pub fn decode_into(pairs: &[[u8; 2]], bytes: &mut [u8]) {
    // Only letters have bit 6 set.
    let value = |digit: u8| (digit & 0x0f).wrapping_add((digit >> 6).wrapping_mul(9));
    for (byte, [high, low]) in bytes.iter_mut().zip(pairs) {
        *byte = (value(*high) << 4) | value(*low);
    }
}

/// Returns how many pairs at the end consist of lowercase hexadecimal digits.
pub fn trailing_pairs(pairs: &[[u8; 2]]) -> usize {
    let is_digit = |digit: u8| IS_DIGIT.get(usize::from(digit)).copied().unwrap_or_default();
    pairs.iter().rev().take_while(|[high, low]| is_digit(*high) & is_digit(*low)).count()
}

static IS_DIGIT: [bool; 256] = {
    let mut table = [false; 256];
    let (mut rest, mut byte) = (table.as_mut_slice(), 0_u8);
    while let [entry, after @ ..] = rest {
        *entry = matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        (rest, byte) = (after, byte.wrapping_add(1));
    }
    table
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hexadecimal_text_has_exactly_one_form() {
        let bytes: Vec<u8> = (0..=255).collect();
        let text = encode(&bytes);
        assert!(text.starts_with("000102") && text.ends_with("fdfeff"), "{text}");
        assert_eq!(decode(&text), Some(bytes));
        assert_eq!(decode(""), Some(Vec::new()));
        assert_eq!([prefix(&[1, 2, 3], 2), prefix(&[1], 2)], ["0102", "01"]);
        for wrong in ["0", "000", "AA", "0g", "g0", " 0", "é"] {
            assert_eq!(decode(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn exactly_the_pairs_that_the_formatter_writes_are_encoded_and_decoded() {
        let mut formatted = Vec::new();
        for byte in 0..=u8::MAX {
            let (mut pair, mut decoded) = ([[0; 2]], [0]);
            encode_into(&[byte], &mut pair);
            decode_into(&pair, &mut decoded);
            assert_eq!((pair.as_flattened(), decoded), (format!("{byte:02x}").as_bytes(), [byte]));
            formatted.extend(pair);
        }
        let all = (0..=u16::MAX).map(u16::to_be_bytes);
        assert_eq!(all.filter(|pair| trailing_pairs(&[*pair]) == 1).collect::<Vec<_>>(), formatted);
    }

    #[test]
    fn counting_stops_at_the_last_other_pair() {
        assert_eq!(trailing_pairs(b"00-1a0ff".as_chunks().0), 2);
        assert_eq!(trailing_pairs(&[]), 0);
    }
}
