//! Output formats: a table, JSON, YAML or CSV. Each record is JSON first; a table and CSV show some of its fields.

use std::io::{IsTerminal as _, Write as _};

use clap::ValueEnum;
use comfy_table::{ContentArrangement, Table, presets};
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::Failure;

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Output {
    #[default]
    Table,
    Json,
    Yaml,
    Csv,
}

/// The warnings of this command so far.
static WARNINGS: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Prints warnings on standard error, each once per command. [`Printer::done`] adds them to structured output.
pub fn warn<'w>(warnings: impl IntoIterator<Item = &'w String>) {
    let mut printed = WARNINGS.lock();
    for warning in warnings {
        if !printed.contains(warning) {
            eprintln!("warning: {}", printable(warning));
            printed.push(warning.clone());
        }
    }
}

/// Prints an error and its causes on standard error.
pub fn print_error(error: &anyhow::Error, output: Output) {
    if output == Output::Json {
        let code = error.downcast_ref::<Failure>().map_or("FAILED", |failure| &failure.code);
        return eprintln!("{}", json!({"error": {"code": code, "message": format!("{error:#}")}}));
    }
    eprintln!("error: {}", printable(&error.to_string()));
    for cause in error.chain().skip(1) {
        eprintln!("  because: {}", printable(&cause.to_string()));
    }
}

pub struct Printer {
    output: Output,
}

/// A column: its heading, and the field it shows.
pub type Column<'a> = (&'a str, &'a str);

impl Printer {
    pub fn new(output: Output) -> Self {
        Self { output }
    }

    pub fn format(&self) -> Output {
        self.output
    }

    pub fn is_table(&self) -> bool {
        self.output == Output::Table
    }

    pub fn is_csv(&self) -> bool {
        self.output == Output::Csv
    }

    /// Prints records: one line for each, or an array.
    pub fn list(&self, columns: &[Column<'_>], records: Vec<Value>) -> anyhow::Result<()> {
        if self.is_csv() {
            let rows = records.iter().map(|record| csv_row(columns, record));
            return line(&std::iter::once(csv_header(columns)).chain(rows).collect::<Vec<_>>().join("\n"));
        }
        if self.output != Output::Table {
            return self.structured(&Value::Array(records));
        }
        if records.is_empty() {
            return line("none");
        }
        let mut table = new_table();
        table.set_header(columns.iter().map(|(heading, _)| *heading));
        for record in &records {
            table.add_row(columns.iter().map(|(_, field)| cell(record.get(*field).unwrap_or(&Value::Null))));
        }
        line(&table.to_string())
    }

    /// Prints one record: one line for each field, or an object.
    pub fn record(&self, record: &Value) -> anyhow::Result<()> {
        if !matches!(self.output, Output::Table | Output::Csv) {
            return self.structured(record);
        }
        let mut table = new_table();
        let mut rows = Vec::new();
        flatten("", record, &mut rows);
        if self.is_csv() {
            let rows = rows.iter().map(|(name, value)| {
                format!("{},{}", only1mcp_text::csv_field(name), only1mcp_text::csv_field(value))
            });
            return line(&rows.collect::<Vec<_>>().join("\n"));
        }
        for (name, value) in rows {
            table.add_row([name, value]);
        }
        line(&table.to_string())
    }

    /// Prints one event of a stream: a line of text or of JSON, or a YAML document.
    pub fn event(&self, text: impl FnOnce() -> String, record: &Value) -> anyhow::Result<()> {
        match self.output {
            Output::Table => line(&text()),
            Output::Json | Output::Csv => line(&record.to_string()),
            Output::Yaml => line(&format!("---\n{}", serde_norway::to_string(record)?.trim_end())),
        }
    }

    /// Prints the result of a write: a sentence in table format, or the record in structured formats.
    pub fn done(&self, sentence: &str, record: &Value) -> anyhow::Result<()> {
        if self.output == Output::Table {
            return line(sentence);
        }
        let (mut record, warnings) = (record.clone(), WARNINGS.lock().clone());
        if let Some(fields) = record.as_object_mut().filter(|_| !warnings.is_empty()) {
            fields.insert("warnings".to_owned(), warnings.into());
        }
        self.structured(&record)
    }

    /// Prints what the person must do now. It stays out of structured output.
    pub fn prompt(&self, text: &str) -> anyhow::Result<()> {
        if self.is_table() {
            return line(&printable(text));
        }
        Ok(writeln!(std::io::stderr(), "{}", printable(text))?)
    }

    fn structured(&self, value: &Value) -> anyhow::Result<()> {
        match self.output {
            Output::Yaml => line(serde_norway::to_string(value)?.trim_end()),
            Output::Csv => self.record(value),
            Output::Json | Output::Table => line(&serde_json::to_string_pretty(value)?),
        }
    }
}

pub fn new_table() -> Table {
    let mut table = Table::new();
    if std::io::stdout().is_terminal() {
        table.load_style(presets::UTF8_FULL_CONDENSED).set_content_arrangement(ContentArrangement::Dynamic);
    } else {
        table.load_style(presets::NOTHING);
    }
    table
}

/// Prints text and a line end. A reader that closed the pipe early is not an error.
pub fn line(text: &str) -> anyhow::Result<()> {
    let trimmed = text.lines().map(str::trim_end).collect::<Vec<_>>().join("\n");
    match writeln!(std::io::stdout(), "{trimmed}") {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        other => Ok(other?),
    }
}

/// Returns the header line of a CSV table. Source: RFC 4180, except that lines end as in all other output.
fn csv_header(columns: &[Column<'_>]) -> String {
    columns.iter().map(|(_, field)| only1mcp_text::csv_field(field)).collect::<Vec<_>>().join(",")
}

fn csv_row(columns: &[Column<'_>], record: &Value) -> String {
    let cell = |(_, field): &Column<'_>| match record.get(*field) {
        None | Some(Value::Null) => String::new(),
        Some(Value::String(text)) => only1mcp_text::csv_field(text),
        Some(Value::Array(items)) if items.is_empty() => String::new(),
        Some(other) => only1mcp_text::csv_field(&cell(other)),
    };
    columns.iter().map(cell).collect::<Vec<_>>().join(",")
}

fn cell(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) if text.is_empty() => "-".to_owned(),
        Value::String(text) => printable(text),
        Value::Bool(yes) => if *yes { "yes" } else { "no" }.to_owned(),
        Value::Number(number) => number.to_string(),
        Value::Array(items) if items.is_empty() => "-".to_owned(),
        Value::Array(items) => items.iter().map(cell).collect::<Vec<_>>().join(", "),
        Value::Object(fields) if fields.is_empty() => "-".to_owned(),
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| format!("{name}={}", cell(value))).collect::<Vec<_>>().join(" ")
        }
    }
}

