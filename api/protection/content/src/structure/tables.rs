//! Tables in lines: CSV and its variants, Markdown, and what database clients and terminals print.

use super::cells::{Cells, LABEL_BYTES_MAX};
use super::columns::{Columns, is_header};
use super::rows::{BARS, Delimiter, is_lone_value, is_rule, style};
use crate::bytes::{Offsets, Span, has_digit};

/// How many lines in a row may interrupt a table.
const MISFITS_MAX: usize = 3;
/// The most words that the names of columns have on average.
const NAME_WORDS_MAX: usize = 4;

pub(super) fn read(cells: &mut Cells<'_>) {
    let (text, mut row) = (cells.text, Vec::new());
    let mut start = cells.next_paragraph(0);
    while start < text.len() {
        let line = start..text.line_end(start);
        start = line.end + 1;
        if text.trimmed(line.clone()).is_empty() {
            start = cells.next_paragraph(start);
        } else if let Some(table) = Table::with_header(cells, &line, &mut row) {
            start = table.read_rows(cells, start, &mut row);
        } else {
            read_pair(cells, &line, &mut row);
        }
    }
}

/// Reads a row of a table that has its labels on the left, such as the expanded output of `psql`.
fn read_pair(cells: &mut Cells<'_>, line: &Span, row: &mut Vec<Span>) {
    let text = cells.text.part(&(0..line.end));
    let Some(delimiter) = cells.wants(line).then(|| delimiter(text.part(line))).flatten() else { return };
    delimiter.split(text, line, row);
    row.retain(|cell| !cell.is_empty());
    if let [name, value] = row.as_slice()
        && text.at(name.start).is_ascii_alphabetic()
        && (is_lone_value(text.part(value)) || (delimiter == Delimiter::Bar && cells.focus.is_none()))
        && !text.tail(name.end).starts_with(b", ")
    {
        cells.push_name(name.clone());
        cells.push(value.clone(), style(text, value), cells.label(name).into_iter().collect());
    }
}

/// Returns `None` for a line with the punctuation of source code or of another format.
fn delimiter(line: &str) -> Option<Delimiter> {
    let line = line.trim_ascii();
    if line.starts_with(['[', '(', '-', '\'']) || line.starts_with("@@") || line.ends_with(['{', '(', ':']) {
        return None;
    }
    let (mut commas, mut semicolons, mut has_tab, mut has_bar, mut open) = (0, 0, false, false, 0_isize);
    for (at, byte) in line.bytes().enumerate() {
        match byte {
            b',' if open == 0 => commas += 1,
            b';' => semicolons += 1,
            b'\t' => has_tab = true,
            b'|' | 0xe2 => has_bar |= line.part(&(at..line.len())).starts_with(BARS),
            b'(' | b'[' => open += 1,
            b')' | b']' => open -= 1,
            b'=' | b'{' | b'}' | b'<' if commas + semicolons < 2 && !has_bar && !has_tab => return None,
            b':' if line.at(at + 1) == b' ' && commas + semicolons == 0 && !has_bar => return None,
            _ => {}
        }
    }
    Some(match () {
        () if open != 0 => return None,
        () if has_bar => Delimiter::Bar,
        () if has_tab => Delimiter::Byte(b'\t'),
        () if semicolons > commas => Delimiter::Byte(b';'),
        () if commas > 0 => Delimiter::Byte(b','),
        () => Delimiter::Gap,
    })
}

struct Table<'t> {
    delimiter: Delimiter,
    margin: usize,
    header: Vec<Span>,
    has_borders: bool,
    columns: Columns<'t>,
}

