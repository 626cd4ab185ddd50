//! Tables in lines: CSV and its variants, Markdown, and what database clients and terminals print.

use super::cells::{Cells, LABEL_BYTES_MAX};
use super::columns::{Columns, is_header};
use super::rows::{BARS, Delimiter, is_lone_value, is_rule, style};
use crate::bytes::{Offsets, Span, bits, has_digit, word_count};
use crate::decode::prefixes::hunk_heading;

/// How the next file starts in a diff.
const FILE_STARTS: [&str; 4] = ["@@ -0,", "@@ -1,", "+++ ", "diff --"];
/// How many lines in a row may interrupt a table. In one that is certain, they count from a blank line.
const MISFITS_MAX: usize = 3;
/// The most words that the names of columns have on average.
const NAME_WORDS_MAX: usize = 4;

pub(super) fn read(cells: &mut Cells<'_>) {
    let (text, mut row) = (cells.text, Vec::new());
    let hunks: Vec<usize> = memchr::memchr_iter(b'@', text.as_bytes())
        .filter(|at| text.before(*at) == b'\n' && text.at(at + 1) == b'@')
        .map(|at| at - 1)
        .collect();
    let mut start = cells.next_paragraph(0);
    while start < text.len() {
        let line = start..text.line_end(start);
        start = line.end + 1;
        let line = hunk_heading(text, &line).filter(|heading| heading.len() > 1).unwrap_or(line);
        if text.trimmed(line.clone()).is_empty() {
            start = cells.next_paragraph(start);
        } else if is_sentence(text, &line) {
            continue;
        } else if let Some(table) = Table::with_header(cells, &line, &mut row) {
            start = table.read_rows(cells, start, &hunks, &mut row);
        } else {
            read_pair(cells, &line, &mut row);
        }
    }
}

