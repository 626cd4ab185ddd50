//! Numerics and floats. The scale of a `BigDecimal` is the number of decimals that PostgreSQL prints.

use std::fmt::{Display, LowerExp};

use bigdecimal::num_bigint::BigInt;
use bigdecimal::{BigDecimal, Signed as _, ToPrimitive as _, Zero as _};
use datafusion::arrow::datatypes::i256;
use datafusion::common::exec_err;
use datafusion::error::Result;

use super::Digits;
use crate::errors::{fit, invalid, overflow, unsupported};

/// The significant digits that a quotient has at least.
pub(crate) const QUOTIENT_DIGITS: i64 = 16;
const EXPONENT_MAX: i64 = 1_000;

pub(crate) fn parse(text: &str) -> Result<BigDecimal> {
    let text = text.trim();
    match (text.parse::<BigDecimal>(), text.parse::<f64>()) {
        (Ok(value), Ok(_)) if (-EXPONENT_MAX..=EXPONENT_MAX).contains(&scale(&value)) => {
            Ok(value.with_scale(scale(&value).max(0)))
        }
        (_, Ok(_)) => unsupported(format!("the numeric {text}"), "use double precision"),
        _ => exec_err!("'{text}' is not a valid number"),
    }
}

pub(crate) fn scale(value: &BigDecimal) -> i64 {
    value.fractional_digit_count()
}

pub(crate) fn trimmed(value: &BigDecimal) -> BigDecimal {
    let value = value.normalized();
    value.with_scale(scale(&value).max(0))
}

/// Rounds halves away from zero.
pub(crate) fn round(value: &BigDecimal, decimals: i64) -> BigDecimal {
    let decimals = decimals.clamp(-EXPONENT_MAX, EXPONENT_MAX);
    match decimals < scale(value) {
        true => truncate(
            &(value + BigDecimal::new(if value.is_negative() { -5 } else { 5 }.into(), decimals + 1)),
            decimals,
        ),
        false => value.with_scale(decimals),
    }
}

pub(crate) fn truncate(value: &BigDecimal, decimals: i64) -> BigDecimal {
    let decimals = decimals.clamp(-EXPONENT_MAX, EXPONENT_MAX);
    value.with_scale(decimals).with_scale(decimals.max(0))
}

/// Returns the integer that stores a value in a decimal array.
pub(super) fn units(value: &BigDecimal, digits: Digits) -> Result<i256> {
    let rounded = round(value, digits.scale.into());
    let length: i64 = fit(rounded.digits())?;
    if length < QUOTIENT_DIGITS && rounded != *value {
        return unsupported(
            format!("a numeric with more than {} decimals", digits.scale),
            "use double precision",
        );
    }
    if length > i64::from(digits.whole + digits.scale) {
        return Err(overflow());
    }
    let mut bytes = rounded.as_bigint_and_scale().0.to_signed_bytes_le();
    bytes.resize(size_of::<i256>(), if rounded.is_negative() { u8::MAX } else { 0 });
    fit(bytes).map(i256::from_le_bytes)
}

/// Returns the position and the value of the first digit in base 10,000, by which PostgreSQL chooses a scale.
pub(crate) fn leading_group(value: &BigDecimal) -> Result<(i64, BigInt)> {
    let position = match value.is_zero() {
        true => 0,
        false => (fit::<i64>(value.digits())? - scale(value) - 1).div_euclid(4),
    };
    Ok((position, value.with_scale(-4 * position).into_bigint_and_scale().0.abs()))
}

pub(crate) fn divide(left: &BigDecimal, right: &BigDecimal) -> Result<BigDecimal> {
    let (upper, lower) = (leading_group(left)?, leading_group(right)?);
    let position = upper.0 - lower.0 - i64::from(upper.1 <= lower.1);
    let decimals = (QUOTIENT_DIGITS - 4 * position).max(scale(left)).max(scale(right));
    Ok(round(&truncated_quotient(left, right, decimals + 1)?, decimals))
}

pub(crate) fn truncated_quotient(left: &BigDecimal, right: &BigDecimal, decimals: i64) -> Result<BigDecimal> {
    if right.is_zero() {
        return exec_err!("division by zero");
    }
    let dividend = left.with_scale(decimals + scale(right)).into_bigint_and_scale().0;
    Ok(BigDecimal::new(dividend / right.as_bigint_and_scale().0.as_ref(), decimals))
}

pub(crate) fn sqrt(value: &BigDecimal, decimals: i64) -> Result<BigDecimal> {
    if value.is_negative() {
        return exec_err!("a negative number has no square root");
    }
    let root = value.with_scale(2 * (decimals + 1)).into_bigint_and_scale().0.sqrt();
    Ok(round(&BigDecimal::new(root, decimals + 1), decimals))
}

pub(crate) fn to_double(value: &BigDecimal) -> Result<f64> {
    let (units, scale) = value.as_bigint_and_scale();
    match (units.to_i64(), u32::try_from(scale)) {
        // Both operands are exact, so the quotient is rounded correctly.
        (Some(units), Ok(scale @ ..=18)) if units.unsigned_abs() < 1 << f64::MANTISSA_DIGITS => {
            Ok(units as f64 / 10_i64.pow(scale) as f64)
        }
        _ => format!("{units}e{}", -scale).parse().map_err(invalid),
    }
}

pub(crate) fn from_double(value: f64, significant: u32) -> Result<BigDecimal> {
    Ok(trimmed(&parse(&format!("{value:.*e}", significant as usize - 1))?))
}

/// Rounds halves to the even neighbor.
pub(crate) fn nearest(value: f64) -> Result<i64> {
    value.round_ties_even().to_i64().ok_or_else(overflow)
}

pub(crate) fn to_real(value: f64) -> Result<f32> {
    value
        .to_f32()
        .filter(|real| real.is_finite() == value.is_finite() && real.is_zero() == value.is_zero())
        .ok_or_else(overflow)
}

/// Prints a float, with an exponent if it is small or has more than `digits` whole digits.
pub(crate) fn float_text(value: impl Display + LowerExp, digits: u32) -> String {
    let scientific = format!("{value:e}");
    match scientific.split_once('e').map(|(mantissa, exponent)| (mantissa, exponent.parse::<i64>())) {
        Some((mantissa, Ok(exponent))) if !(-4..digits.into()).contains(&exponent) => {
            format!("{mantissa}e{exponent:+03}")
        }
        _ => value.to_string().replace("inf", "Infinity"),
    }
}
