//! Lowercase hexadecimal text. Decoding accepts exactly what encoding writes.

use base16ct::lower;
pub use base16ct::lower::{decode as decode_into, encode_str as encode_into, encode_string as encode};

/// Returns the digits of the first `count` bytes, as a short name for a digest.
pub fn prefix(bytes: &[u8], count: usize) -> String {
    encode(bytes.get(..count).unwrap_or(bytes))
}

pub fn decode(text: &str) -> Option<Vec<u8>> {
    lower::decode_vec(text).ok()
}

/// Returns how many pairs at the end consist of lowercase hexadecimal digits.
pub fn trailing_pairs(pairs: &[[u8; 2]]) -> usize {
    // The digits of ids are random, so a branch between numbers and letters would often be mispredicted.
    let is_digit = |digit: u8| (digit.wrapping_sub(b'0') < 10) | (digit.wrapping_sub(b'a') < 6);
    pairs.iter().rev().take_while(|[high, low]| is_digit(*high) & is_digit(*low)).count()
}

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
    fn exactly_the_pairs_that_are_written_are_counted() {
        let written = encode(&Vec::from_iter(0..=u8::MAX));
        let all = (0..=u16::MAX).map(u16::to_be_bytes);
        assert_eq!(
            all.filter(|pair| trailing_pairs(&[*pair]) == 1).flatten().collect::<Vec<_>>(),
            written.as_bytes()
        );
    }

    #[test]
    fn counting_stops_at_the_last_other_pair() {
        assert_eq!(trailing_pairs(b"00-1a0ff".as_chunks().0), 2);
        assert_eq!(trailing_pairs(&[]), 0);
    }
}
