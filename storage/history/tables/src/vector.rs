//! One column of a batch: a sequence of little-endian codes of equal width. Code 0 is NULL, and any other stands for the
//! number `base + code - 1`. In a text column that number is a position in the column's dictionary.

use std::ops::Range;

use bytes::Bytes;

use crate::batch::Malformed;
use crate::dictionary::Dictionary;

/// Stands for NULL among decoded numbers.
pub const NULL: i128 = i128::MIN;

/// The values of one column.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Vector {
    #[prost(message, required, tag = "1")]
    pub dictionary: Dictionary,
    /// A little-endian `i128`.
    #[prost(bytes = "bytes", tag = "2")]
    base: Bytes,
    /// The bytes of a code. 0 means that all rows have the same value, which is `base` or NULL.
    #[prost(uint32, tag = "3")]
    width: u32,
    #[prost(bytes = "bytes", tag = "4")]
    codes: Bytes,
    /// A slice keeps it even if none of its rows is NULL.
    #[prost(bool, tag = "5")]
    pub has_nulls: bool,
}

impl Vector {
    /// Returns a column in which every row has the same number, which may be [`NULL`].
    pub fn constant(number: i128) -> Self {
        Self::encode(&[number], Dictionary::default())
    }

    /// Returns a column in which every row has the same text. Empty text is NULL.
    pub fn constant_text(text: &str) -> Self {
        if text.is_empty() { Self::constant(NULL) } else { Self::encode(&[0], [text].into_iter().collect()) }
    }

    pub fn encode(numbers: &[i128], dictionary: Dictionary) -> Self {
        let (mut min, mut max, mut has_nulls) = (i128::MAX, NULL, false);
        for number in numbers {
            match *number {
                NULL => has_nulls = true,
                number => (min, max) = (min.min(number), max.max(number)),
            }
        }
        let base = if max == NULL { 0 } else { min };
        let code = |number: &i128| if *number == NULL { 0 } else { number.abs_diff(base).wrapping_add(1) };
        Self::pack(base, numbers.iter().map(code), code(&max), has_nulls, dictionary)
    }

    pub fn from_codes(base: i128, codes: &[u64], dictionary: Dictionary) -> Self {
        let max = codes.iter().copied().max().unwrap_or_default();
        Self::pack(base, codes.iter().copied().map(u128::from), max.into(), codes.contains(&0), dictionary)
    }

    fn pack(
        base: i128,
        codes: impl Iterator<Item = u128>,
        max: u128,
        has_nulls: bool,
        dictionary: Dictionary,
    ) -> Self {
        let (width, codes) = match u128::BITS - max.leading_zeros() {
            0 => (0, Vec::new()),
            1 if !has_nulls => (0, Vec::new()),
            1..=8 => (1, low_bytes::<1>(codes)),
            9..=16 => (2, low_bytes::<2>(codes)),
            17..=32 => (4, low_bytes::<4>(codes)),
            33..=64 => (8, low_bytes::<8>(codes)),
            _ => (16, low_bytes::<16>(codes)),
        };
        let base = Bytes::copy_from_slice(&base.to_le_bytes());
        Self { dictionary, base, width, codes: codes.into(), has_nulls }
    }

    /// Returns the size of the codes and the dictionary.
    pub fn bytes(&self) -> usize {
        self.codes.len() + self.dictionary.bytes()
    }

    /// Converts each of the `rows` numbers; `None` is NULL.
    pub fn map<T: Clone>(
        &self,
        rows: usize,
        mut convert: impl FnMut(Option<i128>) -> T,
    ) -> Result<Vec<T>, Malformed> {
        let base = self.base()?;
        let mut number =
            |code: u128| convert(code.checked_sub(1).map(|offset| base.wrapping_add_unsigned(offset)));
        let codes = &self.codes;
        let values: Vec<T> = match self.width {
            0 => vec![number((!self.has_nulls).into()); rows],
            1 => codes.iter().map(|code| number((*code).into())).collect(),
            2 => codes.as_chunks().0.iter().map(|code| number(u16::from_le_bytes(*code).into())).collect(),
            4 => codes.as_chunks().0.iter().map(|code| number(u32::from_le_bytes(*code).into())).collect(),
            8 => codes.as_chunks().0.iter().map(|code| number(u64::from_le_bytes(*code).into())).collect(),
            16 => codes.as_chunks().0.iter().map(|code| number(u128::from_le_bytes(*code))).collect(),
            _ => return Err(Malformed),
        };
        if values.len() == rows { Ok(values) } else { Err(Malformed) }
    }

    /// A faster [`Self::map`] for the usual column, with 0 for NULL. Returns `None` unless the base and the width show
    /// that no number needs a check for overflow.
    pub fn narrow_integers(&self, rows: usize) -> Option<Vec<i64>> {
        let below = i64::try_from(self.base().ok()?).ok()?.checked_sub(1)?;
        below.checked_add(u32::MAX.into())?;
        let number = |code: u32| if code == 0 { 0 } else { below.wrapping_add(code.into()) };
        let codes = &self.codes;
        let values: Vec<i64> = match self.width {
            1 => codes.iter().map(|code| number((*code).into())).collect(),
            2 => codes.as_chunks().0.iter().map(|code| number(u16::from_le_bytes(*code).into())).collect(),
            4 => codes.as_chunks().0.iter().map(|code| number(u32::from_le_bytes(*code))).collect(),
            _ => return None,
        };
        (values.len() == rows).then_some(values)
    }

