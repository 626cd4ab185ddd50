//! PostgreSQL's `jsonb_build_object` and `->>`. A JSON value is text whose field is marked as JSON.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use datafusion::arrow::array::{ArrayRef, StringViewBuilder};
use datafusion::arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::{DFSchema, exec_err, plan_err};
use datafusion::error::Result;
use datafusion::logical_expr::planner::{ExprPlanner, PlannerResult, RawBinaryExpr};
use datafusion::logical_expr::{
    ColumnarValue, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use datafusion::sql::sqlparser::ast::BinaryOperator;
use serde_json::value::RawValue;

use crate::cells::Cells;

const MARK: &str = "only1mcp.json";

pub(crate) fn field(name: &str) -> Field {
    Field::new(name, DataType::Utf8View, true)
        .with_metadata(HashMap::from([(MARK.to_owned(), String::new())]))
}

pub(crate) fn is_json(field: &Field) -> bool {
    *field.data_type() == DataType::Utf8View && field.metadata().contains_key(MARK)
}

pub(crate) fn write_string(text: String, out: &mut String) {
    out.push_str(&serde_json::Value::String(text).to_string());
}

/// Computes a text for each row from the cells of a call's arguments.
fn map_rows(
    call: ScalarFunctionArgs,
    compute: impl Fn(&[Cells<'_>], usize) -> Result<Option<String>>,
) -> Result<ColumnarValue> {
    let arrays: Vec<ArrayRef> =
        call.args.iter().map(|value| value.to_array(call.number_rows)).collect::<Result<_>>()?;
    let cells = arrays.iter().zip(&call.arg_fields).map(|(array, field)| Cells::new(array, field));
    let cells: Vec<Cells<'_>> = cells.collect::<Result<_>>()?;
    let mut texts = StringViewBuilder::with_capacity(call.number_rows);
    for row in 0..call.number_rows {
        texts.append_option(compute(&cells, row)?);
    }
    Ok(ColumnarValue::Array(Arc::new(texts.finish())))
}

pub(crate) fn build_object() -> ScalarUDF {
    ScalarUDF::from(BuildObject(Signature::variadic_any(Volatility::Immutable)))
        .with_aliases(["json_build_object"])
}

#[derive(PartialEq, Eq, Hash, Debug)]
struct BuildObject(Signature);

impl ScalarUDFImpl for BuildObject {
    fn name(&self) -> &str {
        "jsonb_build_object"
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Utf8View)
    }

    fn return_field_from_args(&self, arguments: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        if !arguments.arg_fields.len().is_multiple_of(2) {
            return plan_err!("jsonb_build_object takes pairs of a key and a value");
        }
        Ok(Arc::new(field(self.name())))
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> Result<ColumnarValue> {
        map_rows(call, |cells, row| {
            let mut object = String::from("{");
            for [key, value] in cells.as_chunks().0 {
                let Some(key) = key.text(row)? else {
                    return exec_err!("a key of jsonb_build_object is NULL");
                };
                object.push_str(if object.len() > 1 { "," } else { "" });
                write_string(key, &mut object);
                object.push(':');
                value.write_json(row, &mut object)?;
            }
            Ok(Some(object + "}"))
        })
    }
}

/// Plans `object ->> 'key'`.
#[derive(Debug)]
pub(crate) struct MemberOperator;

impl ExprPlanner for MemberOperator {
    fn plan_binary_op(&self, expr: RawBinaryExpr, _: &DFSchema) -> Result<PlannerResult<RawBinaryExpr>> {
        if expr.op != BinaryOperator::LongArrow {
            return Ok(PlannerResult::Original(expr));
        }
        let function = ScalarUDF::from(Member(Signature::string(2, Volatility::Immutable)));
        Ok(PlannerResult::Planned(function.call(vec![expr.left, expr.right])))
    }
}

#[derive(PartialEq, Eq, Hash, Debug)]
struct Member(Signature);

impl ScalarUDFImpl for Member {
    fn name(&self) -> &str {
        "jsonb_object_field_text"
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Utf8View)
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> Result<ColumnarValue> {
        map_rows(call, |cells, row| {
            let [object, key] = cells else { return exec_err!("->> takes two operands") };
            let Some((object, key)) = object.text(row)?.zip(key.text(row)?) else { return Ok(None) };
            // Members stay unparsed, so that a number keeps its digits.
            let members: BTreeMap<String, &RawValue> = serde_json::from_str(&object).unwrap_or_default();
            Ok(members.get(&key).and_then(|member| {
                serde_json::from_str::<Option<String>>(member.get())
                    .unwrap_or_else(|_| Some(member.get().to_owned()))
            }))
        })
    }
}
