//! Conversions between types.

use bigdecimal::{BigDecimal, ToPrimitive as _};
use datafusion::common::{exec_err, plan_err};
use datafusion::error::Result;

use super::{Typed, scalar};
use crate::errors::{invalid, overflow, unsupported};
use crate::values::Kind::{
    self, Array, Bigint, Bool, Date, Double, Int, Json, Jsonb, Numeric, Real, Text, Time, Timestamp,
    Timestamptz, Unknown,
};
use crate::values::{Interval, NUMERIC, Row, Value, bytes, json, number, time};

pub(crate) fn convert(value: Typed, to: Kind) -> Result<Typed> {
    Ok(match (value.kind, to) {
        (from, _) if from == to => value,
        (Unknown, _) if value.as_str().is_none() => Typed {
            printed: to.has_varying_scale().then_some(value.expr),
            ..Typed::constant(Value::Null, to)?
        },
        (Unknown, Numeric(_)) => convert(to_numeric(value)?, to)?,
        (Unknown, _) => Typed::constant(parse(value.as_str().unwrap_or_default(), to)?, to)?,
        (Int | Bigint, Int | Bigint)
        | (Real, Double)
        | (Timestamp | Timestamptz, Timestamp | Timestamptz)
        | (Text, Kind::Char)
        | (Array(Int | Bigint), Array(Int | Bigint))
        | (Json, Jsonb) => Typed::new(value.expr, to),
        (Int | Bigint, Double) | (Timestamp | Timestamptz, Date) => Typed::stored_as(value.expr, to),
        (from, Numeric(wide)) if from.digits().is_some_and(|own| own.scale <= wide.scale) => {
            let printed = to.has_varying_scale().then(|| printed(&value)).flatten();
            let fits = from.digits().is_some_and(|own| own.whole <= wide.whole);
            let converted = if fits {
                Typed::stored_as(value.expr, to)
            } else {
                scalar::strict("cast", vec![value], to, cast_row)
            };
            Typed { printed, ..converted }
        }
        (from, Text) if from.has_varying_scale() => match value.printed {
            Some(printed) => Typed::new(printed, Text),
            None => {
                return unsupported(
                    "the text of a numeric whose trailing zeros are not known",
                    "write round(x, 2) or to_char(x, 'FM9990.00')",
                );
            }
        },
        (Kind::Char, _) => convert(super::call("rtrim", vec![Typed::new(value.expr, Text)])?, to)?,
        (Bool, Double) => Typed::stored_as(value.expr, to),
        (Json, Text) => return unsupported("the text of a json value", "use jsonb"),
        (from, _) if is_castable(from, to) => scalar::strict(
            &format!("{from} to {to}"),
            vec![value],
            to,
            if to == NUMERIC { unrounded_row } else { cast_row },
        ),
        (from, _) => {
            return unsupported(
                format!("a cast from {from} to {to}"),
                "use extract, to_timestamp, or a cast to text first",
            );
        }
    })
}

fn is_castable(from: Kind, to: Kind) -> bool {
    matches!(
        (from, to),
        (Text, _)
            | (_, Text)
            | (Bool, Int | Bigint)
            | (Int | Bigint | Jsonb, Bool)
            | (Date, Timestamp | Timestamptz)
            | (Timestamp | Timestamptz, Time)
    ) || (from.is_number() || from == Jsonb) && to.is_number()
}

pub(super) fn printed(value: &Typed) -> Option<datafusion::logical_expr::Expr> {
    convert(value.clone(), Text).ok().map(|text| text.expr)
}

/// Converts to a numeric that has all the digits of the value.
pub(crate) fn to_numeric(value: Typed) -> Result<Typed> {
    match (value.as_str(), value.as_integer()) {
        (Some(text), _) if value.kind != Jsonb => Typed::numeric(text),
        (_, Some(integer)) => Typed::numeric(&integer.to_string()),
        _ => {
            let to = value.kind.digits().map_or(NUMERIC, Numeric);
            convert(value, to)
        }
    }
}

/// Converts values to their common type, and returns it too.
pub(crate) fn unify(mut values: Vec<Typed>) -> Result<(Vec<Typed>, Kind)> {
    if values.iter().any(|value| matches!(value.kind, Numeric(_))) {
        let exact = |value: Typed| match value.kind == Unknown && value.as_str().is_some()
            || value.as_integer().is_some()
        {
            true => to_numeric(value),
            false => Ok(value),
        };
        values = values.into_iter().map(exact).collect::<Result<_>>()?;
    }
    // A JSON column beside text that is not JSON, as in `coalesce(tags, '')`, is text.
    let is_json_column = |value: &Typed| value.kind == Jsonb && value.expr.try_as_col().is_some();
    let is_text =
        |value: &Typed| value.kind == Text || value.as_str().is_some_and(|text| json::parse(text).is_err());
    if values.iter().any(is_json_column) && values.iter().any(is_text) {
        values.iter_mut().filter(|value| is_json_column(value)).for_each(|value| value.kind = Text);
    }
    let common = values.iter().try_fold(Unknown, |common, value| match common.common(value.kind) {
        Some(common) => Ok(common),
        None => plan_err!("the types {common} and {} do not match: cast one to the other", value.kind),
    })?;
    let common = if common == Unknown { Text } else { common };
    Ok((values.into_iter().map(|value| convert(value, common)).collect::<Result<_>>()?, common))
}

pub(crate) fn unify_pair(left: Typed, right: Typed) -> Result<[Typed; 2]> {
    unify(vec![left, right])?.0.try_into().map_err(|_| invalid("expected two values"))
}

