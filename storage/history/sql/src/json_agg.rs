//! PostgreSQL's `jsonb_agg`. It applies its own `ORDER BY`, because DataFusion does not sort the input of an aggregate.

use std::fmt::Write as _;
use std::sync::Arc;

use datafusion::arrow::array::{ArrayRef, AsArray as _};
use datafusion::arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::arrow::row::{RowConverter, SortField};
use datafusion::common::{exec_datafusion_err, plan_err};
use datafusion::error::Result;
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, Signature, Volatility};
use datafusion::scalar::ScalarValue;

use crate::cells::Cells;
use crate::json;

pub(crate) fn aggregate() -> AggregateUDF {
    AggregateUDF::from(Aggregate(Signature::any(1, Volatility::Immutable))).with_aliases(["json_agg"])
}

#[derive(PartialEq, Eq, Hash, Debug)]
struct Aggregate(Signature);

impl AggregateUDFImpl for Aggregate {
    fn name(&self) -> &str {
        "jsonb_agg"
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Utf8View)
    }

    fn return_field(&self, _: &[FieldRef]) -> Result<FieldRef> {
        Ok(Arc::new(json::field(self.name())))
    }

    fn state_fields(&self, arguments: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        Ok(vec![Arc::new(Field::new(format!("{}[items]", arguments.name), DataType::Utf8View, true))])
    }

    fn accumulator(&self, arguments: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        if arguments.is_distinct {
            return plan_err!("jsonb_agg does not support DISTINCT here: use SELECT DISTINCT in a subquery");
        }
        let field = arguments
            .expr_fields
            .first()
            .ok_or_else(|| exec_datafusion_err!("jsonb_agg takes one argument"))?;
        let mut keys = Vec::new();
        for sort in arguments.order_bys {
            keys.push(SortField::new_with_options(sort.expr.data_type(arguments.schema)?, sort.options));
        }
        let order = if keys.is_empty() { None } else { Some(RowConverter::new(keys)?) };
        Ok(Box::new(Items { field: field.clone(), order, lines: String::new() }))
    }
}

#[derive(Debug)]
struct Items {
    field: FieldRef,
    /// Converts the values of `ORDER BY` to bytes that sort in the same way.
    order: Option<RowConverter>,
    /// One line for each item: those bytes in hexadecimal, a space, and the JSON value.
    lines: String,
}

impl Accumulator for Items {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        let Some((array, keys)) = values.split_first() else { return Ok(()) };
        let cells = Cells::new(array, &self.field)?;
        let keys = self.order.as_ref().map(|order| order.convert_columns(keys)).transpose()?;
        for row in 0..array.len() {
            for byte in keys.iter().flat_map(|keys| keys.row(row).data()) {
                write!(self.lines, "{byte:02x}")?;
            }
            self.lines.push(' ');
            cells.write_json(row, &mut self.lines)?;
            self.lines.push('\n');
        }
        Ok(())
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        let mut items: Vec<(&str, &str)> =
            self.lines.lines().filter_map(|line| line.split_once(' ')).collect();
        items.sort_by_key(|(key, _)| *key);
        let items: Vec<&str> = items.into_iter().map(|(_, item)| item).collect();
        Ok(ScalarValue::Utf8View((!items.is_empty()).then(|| format!("[{}]", items.join(",")))))
    }

    fn size(&self) -> usize {
        size_of_val(self) + self.lines.capacity()
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        Ok(vec![ScalarValue::Utf8View(Some(std::mem::take(&mut self.lines)))])
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        let states = states.first().and_then(|states| states.as_string_view_opt());
        states.into_iter().flatten().flatten().for_each(|lines| self.lines.push_str(lines));
        Ok(())
    }
}
