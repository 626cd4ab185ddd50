//! Rows in columnar form, as they are stored and sent to the engine.

use indexmap::IndexSet;

use crate::dictionary::Dictionary;
use crate::schema::{Getter, Row};
use crate::value::Value;
pub use crate::vector::{NULL, Vector};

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

impl Batch {
    /// Returns the rows for which `keep` is true. The dictionaries keep only their texts.
    pub fn filter(&self, keep: &[bool]) -> Result<Self, Malformed> {
        let vectors = self.vectors.iter().map(|vector| vector.filter(keep)).collect::<Result<_, _>>()?;
        Ok(Self { rows: keep.iter().filter(|keep| **keep).count() as u64, vectors })
    }

    /// Removes the last column, and keeps only the rows in which it was `text`.
    pub fn keep_rows_with(mut self, text: &str) -> Result<Self, Malformed> {
        let key = self.vectors.pop().ok_or(Malformed)?;
        let rows = usize::try_from(self.rows).map_err(|_| Malformed)?;
        let keep = key.matches(rows, |known| known == text)?;
        if keep.contains(&true) { self.filter(&keep) } else { Ok(Self::default()) }
    }
}

/// Collects the values of one column.
#[derive(Default)]
pub struct VectorBuilder {
    pub numbers: Vec<i128>,
    texts: IndexSet<String, foldhash::fast::RandomState>,
    /// The position of the latest text, which the next row often repeats.
    latest: usize,
    text_bytes: usize,
}

impl VectorBuilder {
    /// Continues a column that a builder has finished.
    pub fn resume(vector: &Vector, rows: usize) -> Result<Self, Malformed> {
        let builder = Self {
            numbers: vector.map(rows, |number| number.unwrap_or(NULL))?,
            texts: vector.dictionary.texts()?.into_iter().map(str::to_owned).collect(),
            latest: 0,
            text_bytes: vector.dictionary.joined().len(),
        };
        if builder.texts.len() == vector.dictionary.len() { Ok(builder) } else { Err(Malformed) }
    }

    pub fn push(&mut self, value: Value<'_>) {
        self.numbers.push(match value {
            Value::Null => NULL,
            Value::Number(number) => number,
            Value::Text(text) => {
                if self.texts.get_index(self.latest).is_none_or(|latest| *latest != text) {
                    self.latest = self.texts.get_index_of(text.as_ref()).unwrap_or_else(|| {
                        self.text_bytes += text.len();
                        self.texts.insert_full(text.into_owned()).0
                    });
                }
                self.latest as i128
            }
        });
    }

    pub fn dictionary(&self) -> Dictionary {
        self.texts.iter().collect()
    }

    /// Returns the size of the distinct texts.
    pub fn text_bytes(&self) -> usize {
        self.text_bytes
    }

    pub fn finish(self) -> Vector {
        Vector::encode(&self.numbers, self.dictionary())
    }
}

/// Collects some columns of rows.
pub struct BatchBuilder<R> {
    rows: u64,
    getters: Vec<Getter<R>>,
    pub vectors: Vec<VectorBuilder>,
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
    fn texts_of_removed_rows_leave_the_dictionary() {
        let texts = |texts: [&str; 3]| vector(texts.map(Value::from));
        let batch =
            Batch { rows: 3, vectors: vec![texts(["secret", "own", ""]), texts(["bob", "ann", "ann"])] };
        let expected = Batch { rows: 2, vectors: vec![vector(["own", ""].map(Value::from))] };
        assert_eq!(batch.clone().keep_rows_with("ann"), Ok(expected));
        assert_eq!(batch.keep_rows_with("cem"), Ok(Batch::default()));
    }
}