/// Returns NULL where a text is not a value of the type, and otherwise the text.
pub(crate) fn if_valid(text: Typed, kind: Kind) -> Result<Typed> {
    Ok(scalar::lenient("if_valid", vec![text, Typed::constant(Value::Null, kind)?], Text, |row| {
        Ok(row.text(0).ok().filter(|text| parse(text, row.kind(1)).is_ok()).map(str::to_owned).into())
    }))
}

fn cast_row(row: &Row<'_>) -> Result<Value> {
    Ok(match (row.value(0), row.result) {
        (value, Text) => text(value, row.kind(0))?.into(),
        (_, Numeric(digits)) => match unrounded_row(row)? {
            Value::Numeric(value) => number::round(&value, digits.scale.into()).into(),
            other => other,
        },
        (Value::Text(json), Int | Bigint) if row.kind(0) == Jsonb => integer(&number::parse(json)?)?,
        (Value::Text(text), to) => parse(text, to)?,
        (Value::Bool(value), _) => i64::from(*value).into(),
        (Value::Int(value), Bool) => (*value != 0).into(),
        (Value::Int(value), Real) => real(*value as f64)?,
        (Value::Numeric(value), Double) => number::to_double(value)?.into(),
        (Value::Numeric(value), Real) => real(number::to_double(value)?)?,
        (Value::Numeric(value), _) => integer(value)?,
        (Value::Double(value), Real) => real(*value)?,
        (Value::Double(value), _) => number::nearest(*value)?.into(),
        (time, _) => time.clone(),
    })
}

fn unrounded_row(row: &Row<'_>) -> Result<Value> {
    Ok(Value::Numeric(match row.value(0) {
        Value::Int(value) => (*value).into(),
        Value::Double(value) => {
            number::from_double(*value, if row.kind(0) == Real { f32::DIGITS } else { f64::DIGITS })?
        }
        Value::Text(text) => number::parse(text)?,
        other => other.numeric()?.clone(),
    }))
}

fn integer(value: &BigDecimal) -> Result<Value> {
    number::round(value, 0).to_i64().map(Value::Int).ok_or_else(overflow)
}

fn real(value: f64) -> Result<Value> {
    Ok(f64::from(number::to_real(value)?).into())
}

pub(super) fn parse(text: &str, kind: Kind) -> Result<Value> {
    let malformed = || exec_err!("'{text}' is not a valid {kind}");
    match kind {
        Bool => match text.trim().to_ascii_lowercase().as_str() {
            "t" | "tr" | "tru" | "true" | "y" | "ye" | "yes" | "on" | "1" => Ok(true.into()),
            "f" | "fa" | "fal" | "fals" | "false" | "n" | "no" | "of" | "off" | "0" => Ok(false.into()),
            _ => malformed(),
        },
        Int | Bigint => text.trim().parse().map(Value::Int).or_else(|_| malformed()),
        Numeric(_) => number::parse(text).map(Value::Numeric),
        Real => real(parse(text, Double)?.double()?),
        Double => match text.trim().parse::<f64>() {
            Ok(value) if value.is_finite() || !text.contains(char::is_numeric) => Ok(value.into()),
            _ => malformed(),
        },
        Date | Time | Timestamp | Timestamptz => time::parse(text, kind).map(Value::Int),
        Kind::Interval => Interval::parse(text).map(Value::Interval),
        Json | Jsonb => json::parse(text).map(Value::Text),
        Array(_) => unsupported("an array as text", "write ARRAY[…]"),
        Kind::Bytea => Ok(bytes::text(&bytes::parse(text)?).into()),
        Unknown | Text | Kind::Char => Ok(text.to_owned().into()),
    }
}

pub(super) fn text(value: &Value, kind: Kind) -> Result<String> {
    Ok(match kind {
        Bool => value.bool()?.to_string(),
        Int | Bigint => value.int()?.to_string(),
        Numeric(_) => value.numeric()?.to_plain_string(),
        Real => number::float_text(number::to_real(value.double()?)?, f32::DIGITS),
        Double => number::float_text(value.double()?, f64::DIGITS),
        Date | Time | Timestamp | Timestamptz => time::text(value.int()?, kind)?,
        Kind::Interval => value.interval()?.to_string(),
        Jsonb => json::canonical(value.text()?)?,
        Array(_) => {
            format!("{{{}}}", elements(value)?.into_iter().map(element_text).collect::<Vec<_>>().join(","))
        }
        Unknown | Text | Kind::Char | Kind::Bytea | Json => value.text()?.to_owned(),
    })
}

/// Converts to text as `concat` and arrays do, where a boolean is one letter and padding stays.
pub(super) fn output(value: Typed) -> Result<Typed> {
    match value.kind {
        Bool => Ok(scalar::strict("letter", vec![value], Text, |row| {
            Ok(if row.bool(0)? { "t" } else { "f" }.to_owned().into())
        })),
        Kind::Char => Ok(Typed::new(value.expr, Text)),
        _ => convert(value, Text),
    }
}

pub(super) fn elements(array: &Value) -> Result<Vec<Option<String>>> {
    serde_json::from_str(array.text()?).map_err(invalid)
}

fn element_text(element: Option<String>) -> String {
    let Some(text) = element else { return "NULL".to_owned() };
    let is_special = |next: char| next.is_ascii_whitespace() || "{},\"\\".contains(next);
    match text.is_empty() || text.eq_ignore_ascii_case("null") || text.contains(is_special) {
        true => format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"")),
        false => text,
    }
}
