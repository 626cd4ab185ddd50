//! Functions that return rows. Each column is computed as an array, which the planner expands.

use std::sync::Arc;

use datafusion::arrow::array::{ListBuilder, StringViewBuilder};
use datafusion::arrow::datatypes::DataType;
use datafusion::common::exec_err;
use datafusion::error::Result;
use datafusion::logical_expr::{ColumnarValue, Expr, Volatility, create_udf};

use super::arrays::of_texts;
use super::casts::{self, elements};
use super::catalog::Body::Rows;
use super::catalog::Overload;
use super::json::unquoted;
use super::{Typed, catalog, scalar};
use crate::errors::unsupported;
use crate::values::Kind::{Array, Bigint, Int, Interval, Jsonb, Text, Timestamp, Timestamptz};
use crate::values::{Kind, NUMERIC, Row, Value, json};

/// As many as a result can have.
const SERIES_ROWS_MAX: usize = 1_000_000;

#[rustfmt::skip]
pub(super) const OVERLOADS: &[Overload] = &[
    ("generate_series", &[Int, Int, Int], Array(&Int), Rows(series)),
    ("generate_series", &[Bigint, Bigint, Bigint], Array(&Bigint), Rows(series)),
    ("generate_series", &[NUMERIC, NUMERIC, NUMERIC], Array(&NUMERIC), Rows(series)),
    ("generate_series", &[Timestamptz, Timestamptz, Interval], Array(&Timestamptz), Rows(series)),
    ("generate_series", &[Timestamp, Timestamp, Interval], Array(&Timestamp), Rows(series)),
    ("jsonb_object_keys", &[Jsonb], Array(&Text), Rows(|row| of_texts(members(row)?.into_iter().map(|(key, _)| Some(key))))),
    ("jsonb_each", &[Jsonb], Array(&Jsonb), Rows(member_values)),
    ("jsonb_each_text", &[Jsonb], Array(&Text), Rows(member_values)),
    ("jsonb_array_elements", &[Jsonb], Array(&Jsonb), Rows(items)),
    ("jsonb_array_elements_text", &[Jsonb], Array(&Text), Rows(items)),
];

/// A column of a function's rows.
pub(crate) struct SetColumn {
    /// Without one, the column is named after the table or the function.
    pub(crate) name: Option<&'static str>,
    pub(crate) array: Typed,
}

/// Returns `None` if `name` does not return rows.
pub(crate) fn columns(name: &str, arguments: &[Typed]) -> Result<Option<Vec<SetColumn>>> {
    let column = |name, function, arguments: &[Typed]| {
        catalog::call(function, arguments.to_vec()).map(|array| SetColumn { name, array })
    };
    Ok(Some(match (name, arguments) {
        ("unnest", [_, ..]) if arguments.iter().all(|array| matches!(array.kind, Array(_))) => {
            arguments.iter().map(|array| SetColumn { name: None, array: array.clone() }).collect()
        }
        ("unnest", _) => {
            return unsupported("unnest of this value", "pass an array, or use jsonb_array_elements");
        }
        ("generate_series", [first, last]) => {
            vec![column(None, name, &[first.clone(), last.clone(), Typed::integer(1)])?]
        }
        ("generate_series" | "jsonb_object_keys", _) => vec![column(None, name, arguments)?],
        ("jsonb_each" | "jsonb_each_text", _) => {
            vec![
                column(Some("key"), "jsonb_object_keys", arguments)?,
                column(Some("value"), name, arguments)?,
            ]
        }
        ("jsonb_array_elements" | "jsonb_array_elements_text", _) => {
            vec![column(Some("value"), name, arguments)?]
        }
        _ => return Ok(None),
    }))
}

/// Returns the column of `WITH ORDINALITY`.
pub(crate) fn ordinality(columns: &[SetColumn]) -> Result<SetColumn> {
    let lengths = columns.iter().map(|column| catalog::call("cardinality", vec![column.array.repeated()?]));
    let rows = casts::convert(super::call("greatest", lengths.collect::<Result<_>>()?)?, Bigint)?;
    let array = catalog::call("generate_series", vec![Typed::integer(1), rows, Typed::integer(1)])?;
    Ok(SetColumn { name: Some("ordinality"), array })
}

