//! Lowercase hexadecimal digits of ids and digests, of which every audit event has several.
//!
//! The digits are random, so a branch between numbers and letters would often be mispredicted. These functions have none.

/// Writes the digits of each byte to its pair.
pub fn encode(bytes: &[u8], pairs: &mut [[u8; 2]]) {
    let digit =
        |half: u8| half.wrapping_add(b'0').wrapping_add(u8::from(half > 9).wrapping_mul(b'a' - b'9' - 1));
    for (pair, byte) in pairs.iter_mut().zip(bytes) {
        *pair = [digit(byte >> 4), digit(byte & 0x0f)];
    }
}

/// Writes the value of each pair to its byte. The value is meaningless unless [`trailing_pairs`] counts the pair.
pub fn decode(pairs: &[[u8; 2]], bytes: &mut [u8]) {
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
    fn exactly_the_pairs_that_the_formatter_writes_are_encoded_and_decoded() {
        let mut formatted = Vec::new();
        for byte in 0..=u8::MAX {
            let (mut pair, mut decoded) = ([[0; 2]], [0]);
            encode(&[byte], &mut pair);
            decode(&pair, &mut decoded);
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
