//! Functions of arrays.

use std::cmp::Ordering;

use datafusion::error::Result;
use datafusion::logical_expr::{Expr, Operator};

use super::casts::{self, elements};
use super::catalog::Body::Rows;
use super::catalog::Overload;
use super::{Typed, catalog, json, scalar};
use crate::errors::{fit, invalid, unsupported};
use crate::values::Kind::{Array, Bigint, Int, Text};
use crate::values::json::{nested_key, quote};
use crate::values::{Kind, Row, Value};

#[rustfmt::skip]
pub(super) const OVERLOADS: &[Overload] = &[
    ("cardinality", &[Array(&Text)], Int, Rows(|row| fit(elements(row.value(0))?.len()).map(Value::Int))),
    ("array_to_string", &[Array(&Text), Text], Text, Rows(to_string)),
    ("string_to_array", &[Text, Text], Array(&Text), Rows(split)),
    ("[]", &[Array(&Text), Bigint], Text, Rows(element)),
];

pub(super) fn kind_of(element: Kind) -> Result<Kind> {
    element.array().map_or_else(|| unsupported("an array of arrays", "use jsonb_agg"), Ok)
}

pub(super) fn of_texts(texts: impl Iterator<Item = Option<String>>) -> Result<Value> {
    serde_json::to_string(&texts.collect::<Vec<_>>()).map(Value::Text).map_err(invalid)
}

/// Plans `ARRAY[…]`.
pub(crate) fn literal(values: Vec<Typed>) -> Result<Typed> {
    if values.is_empty() {
        return unsupported("an empty ARRAY[]", "write string_to_array('', ',')");
    }
    let (values, kind) = casts::unify(values)?;
    let texts = values.into_iter().map(casts::output).collect::<Result<_>>()?;
    Ok(scalar::lenient("array", texts, kind_of(kind)?, json::array))
}

/// Plans `value[index]`.
pub(crate) fn subscript(value: Typed, index: Typed) -> Result<Typed> {
    match value.kind {
        Array(element) => casts::convert(catalog::call("[]", vec![value, index])?, *element),
        Kind::Jsonb => catalog::call("->", vec![value, index]),
        other => unsupported(format!("a subscript of {other}"), "use an array or a jsonb value"),
    }
}

fn element(row: &Row<'_>) -> Result<Value> {
    let Ok(position) = fit::<usize>(row.int(1)?.saturating_sub(1)) else { return Ok(Value::Null) };
    Ok(elements(row.value(0))?.into_iter().nth(position).flatten().into())
}

/// Returns a text that sorts as the array does: by its elements, of which NULL is the largest.
pub(super) fn key(row: &Row<'_>) -> Result<Value> {
    let kind = if let Array(element) = row.kind(0) { *element } else { Text };
    let key = |text: Option<String>| match text.map(|text| casts::parse(&text, kind)).transpose()? {
        None | Some(Value::Null) => Ok("9".to_owned()),
        Some(Value::Bool(value)) => nested_key(&value.to_string()),
        Some(Value::Int(value)) => nested_key(&value.to_string()),
        Some(Value::Numeric(value)) => nested_key(&value.to_plain_string()),
        Some(Value::Interval(value)) => nested_key(&value.length_us().to_string()),
        Some(Value::Double(value)) => {
            let magnitude = value.abs().to_bits().cast_signed();
            nested_key(&if value < 0.0 { -magnitude } else { magnitude }.to_string())
        }
        Some(Value::Text(json)) if kind == Kind::Jsonb => nested_key(&json),
        Some(Value::Text(text)) => {
            nested_key(&quote(if kind == Kind::Char { text.trim_end() } else { &text }))
        }
    };
    elements(row.value(0))?.into_iter().map(key).collect::<Result<String>>().map(Value::Text)
}

/// Plans `value operator ANY (array)`.
pub(crate) fn any(value: Typed, operator: Operator, array: Typed) -> Result<Expr> {
    let element = match array.kind {
        _ if matches!(operator, Operator::IsDistinctFrom | Operator::IsNotDistinctFrom) => {
            return unsupported("<=> with an array", "use =");
        }
        Array(element) if [*element, value.kind].into_iter().all(is_ordered_as_stored) => *element,
        _ => return unsupported("ANY or ALL of this value", "compare with a subquery or ARRAY[…]"),
    };
    let [value, _] = casts::unify_pair(value, Typed::constant(Value::Null, element)?)?;
    let signs = if operator == Operator::NotEq { "<>".to_owned() } else { operator.to_string() };
    Ok(scalar::lenient("any", vec![value, Typed::string(&signs), array], Kind::Bool, any_element).expr)
}

fn is_ordered_as_stored(kind: Kind) -> bool {
    !matches!(kind, Kind::Real | Kind::Char | Kind::Interval | Kind::Json | Kind::Jsonb)
}

fn any_element(row: &Row<'_>) -> Result<Value> {
    if row.value(2).is_null() {
        return Ok(Value::Null);
    }
    let mut otherwise = Value::Bool(false);
    for element in elements(row.value(2))? {
        let element = element.map_or(Ok(Value::Null), |text| casts::parse(&text, row.kind(0)))?;
        match order(row.value(0), &element) {
            Some(sign) if row.text(1)?.contains(sign) => return Ok(true.into()),
            Some(_) => {}
            None => otherwise = Value::Null,
        }
    }
    Ok(otherwise)
}

fn order(left: &Value, right: &Value) -> Option<char> {
    let order = match (left, right) {
        (Value::Bool(left), Value::Bool(right)) => left.cmp(right),
        (Value::Int(left), Value::Int(right)) => left.cmp(right),
        (Value::Numeric(left), Value::Numeric(right)) => left.cmp(right),
        (Value::Double(left), Value::Double(right)) => left.total_cmp(right),
        (Value::Text(left), Value::Text(right)) => left.cmp(right),
        _ => return None,
    };
    Some(match order {
        Ordering::Less => '<',
        Ordering::Equal => '=',
        Ordering::Greater => '>',
    })
}

fn split(row: &Row<'_>) -> Result<Value> {
    let parts: Vec<&str> = match (row.text(0)?, row.text(1)?) {
        ("", _) => Vec::new(),
        (text, "") => vec![text],
        (text, separator) => text.split(separator).collect(),
    };
    of_texts(parts.into_iter().map(|part| Some(part.to_owned())))
}

fn to_string(row: &Row<'_>) -> Result<Value> {
    Ok(elements(row.value(0))?.into_iter().flatten().collect::<Vec<_>>().join(row.text(1)?).into())
}
