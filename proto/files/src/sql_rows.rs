//! The result of a SQL query as CSV or JSON, written as its rows arrive.

use only1mcp_proto::admin as pb;
use only1mcp_text::{csv_field, quoted_csv_field};
use serde_json::Value;
use serde_json::value::RawValue;

/// Returns the first line of a result in CSV, with its line break.
pub fn csv_header(columns: &[pb::SqlColumn]) -> String {
    columns.iter().map(|column| csv_field(&column.name)).collect::<Vec<_>>().join(",") + "\n"
}

/// Returns a row in CSV, with its line break. NULL is an empty field, and empty text is `""`, as in PostgreSQL.
pub fn csv_row(row: &pb::SqlRow) -> String {
    let field = |value: &pb::SqlValue| match value.text.as_deref() {
        None => String::new(),
        Some("") => quoted_csv_field(""),
        Some(text) => csv_field(text),
    };
    row.values.iter().map(field).collect::<Vec<_>>().join(",") + "\n"
}

/// Returns a row as an object, after what separates it from the previous row or begins the array.
pub fn json_row(columns: &[pb::SqlColumn], row: &pb::SqlRow, is_first: bool) -> String {
    let members = columns.iter().zip(&row.values).map(|(column, value)| {
        let value = match &value.text {
            // Unparsed, its numbers keep all digits.
            Some(text) if column.r#type == "json" && serde_json::from_str::<&RawValue>(text).is_ok() => {
                text.clone()
            }
            text => typed(column, text.clone()).to_string(),
        };
        format!("{}: {value}", Value::from(column.name.as_str()))
    });
    format!("{}\n  {{{}}}", if is_first { '[' } else { ',' }, members.collect::<Vec<_>>().join(", "))
}

/// Returns what follows the last [`json_row`].
pub fn json_end(is_empty: bool) -> &'static str {
    if is_empty { "[]\n" } else { "\n]\n" }
}

/// Decimals stay text, because most readers would turn a JSON number into a float.
pub fn typed(column: &pb::SqlColumn, text: Option<String>) -> Value {
    let Some(text) = text else { return Value::Null };
    match column.r#type.as_str() {
        "bigint" | "double" | "boolean" => serde_json::from_str(&text).unwrap_or(Value::String(text)),
        _ => Value::String(text),
    }
}
