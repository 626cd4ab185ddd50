//! Formats the values of a result.

use datafusion::arrow::array::{Array as _, ArrayRef};
use datafusion::arrow::buffer::NullBuffer;
use datafusion::arrow::datatypes::DataType;
use datafusion::arrow::util::display::{ArrayFormatter, FormatOptions};
use datafusion::error::Result;

/// A timestamp without a zone is in UTC.
static FORMAT: FormatOptions<'static> =
    FormatOptions::new().with_display_error(false).with_timestamp_format(Some("%Y-%m-%dT%H:%M:%S%.fZ"));

/// The values of one column.
pub(crate) struct Cells<'a> {
    formatter: ArrayFormatter<'a>,
    nulls: Option<NullBuffer>,
    data_type: &'a DataType,
}

impl<'a> Cells<'a> {
    pub(crate) fn new(array: &'a ArrayRef) -> Result<Self> {
        let formatter = ArrayFormatter::try_new(array.as_ref(), &FORMAT)?;
        Ok(Self { formatter, nulls: array.logical_nulls(), data_type: array.data_type() })
    }

    /// Returns `None` for NULL. Decimals have no trailing zeros.
    pub(crate) fn text(&self, row: usize) -> Result<Option<String>> {
        if self.nulls.as_ref().is_some_and(|nulls| nulls.is_null(row)) {
            return Ok(None);
        }
        let mut text = self.formatter.value(row).try_to_string()?;
        if self.data_type.is_decimal() && text.contains('.') {
            text.truncate(text.trim_end_matches('0').trim_end_matches('.').len());
        }
        Ok(Some(if self.data_type.is_floating() { text.replace("inf", "Infinity") } else { text }))
    }
}
