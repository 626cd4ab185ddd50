//! Accessibility snapshots of web pages, as Playwright writes them: `- textbox "Password" [ref=e3]: value`.

use super::cells::{Cells, Style};
use super::columns::{Columns, is_header};
use super::tokens::string_end;
use crate::bytes::{Offsets, Span, shifted, split};

const FIELDS: [&str; 4] = ["textbox", "searchbox", "combobox", "spinbutton"];
const CELLS: [&str; 4] = ["cell", "gridcell", "columnheader", "rowheader"];
/// Roles whose text can label the next text.
const CAPTIONS: [&str; 6] = ["text", "term", "generic", "strong", "paragraph", "heading"];
/// Keeps the search for a row's values in its name linear.
const ROW_NAME_BYTES_MAX: usize = 2_048;

/// One line. Its spans have no quotes.
struct Element<'t> {
    role: &'t str,
    name: Span,
    value: Span,
}

#[derive(Default)]
struct Table<'t> {
    columns: Option<Columns<'t>>,
    /// It repeats the texts of the row's cells.
    row_name: Span,
    row: Vec<Span>,
}

/// Reads only the values of wanted labels. As YAML, the lines already yield all texts.
pub(super) fn read(cells: &mut Cells<'_>) {
    let text = cells.text;
    if cells.focus.is_none() || !["[ref=", "- textbox ", "- cell "].iter().any(|mark| text.contains(mark)) {
        return;
    }
    let (mut table, mut caption) = (Table::default(), 0..0);
    for Element { role, name, value } in
        split(text, 0..text.len(), b'\n').filter_map(|line| element(text, line))
    {
        if matches!(role, "table" | "grid") {
            table.end_row(cells);
            table.columns = None;
        } else if role == "row" {
            table.end_row(cells);
            table.row_name = name;
        } else if CELLS.contains(&role) {
            table.row.push(if name.is_empty() { value } else { name });
        } else if FIELDS.contains(&role) && value.is_empty() {
            // A field with a placeholder has its value in a child.
            caption = if name.is_empty() { caption } else { name };
        } else if !value.is_empty() {
            let label = if name.is_empty() { caption } else { name };
            cells.push(value.clone(), Style::Backslashes, cells.label(&label).into_iter().collect());
            caption = if CAPTIONS.contains(&role) { value } else { 0..0 };
        } else if CAPTIONS.contains(&role) && !name.is_empty() {
            caption = name;
        }
    }
    table.end_row(cells);
}

impl<'t> Table<'t> {
    fn end_row(&mut self, cells: &mut Cells<'t>) {
        let (text, row, none) = (cells.text, std::mem::take(&mut self.row), Columns::default());
        let name = Some(text.part(&self.row_name)).filter(|name| name.len() <= ROW_NAME_BYTES_MAX);
        for (index, cell) in row.iter().enumerate() {
            let labels = self.columns.as_ref().unwrap_or(&none).labels(cells, &row, index);
            if labels.is_empty() {
                continue;
            }
            if let Some(at) = name.and_then(|name| name.rfind(text.part(cell))) {
                let copy = shifted(at..at + cell.len(), self.row_name.start);
                cells.push(copy, Style::Backslashes, labels.clone());
            }
            cells.push(cell.clone(), Style::Backslashes, labels);
        }
        if self.columns.is_none() && !row.is_empty() {
            self.columns = Some(if is_header(text, &row) { Columns::new(cells, &row) } else { none });
        }
    }
}

/// Reads `- role "name" [attribute]: value`, of which only the role is required.
fn element(text: &str, line: Span) -> Option<Element<'_>> {
    let line = text.trimmed(line);
    let written = text.part(&line).strip_prefix("- ")?;
    let start = usize::from(written.starts_with('\''));
    let role = start..written.skip(start, |byte| byte.is_ascii_lowercase());
    let has_name = written.tail(role.end).starts_with(b" \"");
    let name = if has_name { role.end + 2..string_end(written, role.end + 1) } else { role.end..role.end };
    let value = match written.get(name.end..)?.find(": ").map(|at| name.end + at + 2) {
        Some(at) if written.at(at) == b'"' => at + 1..string_end(written, at),
        Some(at) => at..written.len(),
        None => 0..0,
    };
    let offset = line.end - written.len();
    let (name, value) = (shifted(name, offset), shifted(value, offset));
    (!role.is_empty()).then(|| Element { role: written.part(&role), name, value })
}
