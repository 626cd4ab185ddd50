//! An aggregate that keeps its rows, sorts them, and computes its result from all of them.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use datafusion::arrow::array::{ArrayRef, AsArray as _};
use datafusion::arrow::compute::SortOptions;
use datafusion::arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::arrow::row::{RowConverter, SortField};
use datafusion::error::Result;
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::{Accumulator, AggregateUDFImpl, Signature};
use datafusion::scalar::ScalarValue;

use super::scalar::{Compute, Unkeyed};
use crate::errors::fit;
use crate::values::{Kind, Row, Value};

/// Its arguments are the values, followed by the keys by which they are sorted.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Collect {
    pub(super) name: String,
    pub(super) kinds: Vec<Kind>,
    pub(super) order: Vec<SortOptions>,
    /// Keeps one row for each value of the keys.
    pub(super) is_distinct: bool,
    pub(super) result: Kind,
    pub(super) signature: Signature,
    /// Gets the values of all rows, one row after the other. It is not called without rows.
    pub(super) finish: Unkeyed<Compute>,
}

impl AggregateUDFImpl for Collect {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.result.data_type())
    }

    fn state_fields(&self, arguments: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        Ok(vec![Arc::new(Field::new(format!("{}[rows]", arguments.name), DataType::Binary, true))])
    }

    fn accumulator(&self, arguments: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        let mut types = arguments.expr_fields.iter().map(|field| field.data_type().clone());
        let values = RowConverter::new(types.by_ref().take(self.kinds.len()).map(SortField::new).collect())?;
        let keys = RowConverter::new(
            types.zip(&self.order).map(|(key, order)| SortField::new_with_options(key, *order)).collect(),
        )?;
        Ok(Box::new(Collected {
            function: self.clone(),
            values,
            keys,
            bytes: VecDeque::new(),
            seen: BTreeSet::new(),
        }))
    }
}

#[derive(Debug)]
struct Collected {
    function: Collect,
    values: RowConverter,
    keys: RowConverter,
    /// For each row, its keys and its values in Arrow's row format, each after its length.
    bytes: VecDeque<u8>,
    seen: BTreeSet<Vec<u8>>,
}

fn rows(mut bytes: &[u8]) -> impl Iterator<Item = [&[u8]; 2]> {
    let mut part = move || {
        let (length, rest) = bytes.split_first_chunk()?;
        let (part, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
        bytes = rest;
        Some(part)
    };
    std::iter::from_fn(move || Some([part()?, part()?]))
}

impl Collected {
    fn push(&mut self, row @ [key, _]: [&[u8]; 2]) -> Result<()> {
        if !self.function.is_distinct || self.seen.insert(key.to_vec()) {
            for part in row {
                self.bytes.extend(fit::<u32>(part.len())?.to_le_bytes());
                self.bytes.extend(part);
            }
        }
        Ok(())
    }
}

impl Accumulator for Collected {
    fn update_batch(&mut self, arguments: &[ArrayRef]) -> Result<()> {
        let (values, keys) = arguments.split_at(self.function.kinds.len());
        let keys = (!keys.is_empty()).then(|| self.keys.convert_columns(keys)).transpose()?;
        for (position, values) in self.values.convert_columns(values)?.iter().enumerate() {
            self.push([
                keys.as_ref().map(|keys| keys.row(position).data()).unwrap_or_default(),
                values.data(),
            ])?;
        }
        Ok(())
    }

    fn supports_retract_batch(&self) -> bool {
        !self.function.is_distinct
    }

    fn retract_batch(&mut self, arguments: &[ArrayRef]) -> Result<()> {
        let oldest =
            rows(self.bytes.make_contiguous()).take(arguments.first().map_or(0, |array| array.len()));
        let length: usize = oldest.flatten().map(|part| size_of::<u32>() + part.len()).sum();
        self.bytes.drain(..length);
        Ok(())
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        let Collect { kinds, result, finish, .. } = &self.function;
        let mut rows: Vec<_> = rows(self.bytes.make_contiguous()).collect();
        rows.sort_by_key(|[key, _]| *key);
        let parser = self.values.parser();
        let arrays = self.values.convert_rows(rows.iter().map(|[_, values]| parser.parse(values)))?;
        let values = (0..rows.len()).flat_map(|row| {
            arrays.iter().zip(kinds).map(move |(array, kind)| Value::read(array, row, *kind))
        });
        drop(rows);
        let values: Vec<Value> = values.collect::<Result<_>>()?;
        let value = if values.is_empty() {
            Ok(Value::Null)
        } else {
            finish.0(&Row { values: &values, kinds, result: *result })
        };
        ScalarValue::try_from_array(&Value::array([value].into_iter(), *result)?, 0)
    }

    fn size(&self) -> usize {
        size_of_val(self) + self.bytes.capacity() * (1 + usize::from(self.function.is_distinct))
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        Ok(vec![ScalarValue::Binary(Some(std::mem::take(&mut self.bytes).into()))])
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        let states = states.first().and_then(|states| states.as_binary_opt::<i32>());
        states.into_iter().flatten().flatten().flat_map(rows).try_for_each(|row| self.push(row))
    }
}