/// Returns an element of the array, which stands for each of them until the planner has expanded it.
pub(crate) fn each_element(array: Typed) -> Result<Typed> {
    let element = if let Array(element) = array.kind { *element } else { Kind::Unknown };
    let text = scalar::lenient("each_element", vec![array], Text, |_| {
        unsupported("a function that returns rows in this place", "call it in FROM")
    });
    casts::convert(text, element)
}

/// If `expr` stands for each element of an array, returns them as an Arrow list.
pub(crate) fn list_of(expr: &Expr) -> Option<Expr> {
    let Expr::ScalarFunction(call) = expr else { return None };
    (call.name() == "each_element").then(|| {
        let result = DataType::new_list(DataType::Utf8View, true);
        create_udf("list", vec![DataType::Utf8View], result, Volatility::Immutable, Arc::new(list))
            .call(call.args.clone())
    })
}

fn list(arguments: &[ColumnarValue]) -> Result<ColumnarValue> {
    let mut lists = ListBuilder::new(StringViewBuilder::new());
    for arrays in ColumnarValue::values_to_arrays(arguments)? {
        for row in 0..arrays.len() {
            let array = Value::read(&arrays, row, Text)?;
            lists.append_value(if array.is_null() { Vec::new() } else { elements(&array)? });
        }
    }
    Ok(ColumnarValue::Array(Arc::new(lists.finish())))
}

fn series(row: &Row<'_>) -> Result<Value> {
    let (mut next, mut texts) = (row.value(0).clone(), Vec::new());
    loop {
        let (direction, remaining, following) = match (&next, row.value(2)) {
            (Value::Numeric(value), Value::Numeric(step)) => {
                (step.cmp(&0.into()), row.numeric(1)?.cmp(value), Some((value + step).into()))
            }
            (value, Value::Interval(step)) => (
                step.length_us().cmp(&0),
                row.int(1)?.cmp(&value.int()?),
                step.after(value.int()?).ok().map(Value::Int),
            ),
            (value, step) => (
                step.int()?.cmp(&0),
                row.int(1)?.cmp(&value.int()?),
                value.int()?.checked_add(step.int()?).map(Value::Int),
            ),
        };
        if direction.is_eq() {
            return exec_err!("the step of generate_series cannot be zero");
        }
        if remaining == direction.reverse() {
            break;
        }
        if texts.len() == SERIES_ROWS_MAX {
            return unsupported(
                format!("a series of more than {SERIES_ROWS_MAX} values"),
                "use a larger step",
            );
        }
        texts.push(Some(casts::text(&next, row.kind(0))?));
        let Some(following) = following else { break };
        next = following;
    }
    of_texts(texts.into_iter())
}

/// Returns the members in the order of `jsonb`, in which shorter keys come first.
fn members<'r>(row: &'r Row<'_>) -> Result<Vec<(String, &'r str)>> {
    let Some(members) = json::members(row.text(0)?) else {
        return exec_err!("the JSON value is not an object");
    };
    let mut members: Vec<_> = members.into_iter().map(|(key, value)| (key, value.get())).collect();
    members.sort_by_key(|(key, _)| key.len());
    Ok(members)
}

fn member_values(row: &Row<'_>) -> Result<Value> {
    of_json(members(row)?.into_iter().map(|(_, value)| value), row.result)
}

fn items(row: &Row<'_>) -> Result<Value> {
    let Some(items) = json::items(row.text(0)?) else { return exec_err!("the JSON value is not an array") };
    of_json(items.into_iter().map(|item| item.get()), row.result)
}

fn of_json<'v>(values: impl Iterator<Item = &'v str>, result: Kind) -> Result<Value> {
    let text =
        |value: &str| if result == Array(&Text) { unquoted(value, true) } else { Ok(Some(value.to_owned())) };
    of_texts(values.map(text).collect::<Result<Vec<_>>>()?.into_iter())
}