    /// Returns the number in one row; `None` is NULL.
    pub fn number(&self, row: usize) -> Result<Option<i128>, Malformed> {
        let codes = &self.codes;
        let code: Option<u128> = match self.width {
            0 => Some((!self.has_nulls).into()),
            1 => codes.get(row).map(|code| (*code).into()),
            2 => codes.as_chunks().0.get(row).map(|code| u16::from_le_bytes(*code).into()),
            4 => codes.as_chunks().0.get(row).map(|code| u32::from_le_bytes(*code).into()),
            8 => codes.as_chunks().0.get(row).map(|code| u64::from_le_bytes(*code).into()),
            16 => codes.as_chunks().0.get(row).map(|code| u128::from_le_bytes(*code)),
            _ => None,
        };
        let base = self.base()?;
        Ok(code.ok_or(Malformed)?.checked_sub(1).map(|offset| base.wrapping_add_unsigned(offset)))
    }

    /// Returns for each row whether it has a text that passes `test`, which runs once for each text.
    pub fn matches(&self, rows: usize, test: impl FnMut(&str) -> bool) -> Result<Vec<bool>, Malformed> {
        let passes: Vec<bool> = self.dictionary.texts()?.into_iter().map(test).collect();
        let mut is_valid = true;
        let matches = self.map(rows, |number| {
            let found = number.map_or(Some(&false), |number| passes.get(position(number)));
            is_valid &= found.is_some();
            found == Some(&true)
        });
        if is_valid { matches } else { Err(Malformed) }
    }

    /// Returns consecutive rows without copying. The dictionary keeps the texts of the other rows too.
    pub fn slice(&self, rows: Range<usize>) -> Result<Self, Malformed> {
        let width = self.width as usize;
        let bytes = rows.start.saturating_mul(width)..rows.end.saturating_mul(width);
        let codes = self.codes.slice_ref(self.codes.get(bytes).ok_or(Malformed)?);
        Ok(Self { codes, ..self.clone() })
    }

    /// Returns the rows at these positions. The dictionary keeps only their texts.
    pub fn take(&self, rows: &[usize]) -> Result<Self, Malformed> {
        let numbers = rows.iter().map(|row| self.number(*row).map(|number| number.unwrap_or(NULL)));
        Self::with_used_texts(numbers.collect::<Result<_, _>>()?, &self.dictionary.texts()?)
    }

    /// A faster [`Self::take`] for many rows. The dictionary keeps the texts of the other rows too.
    pub(crate) fn gather(&self, rows: &[usize]) -> Result<Self, Malformed> {
        let codes = match self.width {
            0 => Vec::new(),
            1 => gather_codes::<1>(&self.codes, rows)?,
            2 => gather_codes::<2>(&self.codes, rows)?,
            4 => gather_codes::<4>(&self.codes, rows)?,
            _ => return self.take(rows),
        };
        Ok(Self { codes: codes.into(), ..self.clone() })
    }

    /// Returns the rows for which `keep` is true. The dictionary keeps only their texts.
    pub fn filter(&self, keep: &[bool]) -> Result<Self, Malformed> {
        if self.codes.len() != keep.len().saturating_mul(self.width as usize) {
            return Err(Malformed);
        }
        self.take(&keep.iter().enumerate().filter(|(_, keep)| **keep).map(|(row, _)| row).collect::<Vec<_>>())
    }

    /// Replaces each text for which `replace` returns another. Empty text makes its rows NULL.
    pub fn replace_texts(
        &mut self,
        mut replace: impl FnMut(&str) -> Option<String>,
    ) -> Result<(), Malformed> {
        let old = self.dictionary.texts()?;
        let replaced: Vec<Option<String>> = old.iter().map(|text| replace(text)).collect();
        if replaced.iter().all(Option::is_none) {
            return Ok(());
        }
        let texts: Vec<&str> =
            replaced.iter().zip(old).map(|(new, old)| new.as_deref().unwrap_or(old)).collect();
        if !texts.contains(&"") {
            self.dictionary = texts.into_iter().collect();
            return Ok(());
        }
        let rows = self.codes.len().checked_div(self.width as usize).unwrap_or(1);
        let has_text = |number: &i128| texts.get(position(*number)) != Some(&"");
        let numbers = self.map(rows, |number| number.filter(has_text).unwrap_or(NULL))?;
        *self = Self::with_used_texts(numbers, &texts)?;
        Ok(())
    }

    /// Encodes positions in `texts`, or plain numbers if there are none.
    fn with_used_texts(mut numbers: Vec<i128>, texts: &[&str]) -> Result<Self, Malformed> {
        let (mut used, mut moved) = (Vec::new(), vec![None; texts.len()]);
        for number in numbers.iter_mut().filter(|number| **number != NULL && !texts.is_empty()) {
            let old = position(*number);
            let (text, new) = texts.get(old).zip(moved.get_mut(old)).ok_or(Malformed)?;
            let new: usize = *new.get_or_insert_with(|| {
                used.push(*text);
                used.len() - 1
            });
            *number = new as i128;
        }
        Ok(Self::encode(&numbers, used.into_iter().collect()))
    }

