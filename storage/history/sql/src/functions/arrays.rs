//! Functions of the arrays that `array_agg` and `regexp_match` return.

use std::cmp::Ordering;

use datafusion::error::Result;
use datafusion::logical_expr::{Expr, Operator};

use super::casts::{self, elements};
use super::{Typed, scalar};
use crate::errors::{fit, unsupported};
use crate::values::{Kind, Row, Value};

/// Plans `value operator ANY (array)`.
pub(crate) fn any(value: Typed, operator: Operator, array: Typed) -> Result<Expr> {
    let element = match array.kind {
        _ if matches!(operator, Operator::IsDistinctFrom | Operator::IsNotDistinctFrom) => {
            return unsupported("<=> with an array", "use =");
        }
        Kind::Array(element) if *element != Kind::Unknown && value.kind != Kind::Real => *element,
        _ => return unsupported("ANY or ALL of this value", "compare with a subquery or ARRAY[…]"),
    };
    let [value, _] = casts::unify_pair(value, Typed::constant(Value::Null, element)?)?;
    let signs = if operator == Operator::NotEq { "<>".to_owned() } else { operator.to_string() };
    Ok(scalar::lenient("any", vec![value, Typed::string(&signs), array], Kind::Bool, any_element).expr)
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

pub(super) fn cardinality(row: &Row<'_>) -> Result<Value> {
    fit(elements(row.value(0))?.len()).map(Value::Int)
}

pub(super) fn to_string(row: &Row<'_>) -> Result<Value> {
    Ok(elements(row.value(0))?.into_iter().flatten().collect::<Vec<_>>().join(row.text(1)?).into())
}