impl<'t> Table<'t> {
    fn with_header(cells: &Cells<'t>, line: &Span, row: &mut Vec<Span>) -> Option<Self> {
        let text = cells.text;
        let written = text.part(line).trim_ascii();
        let following = text.get(line.end + 1..text.line_end(line.end + 1))?;
        let delimiter = delimiter(written).filter(|_| !is_rule(written))?;
        delimiter.split(text.part(&(0..line.end)), line, row);
        let has_borders = written.starts_with(BARS) && written.ends_with(BARS);
        if has_borders {
            remove_borders(row);
        }
        let names = || row.iter().map(|name| text.part(name));
        let is_plausible = match (delimiter, row.len()) {
            _ if is_rule(following) => true,
            (Delimiter::Gap, 1) => is_lone_value(following.trim_ascii()) && !has_digit(written),
            (Delimiter::Gap, 2) => !has_digit(written) && has_digit(following),
            // Alternatives in a regular expression.
            (Delimiter::Bar, _) if written.contains(['\'', '\\']) || written.ends_with("|\"") => false,
            (Delimiter::Bar, 2) => !written.contains(" | ") || has_borders,
            // A sentence above the header.
            (Delimiter::Byte(b','), _)
                if written.contains(", ") && !following.contains(", ") && !has_digit(following) =>
            {
                false
            }
            // A list of arguments or imports.
            (Delimiter::Byte(_), count) if written.ends_with([',', ';']) => {
                count > 2 && !written.contains(", ")
            }
            _ => true,
        };
        let is_table = is_plausible
            && row.iter().all(|name| name.len() <= 2 * LABEL_BYTES_MAX)
            && names().map(|name| name.split(' ').count()).sum::<usize>() <= NAME_WORDS_MAX * row.len()
            && (is_header(text, row) || (row.len() > 3 && names().take(2).all(|name| !has_digit(name))));
        is_table.then(|| Self {
            delimiter,
            margin: line.start,
            header: row.clone(),
            has_borders,
            columns: Columns::new(cells, row),
        })
    }

    /// Returns where to look for the next table.
    fn read_rows(&self, cells: &mut Cells<'t>, mut start: usize, row: &mut Vec<Span>) -> usize {
        let text = cells.text;
        let (mut resume, mut misfits, mut count) = (start, 0, 0_usize);
        while start < text.len() && misfits <= MISFITS_MAX {
            let line = start..text.line_end(start);
            let written = text.part(&line);
            start = line.end + 1;
            if written.starts_with("@@ -0,") || written.starts_with("@@ -1,") {
                break;
            }
            if is_rule(written) || written.starts_with("@@") || written.starts_with("\\ ") {
                continue;
            }
            start = self.delimiter.split(text, &line, row) + 1;
            if !self.fit(text, &line, row) {
                if start > line.end + 1 {
                    // Reading a record of many lines again from each of them would take quadratic time.
                    resume = start;
                }
                misfits += if count == 0 && !written.trim_ascii().is_empty() { MISFITS_MAX + 1 } else { 1 };
                continue;
            }
            // After an interruption, a row of words is the header of the next table.
            if misfits > 0 && (row.len() == 1 || self.delimiter == Delimiter::Gap || !has_digit(written)) {
                break;
            }
            if count == 0 {
                self.header.iter().for_each(|name| cells.push_name(name.clone()));
            }
            for (index, cell) in row.iter().enumerate() {
                cells.push(cell.clone(), style(text, cell), self.columns.labels(cells, row, index));
            }
            (resume, misfits, count) = (start, 0, count + 1);
        }
        resume
    }

    /// Puts each cell at the index of its column. Returns whether the line is a row of this table.
    fn fit(&self, text: &str, line: &Span, row: &mut Vec<Span>) -> bool {
        if self.has_borders {
            remove_borders(row);
        }
        let (count, expected) = (row.len(), self.header.len());
        match self.delimiter {
            Delimiter::Gap if expected == 1 => is_lone_value(text.part(line).trim_ascii()),
            _ if count == expected => true,
            _ if count < 2 || 2 * count < expected => false,
            Delimiter::Gap => {
                let mut placed = vec![0..0; expected];
                for cell in row.drain(..) {
                    let reached =
                        self.header.partition_point(|name| name.start - self.margin < cell.end - line.start);
                    if let Some(slot) = placed.get_mut(reached.wrapping_sub(1)) {
                        *slot = cell;
                    }
                }
                *row = placed;
                has_digit(text.part(line))
            }
            // Exports leave out empty cells at the end, or do not quote the last one.
            Delimiter::Byte(_) | Delimiter::Bar => {
                expected > 2
                    && count < 2 * expected
                    && row.iter().any(|cell| text.part(cell).starts_with(char::is_numeric))
            }
        }
    }
}

fn remove_borders(row: &mut Vec<Span>) {
    row.pop_if(|last| Span::is_empty(last));
    if row.first().is_some_and(Span::is_empty) {
        row.remove(0);
    }
}
