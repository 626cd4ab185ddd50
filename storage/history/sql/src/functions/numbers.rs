//! Arithmetic and mathematical functions. An overflow or an undefined result is an error.

use bigdecimal::{BigDecimal, RoundingMode, ToPrimitive as _};
use datafusion::arrow::compute::kernels::numeric;
use datafusion::arrow::datatypes::DataType;
use datafusion::common::exec_err;
use datafusion::error::Result;
use datafusion::functions::math;
use datafusion::logical_expr::cast;

use super::Typed;
use super::catalog::Body::{Approximate, Arrow, Decimal, Native, Rows};
use super::catalog::Overload;
use super::scalar::{self, Compute, Kernel};
use crate::errors::{fit, overflow};
use crate::values::Kind::{self, Bigint, Bool, Double, Int};
use crate::values::number::{self, QUOTIENT_DIGITS, scale};
use crate::values::{NUMERIC, Row, Value};

const INTS: &[Kind] = &[Int, Int];
const BIGINTS: &[Kind] = &[Bigint, Bigint];
const NUMERICS: &[Kind] = &[NUMERIC, NUMERIC];
const DOUBLES: &[Kind] = &[Double, Double];

#[rustfmt::skip]
pub(super) const OVERLOADS: &[Overload] = &[
    ("+", INTS, Int, Arrow(numeric::add)),
    ("+", BIGINTS, Bigint, Arrow(numeric::add)),
    ("+", NUMERICS, NUMERIC, Decimal(|row| aligned(row, row.numeric(0)? + row.numeric(1)?))),
    ("+", DOUBLES, Double, Rows(|row| finite(row, row.double(0)? + row.double(1)?))),
    ("-", INTS, Int, Arrow(numeric::sub)),
    ("-", BIGINTS, Bigint, Arrow(numeric::sub)),
    ("-", NUMERICS, NUMERIC, Decimal(|row| aligned(row, row.numeric(0)? - row.numeric(1)?))),
    ("-", DOUBLES, Double, Rows(|row| finite(row, row.double(0)? - row.double(1)?))),
    ("*", INTS, Int, Arrow(numeric::mul)),
    ("*", BIGINTS, Bigint, Arrow(numeric::mul)),
    ("*", NUMERICS, NUMERIC, Decimal(multiply)),
    ("*", DOUBLES, Double, Rows(|row| finite(row, row.double(0)? * row.double(1)?))),
    ("/", INTS, Int, Arrow(numeric::div)),
    ("/", BIGINTS, Bigint, Arrow(numeric::div)),
    ("/", NUMERICS, NUMERIC, Rows(|row| Ok(number::divide(row.numeric(0)?, row.numeric(1)?)?.into()))),
    ("/", DOUBLES, Double, Rows(|row| finite(row, row.double(0)? / divisor(row)?))),
    ("% mod", INTS, Int, Arrow(numeric::rem)),
    ("% mod", BIGINTS, Bigint, Arrow(numeric::rem)),
    ("% mod", NUMERICS, NUMERIC, Decimal(|row| aligned(row, row.numeric(0)? - div(row)? * row.numeric(1)?))),
    ("%", DOUBLES, Double, Rows(|row| finite(row, row.double(0)? % divisor(row)?))),
    ("div", NUMERICS, Kind::numeric(38, 0, true), Rows(|row| Ok(div(row)?.into()))),
    ("-", &[Int], Int, Rows(|row| checked(row.int(0)?.checked_neg()))),
    ("-", &[Bigint], Bigint, Rows(|row| checked(row.int(0)?.checked_neg()))),
    ("-", &[NUMERIC], NUMERIC, Decimal(|row| Ok((-row.numeric(0)?).into()))),
    ("-", &[Double], Double, Rows(|row| float(row, |value| -value))),
    ("abs", &[Int], Int, Rows(|row| checked(row.int(0)?.checked_abs()))),
    ("abs", &[Bigint], Bigint, Rows(|row| checked(row.int(0)?.checked_abs()))),
    ("abs", &[NUMERIC], NUMERIC, Decimal(|row| Ok(row.numeric(0)?.abs().into()))),
    ("abs", &[Double], Double, Rows(|row| float(row, f64::abs))),
    ("&", INTS, Int, Rows(|row| Ok((row.int(0)? & row.int(1)?).into()))),
    ("&", BIGINTS, Bigint, Rows(|row| Ok((row.int(0)? & row.int(1)?).into()))),
    ("|", INTS, Int, Rows(|row| Ok((row.int(0)? | row.int(1)?).into()))),
    ("|", BIGINTS, Bigint, Rows(|row| Ok((row.int(0)? | row.int(1)?).into()))),
    ("#", INTS, Int, Rows(|row| Ok((row.int(0)? ^ row.int(1)?).into()))),
    ("#", BIGINTS, Bigint, Rows(|row| Ok((row.int(0)? ^ row.int(1)?).into()))),
    ("<<", INTS, Int, Rows(|row| checked(fit::<i32>(row.int(0)?)?.checked_shl(fit(row.int(1)?)?)))),
    ("<<", BIGINTS, Bigint, Rows(|row| checked(row.int(0)?.checked_shl(fit(row.int(1)?)?)))),
    (">>", INTS, Int, Rows(|row| checked(fit::<i32>(row.int(0)?)?.checked_shr(fit(row.int(1)?)?)))),
    (">>", BIGINTS, Bigint, Rows(|row| checked(row.int(0)?.checked_shr(fit(row.int(1)?)?)))),
    ("gcd", INTS, Int, Native(math::gcd)),
    ("gcd", BIGINTS, Bigint, Native(math::gcd)),
    ("lcm", INTS, Int, Native(math::lcm)),
    ("lcm", BIGINTS, Bigint, Native(math::lcm)),
    ("factorial", &[Bigint], Kind::numeric(38, 0, true), Native(math::factorial)),
    ("round", &[NUMERIC], NUMERIC, Decimal(|row| whole(row, RoundingMode::HalfUp))),
    ("round", &[Double], Double, Rows(|row| float(row, f64::round_ties_even))),
    ("round", &[NUMERIC, Bigint], NUMERIC, Decimal(|row| Ok(number::round(row.numeric(0)?, row.int(1)?).into()))),
    ("round", &[Double, Bigint], Double, Rows(|row| as_numeric(row, number::round))),
    ("trunc", &[NUMERIC], NUMERIC, Decimal(|row| whole(row, RoundingMode::Down))),
    ("trunc", &[Double], Double, Rows(|row| float(row, f64::trunc))),
    ("trunc", &[NUMERIC, Bigint], NUMERIC, Decimal(|row| Ok(number::truncate(row.numeric(0)?, row.int(1)?).into()))),
    ("trunc", &[Double, Bigint], Double, Rows(|row| as_numeric(row, number::truncate))),
    ("ceil ceiling", &[NUMERIC], NUMERIC, Decimal(|row| whole(row, RoundingMode::Ceiling))),
    ("ceil ceiling", &[Double], Double, Rows(|row| float(row, f64::ceil))),
    ("floor", &[NUMERIC], NUMERIC, Decimal(|row| whole(row, RoundingMode::Floor))),
    ("floor", &[Double], Double, Rows(|row| float(row, f64::floor))),
    ("sign signum", &[NUMERIC], Kind::numeric(1, 0, true), Rows(|row| approximate(row, sign))),
    ("sign signum", &[Double], Double, Rows(|row| float(row, sign))),
    ("trim_scale", &[NUMERIC], NUMERIC, Rows(|row| Ok(number::trimmed(row.numeric(0)?).into()))),
    ("width_bucket", &[NUMERIC, NUMERIC, NUMERIC, Bigint], Int, Rows(width_bucket)),
    ("^ power pow", DOUBLES, Double, Rows(|row| finite(row, row.double(0)?.powf(row.double(1)?)))),
    ("^ power pow", NUMERICS, NUMERIC, Approximate(power)),
    ("sqrt", &[Double], Double, Rows(|row| float(row, f64::sqrt))),
    ("sqrt", &[NUMERIC], NUMERIC, Rows(sqrt)),
    ("exp", &[Double], Double, Rows(|row| float(row, f64::exp))),
    ("exp", &[NUMERIC], NUMERIC, Approximate(|row| approximate(row, f64::exp))),
    ("ln", &[Double], Double, Rows(|row| float(row, f64::ln))),
    ("ln", &[NUMERIC], NUMERIC, Approximate(|row| rounded(row, ln(row.numeric(0)?)?))),
    ("log log10", &[Double], Double, Rows(|row| float(row, f64::log10))),
    ("log log10", &[NUMERIC], NUMERIC, Approximate(|row| rounded(row, ln(row.numeric(0)?)? / std::f64::consts::LN_10))),
    ("log", NUMERICS, NUMERIC, Approximate(|row| rounded(row, ln(row.numeric(1)?)? / ln(row.numeric(0)?)?))),
    ("log2", &[Double], Double, Rows(|row| float(row, f64::log2))),
    ("cbrt", &[Double], Double, Rows(|row| float(row, f64::cbrt))),
    ("degrees", &[Double], Double, Rows(|row| float(row, |value| value / 1_f64.to_radians()))),
    ("radians", &[Double], Double, Rows(|row| float(row, f64::to_radians))),
    ("sin", &[Double], Double, Rows(|row| float(row, f64::sin))),
    ("cos", &[Double], Double, Rows(|row| float(row, f64::cos))),
    ("tan", &[Double], Double, Rows(|row| float(row, f64::tan))),
    ("cot", &[Double], Double, Native(math::cot)),
    ("asin", &[Double], Double, Rows(|row| float(row, f64::asin))),
    ("acos", &[Double], Double, Rows(|row| float(row, f64::acos))),
    ("atan", &[Double], Double, Rows(|row| float(row, f64::atan))),
    ("atan2", DOUBLES, Double, Native(math::atan2)),
    ("sinh", &[Double], Double, Native(math::sinh)),
    ("cosh", &[Double], Double, Native(math::cosh)),
    ("tanh", &[Double], Double, Native(math::tanh)),
    ("asinh", &[Double], Double, Native(math::asinh)),
    ("acosh", &[Double], Double, Rows(|row| float(row, f64::acosh))),
    ("atanh", &[Double], Double, Rows(|row| float(row, f64::atanh))),
    ("pi", &[], Double, Native(math::pi)),
    ("random rand", &[], Double, Native(math::random)),
    ("isnan", &[Double], Bool, Native(math::isnan)),
    ("iszero", &[Double], Bool, Native(math::iszero)),
    ("nanvl", DOUBLES, Double, Native(math::nanvl)),
];

