//! Writes a table as CSV files of bounded size, and keeps its entry for the manifest.

use only1mcp_text::csv_line;

use crate::manifest::{PackFile, TableEntry, TableSource};

/// A file ends with the lines that reach this size. Spreadsheets can open it.
const PART_BYTES: usize = 32 << 20;

/// Writes `NAME.csv`, `NAME-part2.csv` and so on, each with the header.
pub struct TableWriter {
    pub(crate) entry: TableEntry,
    header: String,
    content: Vec<u8>,
}

impl TableWriter {
    pub fn new(source: TableSource, name: &str, title: &str, query: &str, columns: &[&str]) -> Self {
        let entry = TableEntry {
            name: name.to_owned(),
            title: title.to_owned(),
            source,
            query: query.to_owned(),
            rows: 0,
            index_range: None,
            files: Vec::new(),
        };
        let header = csv_line(columns);
        Self { entry, content: header.clone().into_bytes(), header }
    }

    /// Adds a row. Returns a file if one is full.
    pub fn row(&mut self, cells: impl IntoIterator<Item = impl AsRef<str>>) -> Option<PackFile> {
        self.lines(&csv_line(cells), 1)
    }

    pub(crate) fn lines(&mut self, lines: &str, rows: u64) -> Option<PackFile> {
        self.entry.rows += rows;
        self.content.extend_from_slice(lines.as_bytes());
        (self.content.len() >= PART_BYTES).then(|| self.take_file())
    }

    /// Returns the table's entry and its last file. A table without rows is one file with only the header.
    pub fn finish(mut self) -> (TableEntry, Option<PackFile>) {
        let has_rest = self.entry.files.is_empty() || self.content.len() > self.header.len();
        let rest = has_rest.then(|| self.take_file());
        (self.entry, rest)
    }

    fn take_file(&mut self) -> PackFile {
        let name = match self.entry.files.len() {
            0 => format!("{}.csv", self.entry.name),
            earlier => format!("{}-part{}.csv", self.entry.name, earlier + 1),
        };
        self.entry.files.push(name.clone());
        PackFile { name, content: std::mem::replace(&mut self.content, self.header.clone().into_bytes()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_table_is_split_and_every_file_has_the_header() {
        let mut writer = TableWriter::new(TableSource::Report, "t", "", "", &["a"]);
        assert_eq!(writer.lines(&"x".repeat(PART_BYTES - 5), 1), None);
        assert_eq!(writer.row(["yy"]).map(|file| file.content.len()), Some(PART_BYTES));
        assert_eq!(writer.row(["=1+1"]), None);
        let (entry, rest) = writer.finish();
        assert_eq!((entry.rows, entry.files.join(" ")), (3, "t.csv t-part2.csv".to_owned()));
        assert_eq!(rest.unwrap().content, b"a\n'=1+1\n");
    }
}
