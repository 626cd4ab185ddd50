//! Converts the node's batches to Arrow arrays.

use std::sync::Arc;

use datafusion::arrow::array::{
    ArrayRef, BooleanArray, Decimal128Array, Int64Array, RecordBatch, RecordBatchOptions, StringArray,
    StringViewArray, TimestampMicrosecondArray,
};
use datafusion::arrow::buffer::{Buffer, NullBuffer, OffsetBuffer};
use datafusion::arrow::compute::take;
use datafusion::arrow::datatypes::{DataType, Field, SchemaRef};
use datafusion::common::{exec_datafusion_err, exec_err};
use datafusion::error::{DataFusionError, Result};
use only1mcp_tables::{Batch, Dictionary, MONEY_DIGITS, Malformed, Type, Vector};

use crate::values::Kind;
use crate::values::time::{LAST_US, MILLISECOND_US};

/// Arrow needs no buffer for texts up to this size, and compares arrays without one faster.
const INLINE_TEXT_BYTES: usize = 12;

pub(crate) fn field(name: &str, kind: Type) -> Field {
    Field::new(name, Kind::from(kind).data_type(), true)
}

pub(crate) fn record_batch(schema: &SchemaRef, batch: &Batch) -> Result<RecordBatch> {
    let rows = usize::try_from(batch.rows).map_err(|_| malformed(Malformed))?;
    let columns =
        schema.fields().iter().zip(&batch.vectors).map(|(field, vector)| array(field, vector, rows));
    let options = RecordBatchOptions::new().with_row_count(Some(rows));
    Ok(RecordBatch::try_new_with_options(schema.clone(), columns.collect::<Result<_>>()?, &options)?)
}

fn malformed(error: Malformed) -> DataFusionError {
    exec_datafusion_err!("{error}")
}

fn array(field: &Field, vector: &Vector, rows: usize) -> Result<ArrayRef> {
    let is_present = vector.has_nulls.then(|| vector.map(rows, |number| number.is_some()));
    let nulls = is_present.transpose().map_err(malformed)?.map(NullBuffer::from);
    let nulls = nulls.filter(|nulls| nulls.null_count() > 0);
    let integers = |convert: fn(i128) -> Option<i64>| {
        vector.narrow_integers(rows).map_or_else(|| numbers(field, vector, rows, convert), Ok)
    };
    Ok(match field.data_type() {
        DataType::Utf8View => {
            let positions = integers(|number| number.try_into().ok())?;
            take(&texts(&vector.dictionary)?, &Int64Array::new(positions.into(), nulls), None)?
        }
        DataType::Int64 => {
            Arc::new(Int64Array::new(integers(|number| number.try_into().ok())?.into(), nulls))
        }
        DataType::Decimal128(..) => {
            const TOO_LARGE: u128 = 10_u128.pow(MONEY_DIGITS as u32);
            let values =
                numbers(field, vector, rows, |pico| (pico.unsigned_abs() < TOO_LARGE).then_some(pico))?;
            Arc::new(Decimal128Array::new(values.into(), nulls).with_data_type(field.data_type().clone()))
        }
        DataType::Timestamp(..) => {
            // An expiry may lie after the year 9999, where these timestamps end.
            let mut times = integers(|ms| Some(ms.try_into().unwrap_or(i64::MAX)))?;
            times.iter_mut().for_each(|time| *time = time.saturating_mul(MILLISECOND_US).min(LAST_US));
            Arc::new(TimestampMicrosecondArray::new(times.into(), nulls))
        }
        DataType::Boolean => Arc::new(BooleanArray::new(
            numbers(field, vector, rows, |number| Some(number != 0))?.into(),
            nulls,
        )),
        other => return exec_err!("a table cannot have a column of type {other}"),
    })
}

/// Copies the buffer, so that an array that is kept does not hold the whole message, which no limit would count.
fn texts(dictionary: &Dictionary) -> Result<StringViewArray> {
    let lengths = dictionary.lengths();
    if lengths.iter().all(|length| *length <= INLINE_TEXT_BYTES) {
        return Ok(StringViewArray::from_iter_values(dictionary.texts().map_err(malformed)?));
    }
    let buffer = Buffer::from_vec(dictionary.joined().to_vec());
    Ok(StringViewArray::from(&StringArray::try_new(OffsetBuffer::from_lengths(lengths), buffer, None)?))
}

/// Converts each number; NULL becomes the default.
/// Errors: `convert` returned `None`.
fn numbers<T: Clone + Default>(
    field: &Field,
    vector: &Vector,
    rows: usize,
    convert: impl Fn(i128) -> Option<T>,
) -> Result<Vec<T>> {
    let mut has_overflowed = false;
    let values = vector.map(rows, |number| {
        let value = number.map_or_else(|| Some(T::default()), &convert);
        has_overflowed |= value.is_none();
        value.unwrap_or_default()
    });
    if has_overflowed {
        return exec_err!("overflow: a value of {} does not fit its type", field.name());
    }
    values.map_err(malformed)
}