/// Plans a function of numerics with the digits that its result needs.
pub(super) fn decimal(name: &str, mut arguments: Vec<Typed>, compute: Compute) -> Typed {
    let digits = |argument: Option<&Typed>| argument?.kind.digits();
    let Some((left, right)) = digits(arguments.first()).zip(digits(arguments.last())) else {
        return scalar::strict(name, arguments, NUMERIC, compute);
    };
    let is_fixed = left.is_fixed && right.is_fixed;
    let (whole, scale, is_fixed) = match name {
        "*" => (left.whole + right.whole + 1, left.scale + right.scale, is_fixed),
        "+" | "-" | "%" | "mod" | "abs" => {
            (left.whole.max(right.whole) + 1, left.scale.max(right.scale), is_fixed)
        }
        _ => match arguments.get(1).map_or(Some(0), Typed::as_integer) {
            Some(decimals) => (left.whole + 1, u8::try_from(decimals.max(0)).unwrap_or(u8::MAX), true),
            None => (left.whole + 1, left.scale, false),
        },
    };
    let result = Kind::numeric(whole, scale, is_fixed);
    let by_rows = scalar::strict(name, arguments.clone(), result, compute);
    // Arrow is much faster, and exact if the result has room for all decimals.
    let has_room =
        result.digits().is_some_and(|digits| digits.scale == scale && (digits.whole == whole || !is_fixed));
    let kernel: Kernel = match (name, arguments.len(), has_room) {
        ("+", 2, true) => numeric::add,
        ("-", 2, true) => numeric::sub,
        ("*", 2, true) => numeric::mul,
        _ => return by_rows,
    };
    for argument in &mut arguments {
        if let (DataType::Decimal128(digits, scale), DataType::Decimal256(..)) =
            (argument.kind.data_type(), result.data_type())
        {
            argument.expr = cast(std::mem::take(&mut argument.expr), DataType::Decimal256(digits, scale));
        }
    }
    Typed { printed: by_rows.printed, ..scalar::kernel(name, arguments, result, kernel) }
}

