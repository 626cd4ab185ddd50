//! Writes an export in both forms at once: JSON, which is taken piece by piece, and a document of bounded size.

use std::collections::VecDeque;

use only1mcp_documents::{Document, Table};
use only1mcp_domain::limits::{SUBJECT_EXPORT_ROWS_MAX, SUBJECT_EXPORT_TABLE_BYTES_MAX};
use only1mcp_files::values::time_text;
use serde_json::{Value, json};

use super::Person;
use super::sections::{OTHER_FIELDS, Section};

const FORMAT: &str = "only1mcp-subject-1";
/// Every record of an export has the same values in these fields.
const REPEATED_FIELDS: [&str; 2] = ["tenant", "principal"];

pub struct ExportWriter {
    /// The JSON text that has not been taken yet.
    json: String,
    document: Document,
    records: u64,
}

/// A list that is being written. Nothing else may be written until it has ended.
pub struct List {
    section: &'static Section,
    /// The latest rows.
    rows: VecDeque<Vec<String>>,
    row_bytes: usize,
    count: u64,
}

impl ExportWriter {
    /// `audit_index` is the last event that the export covers.
    pub fn new(person: &Person, now_ms: u64, audit_index: u64) -> Self {
        let time = time_text(now_ms);
        let mut document = Document::new(format!("Personal data of {}", person.id));
        document.subtitle(format!("Tenant {}, {time}, up to audit event {audit_index}", person.tenant));
        document.note("Times are in UTC. The last section says what this export leaves out.");
        let mut writer = Self { json: format!("{{\n  \"format\": \"{FORMAT}\""), document, records: 0 };
        writer.field("exported_at", &json!(time));
        writer.field("audit_index", &json!(audit_index));
        writer
    }

    /// Writes a field that only the JSON form has. `key` must need no escaping.
    fn field(&mut self, key: &str, value: &Value) {
        self.json.push_str(&format!(",\n  \"{key}\": {}", indented(value, "\n  ")));
    }

    /// Notes that the reader may not read the recordings of `count` calls, and returns the sentence for [`Self::finish`].
    pub fn omit_recordings(&mut self, count: u64) -> String {
        self.field("recordings_omitted", &json!(count));
        format!("The recordings of {count} calls: they need RecordingView.")
    }

    /// Writes an object, or null if there is none.
    pub(super) fn object(&mut self, section: &Section, value: &Value) {
        self.field(section.key, value);
        self.document.heading(section.title);
        match value.as_object() {
            Some(fields) => {
                let facts = fields.iter().map(|(name, value)| (name.replace('_', " "), text(value)));
                self.document.facts(facts.filter(|(_, text)| !text.is_empty()));
            }
            None => self.document.paragraph("None."),
        }
    }

    pub(super) fn list(&mut self, section: &'static Section, items: impl IntoIterator<Item = Value>) {
        let mut list = self.begin(section);
        for item in items {
            self.push(&mut list, &item);
        }
        self.end(list);
    }

    pub fn begin(&mut self, section: &'static Section) -> List {
        self.json.push_str(&format!(",\n  \"{}\": [", section.key));
        List { section, rows: VecDeque::new(), row_bytes: 0, count: 0 }
    }

    pub fn push(&mut self, list: &mut List, item: &Value) {
        self.json.push_str(if list.count == 0 { "\n    " } else { ",\n    " });
        self.json.push_str(&indented(item, "\n    "));
        self.records += 1;
        list.count += 1;
        let columns = list.section.columns;
        let row: Vec<String> = columns.iter().map(|(_, pointers)| cell(item, pointers, columns)).collect();
        list.row_bytes += size(&row);
        list.rows.push_back(row);
        while list.rows.len() > SUBJECT_EXPORT_ROWS_MAX || list.row_bytes > SUBJECT_EXPORT_TABLE_BYTES_MAX {
            list.row_bytes -= size(&list.rows.pop_front().unwrap_or_default());
        }
    }

    /// Returns the number of items.
    pub fn end(&mut self, list: List) -> u64 {
        let List { section, rows, count, .. } = list;
        self.json.push_str(if count == 0 { "]" } else { "\n  ]" });
        self.document.heading(section.title);
        let shown = rows.len() as u64;
        if shown < count {
            self.document
                .note(format!("The last {shown} of {count} entries. The JSON form has all of them."));
        }
        let mut table = Table::new(section.columns.iter().map(|(heading, _)| *heading));
        for row in rows {
            table.row(row);
        }
        self.document.table(table);
        count
    }

    /// The number of items in all lists so far.
    pub fn records(&self) -> u64 {
        self.records
    }

    /// The size of what [`Self::take_json`] would return.
    pub fn json_bytes(&self) -> usize {
        self.json.len()
    }

    pub fn take_json(&mut self) -> String {
        std::mem::take(&mut self.json)
    }

    /// Returns the rest of the JSON text, and the document. `omitted` says what the export leaves out.
    pub fn finish(mut self, omitted: &[String]) -> (String, Document) {
        self.field("omitted", &json!(omitted));
        self.json.push_str("\n}\n");
        self.document.heading("What this export leaves out");
        let always = "Secrets, data whose retention has ended, and what upstreams and other systems store.";
        self.document.list(omitted.iter().map(String::as_str).chain([always]));
        (self.json, self.document)
    }
}

/// JSON strings hold no line breaks, so every one in the text is layout.
fn indented(value: &Value, line_break: &str) -> String {
    format!("{value:#}").replace('\n', line_break)
}

fn size(row: &[String]) -> usize {
    row.iter().map(String::len).sum()
}

fn cell(item: &Value, pointers: &str, columns: &[(&str, &str)]) -> String {
    if pointers != OTHER_FIELDS {
        let mut found = pointers.split('|').filter_map(|pointer| item.pointer(pointer)).map(text);
        return found.find(|text| !text.is_empty()).unwrap_or_default();
    }
    let is_shown = |name: &str| {
        REPEATED_FIELDS.contains(&name)
            || columns.iter().any(|(_, pointer)| pointer.strip_prefix('/') == Some(name))
    };
    let others = item.as_object().into_iter().flatten().filter(|(name, _)| !is_shown(name.as_str()));
    labeled(others).join("\n")
}

/// Returns `name: value` for each field that is not empty.
fn labeled<'v>(fields: impl Iterator<Item = (&'v String, &'v Value)>) -> Vec<String> {
    let texts = fields.map(|(name, value)| (name.replace('_', " "), text(value)));
    texts.filter(|(_, text)| !text.is_empty()).map(|(name, text)| format!("{name}: {text}")).collect()
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Bool(yes) => if *yes { "yes" } else { "no" }.to_owned(),
        Value::Number(number) => number.to_string(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join(", "),
        Value::Object(fields) => labeled(fields.iter()).join("; "),
    }
}