/// Replaces control characters, so that text from a server or an upstream cannot control the terminal.
pub fn printable(text: &str) -> String {
    text.chars().map(|c| if c.is_control() && c != '\n' { '\u{fffd}' } else { c }).collect()
}

fn flatten(prefix: &str, value: &Value, rows: &mut Vec<(String, String)>) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                let name = if prefix.is_empty() { name.clone() } else { format!("{prefix}.{name}") };
                flatten(&name, value, rows);
            }
        }
        Value::Array(items) if items.iter().any(Value::is_object) => {
            for (number, item) in items.iter().enumerate() {
                flatten(&format!("{prefix}[{number}]"), item, rows);
            }
        }
        other => rows.push((prefix.to_owned(), cell(other))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_fields_flatten_to_named_lines() {
        let mut rows = Vec::new();
        flatten("", &json!({"a": {"b": 1, "c": ["x", "y"]}, "d": [{"e": true}], "f": null}), &mut rows);
        let rows: Vec<String> = rows.into_iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(rows, ["a.b=1", "a.c=x, y", "d[0].e=yes", "f=-"]);
    }

    #[test]
    fn csv_values_are_quoted_and_never_formulas() {
        let columns = [("A", "a"), ("B", "b"), ("C", "c"), ("D", "d")];
        assert_eq!(csv_header(&columns), "a,b,c,d");
        let row = csv_row(&columns, &json!({"a": "x, \"y\"", "b": "-0.5", "c": null, "d": 7}));
        assert_eq!(row, r#""x, ""y""",-0.5,,7"#);
        let row = csv_row(&columns, &json!({"a": "=1+1", "b": "@x", "c": "-x", "d": true}));
        assert_eq!(row, "'=1+1,'@x,'-x,yes");
    }

    #[test]
    fn control_characters_do_not_reach_the_terminal() {
        assert_eq!(cell(&json!("a\u{1b}[2Jb")), "a\u{fffd}[2Jb");
    }
}
