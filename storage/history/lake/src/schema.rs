//! Which columns of a table are exported, and their Parquet types.

use only1mcp_domain::audit::PERSONAL_FIELDS;
use only1mcp_tables::{Column, MONEY_SCALE, Table, Type};

/// Returns the columns without personal data. An erasure could not reach their copies in a bucket.
pub fn exported_columns(table: &'static Table) -> impl Iterator<Item = &'static Column> {
    let is_personal = |name| PERSONAL_FIELDS.contains(&name) || name == "attributes";
    table
        .columns
        .iter()
        .filter(move |column| !is_personal(column.name) && table.permission_of(column.name).is_none())
}

/// Returns the schema in Parquet's text form. Money has all 38 digits, so that no engine's sum overflows early.
pub(crate) fn message(table: &'static Table) -> String {
    let fields = exported_columns(table).map(|Column { name, kind, .. }| match kind {
        Type::Bigint => format!("optional int64 {name};"),
        Type::Numeric => format!("optional fixed_len_byte_array(16) {name} (DECIMAL(38,{MONEY_SCALE}));"),
        Type::Boolean => format!("optional boolean {name};"),
        Type::Timestamp => format!("optional int64 {name} (TIMESTAMP(MILLIS,true));"),
        Type::Text | Type::Json | Type::Double | Type::Date => format!("optional binary {name} (STRING);"),
    });
    format!("message {} {{ {} }}", table.name, fields.collect::<String>())
}

#[cfg(test)]
mod tests {
    use only1mcp_tables::TABLES;

    use super::*;

    #[test]
    fn only_personal_columns_are_left_out() {
        let left_out = TABLES.into_iter().flat_map(|table| {
            let names = table.columns.iter().map(|column| column.name);
            names.filter(|name| exported_columns(table).all(|column| column.name != *name))
        });
        assert_eq!(
            left_out.collect::<Vec<_>>(),
            ["ip_address", "user_agent", "geo_location", "display_name", "email", "attributes"]
        );
    }
}
