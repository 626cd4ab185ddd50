//! The last step of statistical aggregates.

use bigdecimal::BigDecimal;
use datafusion::common::exec_err;
use datafusion::error::Result;

use crate::errors::fit;
use crate::values::{Row, Value, number};

/// The arguments are the name of the aggregate, the count, the sum, and the sum of the squares.
pub(super) fn spread(row: &Row<'_>) -> Result<Value> {
    let (name, count, sum) = (row.text(0)?, row.int(1)?, row.numeric(2)?);
    let degrees @ 1.. = count - i64::from(!name.ends_with("_pop")) else { return Ok(Value::Null) };
    let deviation = row.numeric(3)? * BigDecimal::from(count) - sum * sum;
    if deviation <= 0 {
        return Ok(Value::Numeric(0.into()));
    }
    let deviation = deviation.with_scale(number::scale(&deviation).max(2 * number::scale(sum)));
    let variance = number::divide(&deviation, &(i128::from(count) * i128::from(degrees)).into())?;
    Ok(if name.starts_with("var") { variance } else { number::sqrt(&variance, number::scale(&variance))? }
        .into())
}

pub(super) fn fraction(value: &Value) -> Result<f64> {
    match *value {
        Value::Double(fraction @ 0.0..=1.0) => Ok(fraction),
        _ => exec_err!("a percentile must be from 0 to 1"),
    }
}

/// The values of a percentile are sorted, and each is followed by the fraction.
fn nth<'a>(row: &'a Row<'_>, position: f64) -> Result<&'a Value> {
    Ok(row.value(fit(2 * number::nearest(position)?)?))
}

pub(super) fn percentile_disc(row: &Row<'_>) -> Result<Value> {
    nth(row, (fraction(row.value(1))? * (row.values.len() / 2) as f64).ceil().max(1.0) - 1.0).cloned()
}

pub(super) fn percentile_cont(row: &Row<'_>) -> Result<Value> {
    let position = fraction(row.value(1))? * (row.values.len() / 2 - 1) as f64;
    let (low, high) = (nth(row, position.floor())?.interval()?, nth(row, position.ceil())?.interval()?);
    Ok(low.plus(high.plus(low.negated())?.scaled(|part| part * position.fract())?)?.into())
}

/// The first of the most frequent values wins.
pub(super) fn mode(row: &Row<'_>) -> Result<Value> {
    let runs = row.values.chunk_by(|left, right| match (left, right) {
        (Value::Interval(left), Value::Interval(right)) => left.length_us() == right.length_us(),
        _ => left == right,
    });
    Ok(runs.rev().max_by_key(|run| run.len()).and_then(<[Value]>::first).cloned().into())
}
