//! Decodes rows without prost, whose general decoder is too slow for a report over millions of them. It accepts only what
//! prost writes: fields in the order of their tags, and lists packed.

use super::Row;

const VARINT_BYTES_MAX: usize = 10;
/// Wire types. Source: Protocol Buffers, "Encoding".
const VARINT: u8 = 0;
const LENGTH_DELIMITED: u8 = 2;

impl Row {
    /// Replaces this row by the first of `rows`, and reuses its memory. Returns `None` if that is malformed.
    pub(crate) fn read_next(&mut self, rows: &mut &[u8]) -> Option<()> {
        let Self {
            class,
            key,
            records,
            cost_low,
            cost_high,
            corrected_low,
            corrected_high,
            units,
            codes,
            shares,
        } = self;
        let rest = &mut delimited(rows)?;
        *class = number(rest, 1)?;
        key.clear();
        if skip_tag(rest, 2, LENGTH_DELIMITED) {
            key.push_str(str::from_utf8(delimited(rest)?).ok()?);
        }
        *records = number(rest, 3)?;
        (*cost_low, *cost_high) = (number(rest, 4)?, zigzag(number(rest, 5)?));
        (*corrected_low, *corrected_high) = (number(rest, 6)?, zigzag(number(rest, 7)?));
        list(rest, 8, units)?;
        list(rest, 9, codes)?;
        list(rest, 10, shares)?;
        rest.is_empty().then_some(())
    }
}

/// Returns false, and consumes nothing, if the next field is another one.
#[inline]
fn skip_tag(bytes: &mut &[u8], tag: u8, wire_type: u8) -> bool {
    bytes.first() == Some(&(tag << 3 | wire_type)) && bytes.split_off_first().is_some()
}

#[inline]
fn number(bytes: &mut &[u8], tag: u8) -> Option<u64> {
    if skip_tag(bytes, tag, VARINT) { varint(bytes) } else { Some(0) }
}

#[inline]
fn list(bytes: &mut &[u8], tag: u8, numbers: &mut Vec<u64>) -> Option<()> {
    numbers.clear();
    if skip_tag(bytes, tag, LENGTH_DELIMITED) {
        let mut packed = delimited(bytes)?;
        while !packed.is_empty() {
            numbers.push(varint(&mut packed)?);
        }
    }
    Some(())
}

#[inline]
fn delimited<'b>(bytes: &mut &'b [u8]) -> Option<&'b [u8]> {
    let length = usize::try_from(varint(bytes)?).ok()?;
    bytes.split_off(..length)
}

#[inline]
fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut value = 0;
    for position in 0..VARINT_BYTES_MAX {
        let byte = *bytes.split_off_first()?;
        value |= u64::from(byte & 0x7f) << (7 * position);
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

fn zigzag(encoded: u64) -> i64 {
    (encoded >> 1).cast_signed() ^ -(encoded & 1).cast_signed()
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use prost::Message as _;

    use super::*;

    /// Numbers of every encoded length, and often 0, which prost omits.
    fn numbers() -> impl Strategy<Value = u64> {
        (any::<u64>(), 0..96_u32).prop_map(|(bits, shift)| bits.checked_shr(shift).unwrap_or(0))
    }

    prop_compose! {
        fn rows()(
            [class, records, cost_low, corrected_low] in prop::array::uniform4(numbers()),
            [cost_high, corrected_high] in prop::array::uniform2(prop_oneof![-1..=1_i64, any::<i64>()]),
            [units, codes, shares] in prop::array::uniform3(vec(numbers(), 0..30)),
            key in ".{0,3}",
        ) -> Row {
            Row { class, key, records, cost_low, cost_high, corrected_low, corrected_high, units, codes, shares }
        }
    }

    proptest! {
        #[test]
        fn rows_read_back_as_prost_wrote_them(written in vec(rows(), 1..6)) {
            let bytes: Vec<u8> = written.iter().flat_map(Row::encode_length_delimited_to_vec).collect();
            let (mut rest, mut row) = (bytes.as_slice(), Row::default());
            for expected in &written {
                prop_assert_eq!(row.read_next(&mut rest), Some(()));
                prop_assert_eq!(&row, expected);
            }
            prop_assert!(rest.is_empty());
        }

        #[test]
        fn truncated_row_is_malformed(written in rows()) {
            let bytes = written.encode_length_delimited_to_vec();
            for length in 0..bytes.len() {
                prop_assert_eq!(Row::default().read_next(&mut &bytes[..length]), None);
            }
        }
    }

    #[test]
    fn unknown_fields_and_overlong_numbers_are_malformed() {
        let overlong = [[12, 1 << 3].as_slice(), &[0x80; 10], &[0]].concat();
        for mut bytes in [[2, 11 << 3, 1].as_slice(), &overlong] {
            assert_eq!(Row::default().read_next(&mut bytes), None);
        }
    }
}