fn checked(result: Option<impl Into<i64>>) -> Result<Value> {
    result.map(|result| Value::Int(result.into())).ok_or_else(overflow)
}

/// Only an argument that is not finite may have such a result.
fn finite(row: &Row<'_>, result: f64) -> Result<Value> {
    match result.is_finite()
        || row.values.iter().any(|value| matches!(value, Value::Double(value) if !value.is_finite()))
    {
        true => Ok(result.into()),
        false => exec_err!("overflow, or an argument for which a mathematical function is not defined"),
    }
}

fn float(row: &Row<'_>, function: fn(f64) -> f64) -> Result<Value> {
    finite(row, function(row.double(0)?))
}

pub(super) fn divisor(row: &Row<'_>) -> Result<f64> {
    if row.double(1)? == 0.0 { exec_err!("division by zero") } else { row.double(1) }
}

fn sign(value: f64) -> f64 {
    f64::from(i8::from(value > 0.0) - i8::from(value < 0.0))
}

fn as_numeric(row: &Row<'_>, function: fn(&BigDecimal, i64) -> BigDecimal) -> Result<Value> {
    Ok(number::to_double(&function(&number::from_double(row.double(0)?, f64::DIGITS)?, row.int(1)?))?.into())
}

fn approximate(row: &Row<'_>, function: fn(f64) -> f64) -> Result<Value> {
    rounded(row, function(number::to_double(row.numeric(0)?)?))
}