/// Whether a line has too many words for a header, and no delimiter but the commas of prose, which make no pair.
fn is_sentence(text: &str, line: &Span) -> bool {
    let line = text.trimmed(line.clone());
    if line.len() <= 2 * NAME_WORDS_MAX
        || !text.at(line.start).is_ascii_alphanumeric()
        || text.before(line.end) == b','
    {
        return false;
    }
    let (mut space_count, mut comma_count) = (0, 0);
    for base in line.clone().step_by(64) {
        let (block, inside) = (text.tail(base), u64::MAX >> (base + 64).saturating_sub(line.end));
        let spaces = bits(block, |byte| byte == b' ');
        let before_spaces = spaces >> 1 | u64::from(text.at(base + 64) == b' ') << 63;
        if spaces & before_spaces & inside != 0 {
            return false;
        }
        space_count += (spaces & inside).count_ones() as usize;
        let is_mark =
            |byte: u8| (byte < b' ') | (byte == b',') | (byte == b';') | (byte == b'|') | (byte == 0xe2);
        let mut marks = bits(block, is_mark) & inside;
        while marks != 0 {
            let at = base + marks.trailing_zeros() as usize;
            if text.at(at) != b','
                || text.at(at + 1) != b' '
                || text.at(at + 2) == b'"'
                || text.before(at) == b' '
            {
                return false;
            }
            (marks, comma_count) = (marks & (marks - 1), comma_count + 1);
        }
    }
    space_count >= NAME_WORDS_MAX * (comma_count + 1)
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
    /// Whether the header has a wanted label and reads as neither prose nor code, so that no odd row ends the table.
    is_certain: bool,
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
            && names().map(word_count).sum::<usize>() <= NAME_WORDS_MAX * row.len()
            && (is_header(text, row) || (row.len() > 3 && names().take(2).all(|name| !has_digit(name))));
        let is_unmistakable = || match delimiter {
            Delimiter::Gap => false,
            Delimiter::Bar => is_rule(following) || !written.contains(' '),
            Delimiter::Byte(_) => {
                !written.contains(", ") && !written.contains("; ") && !written.ends_with([',', ';'])
            }
        };
        is_table.then(|| Self {
            is_certain: row.len() > 1 && cells.wants(line) && is_unmistakable(),
            delimiter,
            margin: line.start,
            header: row.clone(),
            has_borders,
            columns: Columns::new(cells, row),
        })
    }

    /// Returns where to look for the next table.
    fn read_rows(
        &self,
        cells: &mut Cells<'t>,
        mut start: usize,
        hunks: &[usize],
        row: &mut Vec<Span>,
    ) -> usize {
        let text = cells.text;
        let (mut resume, mut misfits, mut count, mut has_data) = (start, 0, 0_usize, false);
        let (mut skipped, mut has_blank, mut has_title, mut has_label) = (None, false, false, false);
        while start < text.len() && misfits <= MISFITS_MAX {
            let whole = start..text.line_end(start);
            start = whole.end + 1;
            if FILE_STARTS.iter().any(|mark| text.part(&whole).starts_with(mark)) {
                break;
            }
            let heading = hunk_heading(text, &whole);
            let line = heading.clone().unwrap_or(whole);
            let written = text.part(&line).trim_ascii();
            if is_rule(written) || written.starts_with("\\ ") {
                continue;
            }
            // A hunk can end inside a quoted cell.
            let hunk_end = hunks.get(hunks.partition_point(|at| *at < line.end)).map_or(text.len(), |at| *at);
            let limit = if heading.is_some() { line.end } else { hunk_end };
            start = self.delimiter.split(text.part(&(0..limit)), &line, row) + 1;
            let is_tolerant = (self.is_certain || has_data) && misfits == 0 && !written.is_empty();
            let fits = self.fit(text, &line, row) || (is_tolerant && self.is_ragged_row(text, written, row));
            let is_one_line = start == line.end + 1;
            if heading.is_some() {
                if !self.is_certain && cells.focus_in(&line).next().is_some() {
                    break;
                }
                if !fits || self.shares_name(text, row) {
                    resume = if misfits == 0 { start } else { resume };
                    continue;
                }
            } else if is_tolerant && is_one_line && self.is_next_header(cells, &line, row, skipped) {
                break;
            } else if is_tolerant && !fits {
                read_pair(cells, &line, row);
                (resume, skipped) = (start, Some(written));
                continue;
            } else if !fits {
                if !is_one_line {
                    // Reading a record of many lines again from each of them would take quadratic time.
                    resume = start;
                }
                has_blank |= written.is_empty();
                has_title |= has_blank && !written.is_empty();
                has_label |= cells.wants(&line);
                misfits += if count == 0 && !written.is_empty() { MISFITS_MAX + 1 } else { 1 };
                continue;
            }
            // After an interruption, a row of words is the header of the next table.
            let is_words =
                || !has_digit(written) && (cells.wants(&line) || !row.iter().skip(1).any(Span::is_empty));
            // Without delimiters, much else looks like a row. In a single column, a blank line is an empty cell.
            let is_apart = count == 0 || has_label || if row.len() == 1 { has_title } else { has_blank };
            if misfits > 0
                && (((row.len() == 1 || self.delimiter == Delimiter::Gap)
                    && (is_apart || !self.columns.has_labels()))
                    || is_words())
            {
                break;
            }
            if count == 0 {
                self.header.iter().for_each(|name| cells.push_name(name.clone()));
            }
            self.push_row(cells, row);
            has_data = has_data || self.is_confirmed_by(cells, row);
            (resume, misfits, count, skipped) = (start, 0, count + 1, None);
            (has_blank, has_title, has_label) = (false, false, false);
        }
        resume
    }

    /// Whether a row shows that a doubtful header is one, by an identifier under a wanted label.
    fn is_confirmed_by(&self, cells: &Cells<'t>, row: &[Span]) -> bool {
        let is_data = |(name, cell): (&Span, &Span)| {
            cells.focus_in(name).next().is_some() && is_lone_value(cells.text.part(cell))
        };
        self.delimiter != Delimiter::Gap
            && row.last().is_some_and(|last| !last.is_empty())
            && self.header.iter().zip(row).any(is_data)
    }

    fn push_row(&self, cells: &mut Cells<'t>, row: &[Span]) {
        // It is unknown where a cell is missing or was split, so a search also counts the columns from the right.
        let is_shifted = self.is_certain && cells.focus.is_some() && row.len() != self.header.len();
        for (index, cell) in row.iter().enumerate() {
            let mut labels = self.columns.labels(cells, row, index);
            if is_shifted && has_digit(cells.text.part(cell)) {
                let name = self.header.iter().nth_back(row.len() - 1 - index);
                labels.extend(name.and_then(|name| cells.label(name)));
            }
            cells.push(cell.clone(), style(cells.text, cell), labels);
        }
    }

    /// Tells a row with any number of cells from a sentence with commas.
    fn is_ragged_row(&self, text: &str, written: &str, row: &[Span]) -> bool {
        let commas = if self.delimiter == Delimiter::Byte(b',') { written.matches(", ").count() } else { 0 };
        let is_spaced = self
            .header
            .first()
            .zip(self.header.get(1))
            .is_some_and(|(one, next)| text.part(&(one.end..next.start)).contains(' '));
        row.len() > if is_spaced { 1 } else { commas + 1 }
    }

    fn shares_name(&self, text: &str, row: &[Span]) -> bool {
        self.header.iter().zip(row).any(|(name, cell)| !name.is_empty() && text.part(name) == text.part(cell))
    }

    /// Whether another table starts at `line`, with no blank line above. `skipped` is the line above if that is no row.
    fn is_next_header(&self, cells: &Cells<'t>, line: &Span, row: &[Span], skipped: Option<&str>) -> bool {
        let text = cells.text;
        let is_name = |cell: &Span| is_header(text, std::slice::from_ref(cell));
        if row.len() == self.header.len() {
            return skipped.is_some_and(|title| {
                row.iter().all(is_name)
                    && !row.iter().skip(1).any(Span::is_empty)
                    && (cells.wants(line) || title.ends_with([':', '=']) || self.shares_name(text, row))
            });
        }
        let (following, mut other) = (line.end + 1..text.line_end(line.end + 1), Vec::new());
        if !(cells.wants(line) || self.shares_name(text, row))
            || Self::with_header(cells, line, &mut other).is_none()
            || !(other.iter().all(is_name) || (row.len() == 1 && other.len() > 1))
        {
            return false;
        }
        self.delimiter.split(text.part(&(0..following.end)), &following, &mut other);
        if self.has_borders {
            remove_borders(&mut other);
        }
        other.len() != self.header.len()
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
