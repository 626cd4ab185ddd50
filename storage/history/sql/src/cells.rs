//! Formats values as text and as JSON.

use datafusion::arrow::array::{Array as _, ArrayRef};
use datafusion::arrow::buffer::NullBuffer;
use datafusion::arrow::datatypes::{DataType, Field};
use datafusion::arrow::util::display::{ArrayFormatter, FormatOptions};
use datafusion::error::Result;
use only1mcp_tables::Type;

use crate::json;

/// A timestamp without a zone is in UTC.
static FORMAT: FormatOptions<'static> =
    FormatOptions::new().with_display_error(false).with_timestamp_format(Some("%Y-%m-%dT%H:%M:%S%.fZ"));

/// Returns the type that a result shows for a field. Whatever has no type of its own is text.
pub(crate) fn result_type(field: &Field) -> Type {
    match field.data_type() {
        DataType::Boolean => Type::Boolean,
        DataType::Timestamp(..) => Type::Timestamp,
        DataType::Date32 => Type::Date,
        other if other.is_integer() => Type::Bigint,
        other if other.is_floating() => Type::Double,
        other if other.is_numeric() => Type::Numeric,
        _ if json::is_json(field) => Type::Json,
        _ => Type::Text,
    }
}

/// The values of one column.
pub(crate) struct Cells<'a> {
    formatter: ArrayFormatter<'a>,
    nulls: Option<NullBuffer>,
    kind: Type,
}

impl<'a> Cells<'a> {
    pub(crate) fn new(array: &'a ArrayRef, field: &Field) -> Result<Self> {
        let formatter = ArrayFormatter::try_new(array.as_ref(), &FORMAT)?;
        Ok(Self { formatter, nulls: array.logical_nulls(), kind: result_type(field) })
    }

    /// Returns `None` for NULL. Decimals have no trailing zeros.
    pub(crate) fn text(&self, row: usize) -> Result<Option<String>> {
        if self.nulls.as_ref().is_some_and(|nulls| nulls.is_null(row)) {
            return Ok(None);
        }
        let mut text = self.formatter.value(row).try_to_string()?;
        if self.kind == Type::Numeric && text.contains('.') {
            text.truncate(text.trim_end_matches('0').trim_end_matches('.').len());
        }
        Ok(Some(text))
    }

    /// Appends a value as JSON. Decimals keep all their digits.
    pub(crate) fn write_json(&self, row: usize, out: &mut String) -> Result<()> {
        match (self.text(row)?, self.kind) {
            (None, _) => out.push_str("null"),
            (Some(text), Type::Bigint | Type::Numeric | Type::Boolean | Type::Json) => out.push_str(&text),
            (Some(text), Type::Double) if text.parse().is_ok_and(f64::is_finite) => out.push_str(&text),
            // As PostgreSQL writes them.
            (Some(text), Type::Timestamp) if text.ends_with('Z') => {
                let time = text.trim_end_matches('Z');
                let time = if time.contains('.') { time.trim_end_matches('0') } else { time };
                json::write_string(format!("{time}+00:00"), out);
            }
            (Some(text), _) => json::write_string(text, out),
        }
        Ok(())
    }
}
