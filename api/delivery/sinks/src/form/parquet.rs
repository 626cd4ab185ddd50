//! OCSF as Parquet, for Amazon Security Lake. Nested values become columns as the format's "Nested Encoding" has it.

use std::sync::Arc;

use parquet::basic::{Compression, ConvertedType, Repetition};
use parquet::column::writer::ColumnWriter;
use parquet::errors::Result;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::parser::parse_message_type;
use parquet::schema::types::Type;
use serde_json::{Value, json};

/// The schema of everything that `ocsf.rs` writes.
fn shape() -> Value {
    let uid = json!({"uid": ""});
    json!({
        "class_uid": 0, "category_uid": 0, "activity_id": 0, "activity_name": "", "type_uid": 0, "time": 0,
        "severity_id": 0, "status_id": 0, "status_code": "", "message": "",
        "actor": {"user": uid, "session": uid},
        "metadata": {
            "version": "", "profiles": [""], "product": {"name": "", "vendor_name": ""}, "uid": "", "sequence": 0,
            "tenant_uid": "", "correlation_uid": "", "event_code": "",
        },
        "api": {"operation": ""}, "src_endpoint": {"ip": "", "name": ""}, "resources": [{"uid": "", "type": ""}],
        "user": uid, "service": {"name": ""}, "entity": {"uid": "", "type": ""},
        "finding_info": {"uid": "", "title": ""},
        "unmapped": {
            "kind": "", "actor_tenant": "", "via": "", "impersonator": "", "item": "", "outcome": "", "decision": "",
            "revision": "", "node": "", "request_id": "", "before_state": "", "after_state": "", "details": "",
            "amounts": "", "personal": "", "diff": "",
        },
    })
}

fn declared(name: &str, shape: &Value) -> String {
    match shape {
        Value::Object(members) => format!(
            "optional group {name} {{ {} }}",
            members.iter().map(|(name, shape)| declared(name, shape)).collect::<String>()
        ),
        Value::Array(items) => format!(
            "optional group {name} (LIST) {{ repeated group list {{ {} }} }}",
            items.iter().map(|shape| declared("element", shape)).collect::<String>()
        ),
        Value::Number(_) => format!("optional int64 {name};"),
        _ => format!("optional binary {name} (UTF8);"),
    }
}

#[derive(Default)]
struct Column<'v> {
    values: Vec<&'v Value>,
    definitions: Vec<i16>,
    repetitions: Vec<i16>,
}

impl<'v> Column<'v> {
    /// Follows the column's path from `parent`, which is defined down to `depth`. No list is within another.
    fn add(&mut self, parent: &Type, path: &[String], value: &'v Value, depth: i16, repetition: i16) {
        let step = path.split_first().and_then(|(name, rest)| {
            Some((parent.get_fields().iter().find(|field| field.name() == name)?, rest))
        });
        if let Some((field, rest)) = step {
            let about = parent.get_basic_info();
            let inner: Vec<&Value> = match value {
                Value::Array(items) if about.converted_type() == ConvertedType::LIST => {
                    items.iter().collect()
                }
                _ if about.has_repetition() && about.repetition() == Repetition::REPEATED => vec![value],
                _ => value.get(field.name()).into_iter().collect(),
            };
            for (at, value) in inner.iter().enumerate() {
                self.add(field, rest, value, depth + 1, if at == 0 { repetition } else { 1 });
            }
            if !inner.is_empty() {
                return;
            }
        } else {
            self.values.push(value);
        }
        self.definitions.push(depth);
        self.repetitions.push(repetition);
    }
}

pub(crate) fn file(rows: &[Value]) -> Result<Vec<u8>> {
    let schema =
        Arc::new(parse_message_type(&declared("event", &shape()).replacen("optional group", "message", 1))?);
    let properties = WriterProperties::builder().set_compression(Compression::SNAPPY).build();
    let mut file = SerializedFileWriter::new(Vec::new(), schema.clone(), Arc::new(properties))?;
    let mut columns = Vec::from(file.schema_descr().columns()).into_iter();
    let mut group = file.next_row_group()?;
    while let (Some(mut writer), Some(about)) = (group.next_column()?, columns.next()) {
        let mut column = Column::default();
        rows.iter().for_each(|row| column.add(&schema, about.path().parts(), row, 0, 0));
        let (values, definitions, repetitions) =
            (column.values.iter(), Some(&*column.definitions), Some(&*column.repetitions));
        if let ColumnWriter::Int64ColumnWriter(writer) = writer.untyped() {
            writer.write_batch(
                &values.filter_map(|value| value.as_i64()).collect::<Vec<_>>(),
                definitions,
                repetitions,
            )?;
        } else if let ColumnWriter::ByteArrayColumnWriter(writer) = writer.untyped() {
            let texts = values.map(|value| {
                value.as_str().map_or_else(|| value.to_string(), str::to_owned).into_bytes().into()
            });
            writer.write_batch(&texts.collect::<Vec<_>>(), definitions, repetitions)?;
        }
        writer.close()?;
    }
    group.close()?;
    file.into_inner()
}
