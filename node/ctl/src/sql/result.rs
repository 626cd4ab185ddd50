//! Prints the result of a query. CSV and JSON are written as the rows arrive.

use std::io::Write;

use comfy_table::CellAlignment;
use only1mcp_files::sql_rows::{csv_header, csv_row, json_end, json_row, typed};
use only1mcp_proto::admin as pb;
use serde_json::Value;

use crate::output::{Output, Printer, new_table, printable};

pub(super) struct ResultWriter<W> {
    rows: u64,
    format: Output,
    columns: Vec<pb::SqlColumn>,
    /// The rows of a table, which is laid out at the end.
    held: Vec<Vec<String>>,
    out: W,
}

impl<W: Write> ResultWriter<W> {
    pub(super) fn new(printer: &Printer, columns: Vec<pb::SqlColumn>, mut out: W) -> anyhow::Result<Self> {
        if printer.is_csv() {
            out.write_all(csv_header(&columns).as_bytes())?;
        }
        Ok(Self { rows: 0, format: printer.format(), columns, held: Vec::new(), out })
    }

    pub(super) fn write(&mut self, row: pb::SqlRow) -> anyhow::Result<()> {
        let values = row.values.iter().map(|value| value.text.clone());
        match self.format {
            Output::Table => {
                self.held.push(values.map(|text| text.map_or("-".into(), |text| printable(&text))).collect())
            }
            Output::Csv => self.out.write_all(csv_row(&row).as_bytes())?,
            Output::Json => self.out.write_all(json_row(&self.columns, &row, self.rows == 0).as_bytes())?,
            Output::Yaml => {
                let members = self
                    .columns
                    .iter()
                    .zip(values)
                    .map(|(column, text)| (column.name.clone(), typed(column, text)));
                write!(self.out, "{}", serde_norway::to_string(&[Value::Object(members.collect())])?)?;
            }
        }
        self.rows += 1;
        Ok(())
    }

    pub(super) fn finish(mut self) -> anyhow::Result<()> {
        match self.format {
            Output::Json => self.out.write_all(json_end(self.rows == 0).as_bytes())?,
            Output::Yaml if self.rows == 0 => writeln!(self.out, "[]")?,
            Output::Csv | Output::Yaml => {}
            Output::Table => {
                let mut table = new_table();
                table.set_header(self.columns.iter().map(|column| printable(&column.name)));
                table.add_rows(self.held);
                for (shown, column) in table.column_iter_mut().zip(&self.columns) {
                    if matches!(column.r#type.as_str(), "bigint" | "numeric" | "double") {
                        shown.set_cell_alignment(CellAlignment::Right);
                    }
                }
                table.lines().try_for_each(|line| writeln!(self.out, "{}", line.trim_end()))?;
                writeln!(self.out, "({} {})", self.rows, if self.rows == 1 { "row" } else { "rows" })?;
            }
        }
        Ok(self.out.flush()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn printed(format: Output, rows: &[[Option<&str>; 4]]) -> String {
        let columns = [("name", "text"), ("calls", "bigint"), ("cost", "numeric"), ("items", "json")];
        let columns = columns.map(|(name, kind)| pb::SqlColumn { name: name.into(), r#type: kind.into() });
        let mut out = Vec::new();
        let mut writer = ResultWriter::new(&Printer::new(format), columns.into(), &mut out).unwrap();
        for row in rows {
            let values = row.map(|text| pb::SqlValue { text: text.map(str::to_owned) });
            writer.write(pb::SqlRow { values: values.into() }).unwrap();
        }
        writer.finish().unwrap();
        String::from_utf8(out).unwrap()
    }

    const ROWS: [[Option<&str>; 4]; 2] = [
        [Some("=1+1"), Some("7"), Some("-0.5"), Some("[123456.123456789012345]")],
        [Some(""), None, None, None],
    ];

    #[test]
    fn json_keeps_types_and_digits() {
        let expected = r#"[
  {"name": "=1+1", "calls": 7, "cost": "-0.5", "items": [123456.123456789012345]},
  {"name": "", "calls": null, "cost": null, "items": null}
]
"#;
        assert_eq!(printed(Output::Json, &ROWS), expected);
        assert_eq!(printed(Output::Json, &[]), "[]\n");
    }

    #[test]
    fn csv_has_no_formulas_and_tells_null_from_empty_text() {
        let expected = "name,calls,cost,items\n'=1+1,7,-0.5,[123456.123456789012345]\n\"\",,,\n";
        assert_eq!(printed(Output::Csv, &ROWS), expected);
    }

    #[test]
    fn table_has_no_control_characters() {
        let table = printed(Output::Table, &[[Some("a\u{1b}[2J"), None, None, None]]);
        assert!(table.contains("a\u{fffd}[2J") && table.ends_with("(1 row)\n"), "{table}");
    }
}