fn rounded(row: &Row<'_>, result: f64) -> Result<Value> {
    Ok(number::from_double(finite(row, result)?.double()?, f64::DIGITS)?.into())
}

fn ln(value: &BigDecimal) -> Result<f64> {
    match number::to_double(value)? {
        ..=0.0 => exec_err!("only a positive number has a logarithm"),
        0.5..2.0 => Ok(number::to_double(&(value - 1))?.ln_1p()),
        other => Ok(other.ln()),
    }
}

/// Gives a result the larger scale of the operands.
fn aligned(row: &Row<'_>, result: BigDecimal) -> Result<Value> {
    Ok(result.with_scale(scale(row.numeric(0)?).max(scale(row.numeric(1)?))).into())
}

fn multiply(row: &Row<'_>) -> Result<Value> {
    let (left, right) = (row.numeric(0)?, row.numeric(1)?);
    Ok((left * right).with_scale(scale(left) + scale(right)).into())
}

fn div(row: &Row<'_>) -> Result<BigDecimal> {
    number::truncated_quotient(row.numeric(0)?, row.numeric(1)?, 0)
}

fn whole(row: &Row<'_>, mode: RoundingMode) -> Result<Value> {
    Ok(row.numeric(0)?.with_scale_round(0, mode).into())
}

fn sqrt(row: &Row<'_>) -> Result<Value> {
    let value = row.numeric(0)?;

    let decimals = (QUOTIENT_DIGITS - 1 - 2 * number::leading_group(value)?.0).max(scale(value));
    number::sqrt(value, decimals).map(Value::Numeric)
}

fn power(row: &Row<'_>) -> Result<Value> {
    let (base, exponent) = (row.numeric(0)?, row.numeric(1)?);
    let Some(times) = exponent.to_i16().filter(|_| exponent.is_integer()) else {
        return rounded(row, number::to_double(base)?.powf(number::to_double(exponent)?));
    };
    let (count, decimals) = (times.unsigned_abs(), scale(base).max(QUOTIENT_DIGITS));
    let mut product =
        BigDecimal::new(base.as_bigint_and_scale().0.pow(count.into()), scale(base) * i64::from(count));
    if times < 0 {
        product = number::truncated_quotient(&1.into(), &product, decimals + 1)?;
    }
    Ok(number::round(&product, decimals).into())
}

fn width_bucket(row: &Row<'_>) -> Result<Value> {
    let (offset, width) = (row.numeric(0)? - row.numeric(1)?, row.numeric(2)? - row.numeric(1)?);
    let count @ 1.. = row.int(3)? else { return exec_err!("width_bucket needs at least one bucket") };
    let before =
        number::truncated_quotient(&(&offset * BigDecimal::from(count)), &width, 0)?.min(count.into());
    checked(if offset * width < 0 {
        Some(0)
    } else {
        before.to_i64().and_then(|before| before.checked_add(1))
    })
}
