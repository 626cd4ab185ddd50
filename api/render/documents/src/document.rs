//! The content of a document. Every text is shown as it is, and none is markup.

use crate::RenderError;
use crate::text::plain;

/// A PDF has the first rows of a longer table, and says how many it leaves out.
pub const PDF_TABLE_ROWS_MAX: usize = 2_000;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Document {
    pub(crate) title: String,
    pub(crate) subtitle: String,
    pub(crate) parts: Vec<Part>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Part {
    Heading(String),
    Subheading(String),
    Paragraph(String),
    Note(String),
    Facts(Vec<(String, String)>),
    List(Vec<String>),
    Table(Table),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Table {
    pub(crate) headings: Vec<String>,
    /// Each has one cell for each heading.
    pub(crate) rows: Vec<Vec<String>>,
}

fn text(text: impl Into<String>) -> String {
    let text: String = text.into();
    plain(&text)
}

impl Document {
    pub fn new(title: impl Into<String>) -> Self {
        Self { title: text(title), subtitle: String::new(), parts: Vec::new() }
    }

    /// Sets the line below the title, which the footer of each page repeats.
    pub fn subtitle(&mut self, subtitle: impl Into<String>) {
        self.subtitle = text(subtitle);
    }

    pub fn heading(&mut self, heading: impl Into<String>) {
        self.parts.push(Part::Heading(text(heading)));
    }

    pub fn subheading(&mut self, heading: impl Into<String>) {
        self.parts.push(Part::Subheading(text(heading)));
    }

    pub fn paragraph(&mut self, paragraph: impl Into<String>) {
        self.parts.push(Part::Paragraph(text(paragraph)));
    }

    /// Adds a paragraph in small print.
    pub fn note(&mut self, note: impl Into<String>) {
        self.parts.push(Part::Note(text(note)));
    }

    /// Adds labels, each with its value.
    pub fn facts(&mut self, facts: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>) {
        self.parts
            .push(Part::Facts(facts.into_iter().map(|(label, value)| (text(label), text(value))).collect()));
    }

    pub fn list(&mut self, items: impl IntoIterator<Item = impl Into<String>>) {
        self.parts.push(Part::List(items.into_iter().map(text).collect()));
    }

    /// Adds a table, or the word "None." if it has no rows.
    pub fn table(&mut self, table: Table) {
        self.parts.push(if table.rows.is_empty() {
            Part::Paragraph("None.".to_owned())
        } else {
            Part::Table(table)
        });
    }

    /// Returns a whole page, which has no script and loads nothing.
    pub fn html(&self) -> String {
        crate::html::render(self)
    }

    pub fn pdf(&self) -> Result<Vec<u8>, RenderError> {
        crate::pdf::layout::render(self)
    }
}

impl Table {
    pub fn new(headings: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self { headings: headings.into_iter().map(text).collect(), rows: Vec::new() }
    }

    /// Adds a row. Missing cells are empty.
    pub fn row(&mut self, cells: impl IntoIterator<Item = impl Into<String>>) {
        let mut row: Vec<String> = cells.into_iter().map(text).collect();
        row.resize(self.headings.len(), String::new());
        self.rows.push(row);
    }

    /// Returns for each column whether it holds only numbers, which are aligned to the right.
    pub(crate) fn numeric_columns(&self) -> Vec<bool> {
        let is_number = |cell: &String| cell.chars().all(|c| c.is_ascii_digit() || ",.".contains(c));
        let is_numeric = |column: usize| {
            let mut cells =
                self.rows.iter().filter_map(|row| row.get(column)).filter(|cell| !cell.is_empty()).peekable();
            cells.peek().is_some() && cells.all(is_number)
        };
        (0..self.headings.len()).map(is_numeric).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_rows(rows: usize, cell: &str) -> Document {
        let mut table = Table::new(["Name", "Calls"]);
        (0..rows).for_each(|row| table.row([cell.to_owned(), row.to_string()]));
        let mut document = Document::new("Report");
        document.table(table);
        document
    }

    fn pages(document: &Document) -> usize {
        String::from_utf8_lossy(&document.pdf().unwrap()).matches("/MediaBox").count()
    }

    #[test]
    fn text_is_never_markup() {
        let text = "<script>\u{202e}";
        let mut document = with_rows(1, text);
        document.subtitle(text);
        document.heading(text);
        document.subheading(text);
        document.paragraph(text);
        document.note(text);
        document.facts([(text, text)]);
        document.list([text]);
        let page = document.html();
        assert_eq!(page.matches("&lt;script&gt;[U+202E]").count(), 9, "{page}");
        assert!(page.contains("<td class=\"number\">0</td>") && !page.contains("<script"), "{page}");
        assert_eq!(pages(&document), 1);
    }

    #[test]
    fn long_tables_and_tall_cells_continue_on_the_next_page() {
        assert_eq!(pages(&with_rows(50, "a")), 2);
        assert_eq!(pages(&with_rows(1, &"a\n".repeat(80))), 2);
        assert!(with_rows(0, "").html().contains("<p>None.</p>"));
    }
}