    fn base(&self) -> Result<i128, Malformed> {
        Ok(i128::from_le_bytes(self.base.as_ref().try_into().map_err(|_| Malformed)?))
    }
}

/// An invalid position becomes one that no dictionary has.
fn position(number: i128) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

fn gather_codes<const WIDTH: usize>(codes: &[u8], rows: &[usize]) -> Result<Vec<u8>, Malformed> {
    let mut gathered = vec![[0; WIDTH]; rows.len()];
    for (code, row) in gathered.iter_mut().zip(rows) {
        *code = *codes.as_chunks().0.get(*row).ok_or(Malformed)?;
    }
    Ok(gathered.into_flattened())
}

fn low_bytes<const WIDTH: usize>(codes: impl Iterator<Item = u128>) -> Vec<u8> {
    let low = |code: u128| code.to_le_bytes().first_chunk::<WIDTH>().copied().unwrap_or([0; WIDTH]);
    codes.map(low).collect::<Vec<_>>().into_flattened()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Value, VectorBuilder};

    fn vector<'a>(values: impl IntoIterator<Item = Value<'a>>) -> Vector {
        let mut builder = VectorBuilder::default();
        values.into_iter().for_each(|value| builder.push(value));
        builder.finish()
    }

    fn texts(texts: &[&str]) -> Vector {
        vector(texts.iter().copied().map(Value::from))
    }

    #[test]
    fn numbers_round_trip_at_the_edges_of_every_width() {
        let edges = [8, 16, 32, 64].into_iter().zip([(1, 2), (2, 4), (4, 8), (8, 16)]);
        let mut cases: Vec<(Vec<Option<i128>>, u32)> = vec![
            (vec![], 0),
            (vec![None, None], 0),
            (vec![Some(-7), Some(-7)], 0),
            (vec![Some(7), None], 1),
            (vec![Some(i128::MIN + 1), Some(i128::MAX), None], 16),
        ];
        for (bits, (fitting, wider)) in edges {
            cases.push((vec![Some(-1), Some((1 << bits) - 3), None], fitting));
            cases.push((vec![Some(-1), Some((1 << bits) - 2), None], wider));
        }
        for (numbers, width) in cases {
            let encoded = vector(numbers.iter().map(|number| number.map_or(Value::Null, Value::Number)));
            for (row, number) in numbers.iter().enumerate() {
                assert_eq!(encoded.number(row), Ok(*number));
            }
            assert_eq!((encoded.width, encoded.map(numbers.len(), |number| number)), (width, Ok(numbers)));
        }
    }

    #[test]
    fn wrong_number_of_rows_is_malformed() {
        assert_eq!(vector([1_u64, 2].map(Value::from)).map(3, |number| number), Err(Malformed));
    }

    #[test]
    fn narrow_integers_never_overflow() {
        let read = |base: i64, code: u32| {
            Vector::from_codes(base.into(), &[1, 0, code.into()], Dictionary::default()).narrow_integers(3)
        };
        assert_eq!([read(-5, 255), read(-5, 256)], [Some(vec![-5, 0, 249]), Some(vec![-5, 0, 250])]);
        let last = i64::MAX - i64::from(u32::MAX) + 1;
        assert_eq!([read(last, u32::MAX), read(last + 1, u32::MAX)], [Some(vec![last, 0, i64::MAX]), None]);
    }

    #[test]
    fn rows_are_selected_within_bounds() {
        let all = texts(&["a", "", "b", "c", "b"]);
        assert_eq!(all.take(&[4, 1, 0, 2]), Ok(texts(&["b", "", "a", "b"])));
        assert_eq!(all.slice(1..4).unwrap().matches(3, |text| text != "c"), Ok(vec![false, true, false]));
        for outside in [all.take(&[5]), all.slice(4..6), all.filter(&[true])] {
            assert_eq!(outside, Err(Malformed));
        }
    }

    #[test]
    fn replaced_texts_leave_the_dictionary() {
        for new in ["other", ""] {
            for (mut column, expected) in [
                (texts(&["old", "kept", "", "old"]), texts(&[new, "kept", "", new])),
                (Vector::constant_text("old"), Vector::constant_text(new)),
            ] {
                column.replace_texts(|text| (text == "old").then(|| new.to_owned())).unwrap();
                assert_eq!(column, expected);
            }
        }
    }

    #[test]
    fn resumed_column_equals_one_built_at_once() {
        let mut builder = VectorBuilder::resume(&texts(&["a", "", "bb"]), 3).unwrap();
        ["bb", "c", "c", "a"].into_iter().for_each(|text| builder.push(text.into()));
        assert_eq!(builder.text_bytes(), 4);
        assert_eq!(builder.finish(), texts(&["a", "", "bb", "bb", "c", "c", "a"]));
    }
}
