//! Builds the sections of a report, and converts a report to a document or to JSON.

use only1mcp_documents::{Document, Table};
use only1mcp_files::values::time_text;
use only1mcp_proto::admin::PrivacyReport;
use only1mcp_proto::admin::privacy_report::{Row, Section};
use serde_json::{Map, Value, json};

use crate::json::set;

/// More columns do not fit a page.
const TABLE_COLUMNS_MAX: usize = 7;

pub(super) fn section<const N: usize>(
    (id, title): (&str, &str),
    note: &str,
    columns: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> Section {
    Section {
        id: id.to_owned(),
        title: title.to_owned(),
        note: note.to_owned(),
        columns: columns.into_iter().map(str::to_owned).collect(),
        rows: rows.into_iter().map(|cells| Row { cells: cells.into() }).collect(),
    }
}

/// Returns the texts, separated by commas.
pub(super) fn joined<T: AsRef<str>>(texts: impl IntoIterator<Item = T>) -> String {
    texts.into_iter().map(|text| text.as_ref().to_owned()).collect::<Vec<_>>().join(", ")
}

pub(super) fn yes_no(yes: bool) -> String {
    if yes { "yes" } else { "no" }.to_owned()
}

/// Whether each row is better shown as a list of facts, with its first cell as the heading.
pub fn is_wide(section: &Section) -> bool {
    section.columns.len() > TABLE_COLUMNS_MAX && !section.rows.is_empty()
}

pub fn document(report: &PrivacyReport) -> Document {
    let mut document = Document::new(report.title.as_str());
    document.subtitle(format!("Tenant {}, {}", report.tenant, time_text(report.at_ms)));
    document.paragraph(report.notice.as_str());
    if !report.gaps.is_empty() {
        document.heading("To be completed");
        document.list(report.gaps.iter().map(String::as_str));
    }
    for section in &report.sections {
        document.heading(section.title.as_str());
        document.note(section.note.as_str());
        let columns = || section.columns.iter().map(String::as_str);
        if is_wide(section) {
            for row in &section.rows {
                document.subheading(row.cells.first().map_or("", String::as_str));
                document.facts(columns().zip(row.cells.iter().map(String::as_str)).skip(1));
            }
        } else {
            let mut table = Table::new(columns());
            for row in &section.rows {
                table.row(row.cells.iter().map(String::as_str));
            }
            document.table(table);
        }
    }
    document
}

/// Returns the report with one list for each section. A column `Legal basis` becomes the field `legal_basis`.
pub fn to_json(report: &PrivacyReport) -> Value {
    let mut all = json!({
        "title": report.title,
        "tenant": report.tenant,
        "at": time_text(report.at_ms),
        "notice": report.notice,
        "gaps": report.gaps,
    });
    for section in &report.sections {
        let object = |row: &Row| {
            let names = section.columns.iter().map(|column| column.to_lowercase().replace(' ', "_"));
            Value::Object(Map::from_iter(names.zip(row.cells.iter().map(|cell| json!(cell)))))
        };
        set(&mut all, &section.id, Value::Array(section.rows.iter().map(object).collect()));
    }
    all
}
