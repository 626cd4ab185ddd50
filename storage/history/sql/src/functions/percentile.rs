//! `percentile_cont` of floats. DataFusion's rounds the weights of the two neighbors, and `collect.rs` needs many times
//! the memory.

use std::sync::Arc;

use datafusion::arrow::array::{ArrayRef, AsArray as _};
use datafusion::arrow::datatypes::{DataType, Field, FieldRef, Float64Type};
use datafusion::error::Result;
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, Signature, Volatility};
use datafusion::scalar::ScalarValue;

use super::statistics;
use crate::errors::fit;
use crate::values::{Value, number};

/// Takes the value and the fraction.
pub(super) fn continuous() -> Arc<AggregateUDF> {
    Arc::new(Percentile(Signature::exact(vec![DataType::Float64; 2], Volatility::Immutable)).into())
}

#[derive(PartialEq, Eq, Hash, Debug)]
struct Percentile(Signature);

impl AggregateUDFImpl for Percentile {
    fn name(&self) -> &str {
        "percentile_cont"
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Float64)
    }

    fn state_fields(&self, arguments: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        let field =
            |(part, data_type)| Arc::new(Field::new(format!("{}[{part}]", arguments.name), data_type, true));
        Ok([("values", DataType::Binary), ("fraction", DataType::Float64)].map(field).into())
    }

    fn accumulator(&self, _: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        Ok(Box::<Sample>::default())
    }
}

#[derive(Default, Debug)]
struct Sample {
    values: Vec<f64>,
    fraction: Option<f64>,
}

fn floats(array: Option<&ArrayRef>) -> impl Iterator<Item = f64> {
    array.into_iter().flat_map(|array| array.as_primitive::<Float64Type>()).flatten()
}

impl Accumulator for Sample {
    fn update_batch(&mut self, arguments: &[ArrayRef]) -> Result<()> {
        self.values.extend(floats(arguments.first()));
        self.fraction = self.fraction.or(floats(arguments.last()).next());
        Ok(())
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        let Some((last, fraction)) = self.values.len().checked_sub(1).zip(self.fraction) else {
            return Ok(ScalarValue::Float64(None));
        };
        let position = statistics::fraction(&Value::Double(fraction))? * last as f64;
        let (_, &mut low, above) =
            self.values.select_nth_unstable_by(fit(number::nearest(position.floor())?)?, f64::total_cmp);
        let high = above.iter().copied().min_by(f64::total_cmp).filter(|_| position.fract() > 0.0);
        Ok(high.map_or(low, |high| low + position.fract() * (high - low)).into())
    }

    fn size(&self) -> usize {
        size_of_val(self) + self.values.capacity() * size_of::<f64>()
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        let bytes = std::mem::take(&mut self.values).into_iter().flat_map(f64::to_le_bytes).collect();
        Ok(vec![ScalarValue::Binary(Some(bytes)), self.fraction.into()])
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        let parts = states.first().into_iter().flat_map(|parts| parts.as_binary::<i32>()).flatten();
        self.values.extend(parts.flat_map(|bytes| bytes.as_chunks().0).copied().map(f64::from_le_bytes));
        self.fraction = self.fraction.or(floats(states.last()).next());
        Ok(())
    }
}
