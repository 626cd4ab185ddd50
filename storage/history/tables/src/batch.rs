//! Rows in columnar form, as they are stored and sent to the engine.
//!
//! Every column is a sequence of little-endian codes of equal width. Code 0 is NULL, and any other stands for the number
//! `base + code - 1`. In a text column that number is a position in the column's dictionary.

use bytes::Bytes;
use indexmap::IndexSet;

use crate::schema::{Getter, Row};
use crate::value::Value;

/// Stands for NULL among decoded numbers.
pub(crate) const NULL: i128 = i128::MIN;

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("a batch of rows is malformed")]
pub struct Malformed;

#[derive(Clone, PartialEq, prost::Message)]
pub struct Batch {
    #[prost(uint64, tag = "1")]
    pub rows: u64,
    #[prost(message, repeated, tag = "2")]
    pub vectors: Vec<Vector>,
}

/// The values of one column.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Vector {
    #[prost(string, repeated, tag = "1")]
    pub dictionary: Vec<String>,
    /// A little-endian `i128`.
    #[prost(bytes = "bytes", tag = "2")]
    base: Bytes,
    /// The bytes of a code. 0 means that all rows have the same value, which is `base` or NULL.
    #[prost(uint32, tag = "3")]
    width: u32,
    #[prost(bytes = "bytes", tag = "4")]
    codes: Bytes,
    #[prost(bool, tag = "5")]
    pub has_nulls: bool,
}

impl Vector {
    /// Returns a column in which every row has the same number.
    pub(crate) fn constant(number: i128) -> Self {
        Self::encode(&[number], Vec::new())
    }

    pub(crate) fn encode(numbers: &[i128], dictionary: Vec<String>) -> Self {
        let present = || numbers.iter().copied().filter(|number| *number != NULL);
        let (base, max) = (present().min().unwrap_or_default(), present().max());
        let has_nulls = numbers.contains(&NULL);
        let width: u8 = match max.map(|max| max.abs_diff(base)) {
            None => 0,
            Some(0) if !has_nulls => 0,
            Some(range) => {
                [1, 2, 4, 8].into_iter().find(|width| (range + 1) >> (8 * width) == 0).unwrap_or(16)
            }
        };
        let mut codes = Vec::with_capacity(numbers.len() * usize::from(width));
        for number in numbers.iter().filter(|_| width > 0) {
            let code = if *number == NULL { 0 } else { number.abs_diff(base) + 1 };
            codes.extend_from_slice(code.to_le_bytes().get(..usize::from(width)).unwrap_or_default());
        }
        let base = Bytes::copy_from_slice(&base.to_le_bytes());
        Self { dictionary, base, width: width.into(), codes: codes.into(), has_nulls }
    }

    /// Converts each of the `rows` numbers; `None` is NULL.
    pub fn map<T: Clone>(
        &self,
        rows: usize,
        mut convert: impl FnMut(Option<i128>) -> T,
    ) -> Result<Vec<T>, Malformed> {
        let base = i128::from_le_bytes(self.base.as_ref().try_into().map_err(|_| Malformed)?);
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

    /// Returns the rows for which `keep` is true. The dictionary keeps only their texts.
    fn filter(&self, keep: &[bool]) -> Result<Self, Malformed> {
        let mut kept = VectorBuilder::default();
        let numbers = self.map(keep.len(), |number| number)?;
        for (number, _) in numbers.into_iter().zip(keep).filter(|(_, keep)| **keep) {
            kept.push(match number {
                None => Value::Null,
                Some(number) if self.dictionary.is_empty() => Value::Number(number),
                Some(number) => self.text(number).ok_or(Malformed)?.into(),
            });
        }
        Ok(kept.finish())
    }

    fn text(&self, number: i128) -> Option<&str> {
        self.dictionary.get(usize::try_from(number).ok()?).map(String::as_str)
    }
}

impl Batch {
    /// Removes the last column, and keeps only the rows in which it was `text`.
    pub(crate) fn keep_rows_with(mut self, text: &str) -> Result<Self, Malformed> {
        let key = self.vectors.pop().ok_or(Malformed)?;
        let rows = usize::try_from(self.rows).map_err(|_| Malformed)?;
        let Some(position) = key.dictionary.iter().position(|known| known == text) else {
            return Ok(Self::default());
        };
        let keep = key.map(rows, |number| number == Some(position as i128))?;
        let vectors = self.vectors.iter().map(|vector| vector.filter(&keep)).collect::<Result<_, _>>()?;
        Ok(Self { rows: keep.iter().filter(|keep| **keep).count() as u64, vectors })
    }
}

#[derive(Default)]
pub(crate) struct VectorBuilder {
    pub(crate) numbers: Vec<i128>,
    pub(crate) dictionary: IndexSet<String>,
    text_bytes: usize,
}

impl VectorBuilder {
    fn push(&mut self, value: Value<'_>) {
        self.numbers.push(match value {
            Value::Null => NULL,
            Value::Number(number) => number,
            Value::Text(text) => self.dictionary.get_index_of(text.as_ref()).unwrap_or_else(|| {
                self.text_bytes += text.len();
                self.dictionary.insert_full(text.into_owned()).0
            }) as i128,
        });
    }

    pub(crate) fn finish(self) -> Vector {
        Vector::encode(&self.numbers, self.dictionary.into_iter().collect())
    }
}

/// Collects some columns of rows.
pub struct BatchBuilder<R> {
    rows: u64,
    getters: Vec<Getter<R>>,
    pub(crate) vectors: Vec<VectorBuilder>,
}

impl<R: Row> BatchBuilder<R> {
    /// Errors: the table has no column at one of the positions.
    pub fn new(columns: &[usize]) -> Result<Self, Malformed> {
        let getters = columns.iter().map(|column| R::GETTERS.get(*column).copied().ok_or(Malformed));
        let vectors = columns.iter().map(|_| VectorBuilder::default()).collect();
        Ok(Self { rows: 0, getters: getters.collect::<Result<_, _>>()?, vectors })
    }

    pub fn push(&mut self, row: &R) {
        self.rows += 1;
        self.getters.iter().zip(&mut self.vectors).for_each(|(get, vector)| vector.push(get(row)));
    }

    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// Returns the size of the distinct texts.
    pub fn text_bytes(&self) -> usize {
        self.vectors.iter().map(|vector| vector.text_bytes).sum()
    }

    pub fn finish(self) -> Batch {
        Batch { rows: self.rows, vectors: self.vectors.into_iter().map(VectorBuilder::finish).collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn vector<'a>(values: impl IntoIterator<Item = Value<'a>>) -> Vector {
        let mut builder = VectorBuilder::default();
        values.into_iter().for_each(|value| builder.push(value));
        builder.finish()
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
            assert_eq!((encoded.width, encoded.map(numbers.len(), |number| number)), (width, Ok(numbers)));
        }
    }

    #[test]
    fn wrong_number_of_rows_is_malformed() {
        assert_eq!(vector([1_u64, 2].map(Value::from)).map(3, |number| number), Err(Malformed));
    }

    #[test]
    fn texts_of_removed_rows_leave_the_dictionary() {
        let texts = |texts: [&str; 3]| vector(texts.map(Value::from));
        let batch =
            Batch { rows: 3, vectors: vec![texts(["secret", "own", ""]), texts(["bob", "ann", "ann"])] };
        let expected = Batch { rows: 2, vectors: vec![vector(["own", ""].map(Value::from))] };
        assert_eq!(batch.clone().keep_rows_with("ann"), Ok(expected));
        assert_eq!(batch.keep_rows_with("cem"), Ok(Batch::default()));
    }
}
