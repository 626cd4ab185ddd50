//! Pointers into text that has labels instead of members: tables, YAML, XML and `name: value` lines. The last name of a
//! pointer is the label, and the names before it must enclose the value.

use std::ops::Range;

use super::cursor::Matching;
use super::search::Path;
use super::tokens::quoted;
use crate::{Field, Unread};

/// Calls `select` with the JSON of each selected value outside of `skipped`, which is sorted. Returns whether
/// a selected column of a table has empty cells.
pub(super) fn search<'p>(
    text: &str,
    skipped: &[Range<usize>],
    paths: &[Path<'p>],
    matching: Matching,
    select: &mut dyn FnMut(Path<'p>, &str),
) -> Result<bool, Unread> {
    let mut wanted: Vec<_> =
        paths.iter().map(|path| (*path, path.cursor.names().collect::<Vec<_>>(), 0usize)).collect();
    let mut outline = Outline { text, at: 0, open: Vec::new() };
    let mut table = Table::default();
    crate::values(text, &mut |field| {
        let mut selected = Vec::new();
        for (path, names, count) in wanted.iter_mut().filter(|_| !field.is_name) {
            let Some((label, parents)) = names.split_last() else { continue };
            // FHIR writes `<id value="…"/>`.
            let mut own =
                field.labels.iter().take(if field.labels.first() == Some(&"value") { 2 } else { 1 });
            if !own.any(|own| matching.is_same(own, label)) {
                continue;
            }
            let start = field.to_source(0..field.text.len()).start;
            let next_skipped = skipped.get(skipped.partition_point(|range| range.end <= start));
            if next_skipped.is_some_and(|range| range.contains(&start))
                || !outline.encloses(start, parents, label, matching)
            {
                continue;
            }
            if path.cursor.last_index().is_none_or(|index| index == *count) && !selected.contains(&path.key())
            {
                selected.push(path.key());
                // These formats have no types. An id such as 007 is not a number.
                let value = field.text.trim();
                let number = value.parse::<u64>().ok().map(|number| number.to_string());
                select(*path, &number.filter(|number| number == value).unwrap_or_else(|| quoted(value)));
            }
            *count += 1;
        }
        table.add(text, field, !selected.is_empty());
    })?;
    Ok((1..table.rows).contains(&table.selected))
}

const COLUMNS_MAX: usize = 256;

/// Counts the rows under the names that a text begins with, because the reader leaves empty cells out.
#[derive(Default)]
struct Table {
    header: Vec<String>,
    /// Where the last cell ends.
    end: usize,
    rows: usize,
    selected: usize,
}

impl Table {
    fn add(&mut self, text: &str, field: &Field<'_>, is_selected: bool) {
        if field.is_name {
            if self.rows == 0 && self.header.len() < COLUMNS_MAX {
                self.header.push(field.text.to_owned());
            }
        } else if field.labels.first().is_some_and(|label| self.header.iter().any(|name| name == label)) {
            let cell = field.to_source(0..field.text.len());
            // In YAML and XML, a name stands between two values.
            let is_row_break = |gap: &str| gap.contains('\n') && !gap.contains([':', '<']);
            self.rows +=
                usize::from(self.rows == 0 || text.get(self.end..cell.start).is_some_and(is_row_break));
            self.selected += usize::from(is_selected);
            self.end = cell.end;
        }
    }
}

const OPEN_MAX: usize = 64;

/// The XML elements and indented sections that are open at a position. It only moves forward.
struct Outline<'t> {
    text: &'t str,
    at: usize,
    /// Each name with the column of its section, or with `None` for an element.
    open: Vec<(&'t str, Option<usize>)>,
}

impl<'t> Outline<'t> {
    /// Whether the value at `position` is directly in the last of `parents`, and that within the others.
    fn encloses(&mut self, position: usize, parents: &[&str], label: &str, matching: Matching) -> bool {
        if parents.is_empty() {
            return true;
        }
        self.advance(position);
        let mut open = self.open.iter().rev().peekable();
        open.next_if(|(name, _)| matching.is_same(name, label));
        // XML wraps each element of a list, as in `<patients><patient>`.
        open.next_if(|(name, column)| {
            column.is_none() && parents.last().is_some_and(|last| !matching.is_same(name, last))
        });
        open.peek().zip(parents.last()).is_some_and(|((name, _), last)| matching.is_same(name, last))
            && parents.iter().rev().all(|parent| open.any(|(name, _)| matching.is_same(name, parent)))
    }

    fn advance(&mut self, position: usize) {
        while self.at <= position {
            let Some((before, rest)) = self.text.split_at_checked(self.at) else {
                self.at += 1;
                continue;
            };
            if before.is_empty() || before.ends_with('\n') {
                self.line(rest.lines().next().unwrap_or_default());
            }
            if rest.starts_with("</") || rest.starts_with("/>") {
                self.open
                    .truncate(self.open.iter().rposition(|(_, column)| column.is_none()).unwrap_or(OPEN_MAX));
            } else if let Some(tag) =
                rest.strip_prefix('<').filter(|tag| tag.starts_with(char::is_alphabetic))
            {
                let name = tag.split(|c: char| c.is_whitespace() || "</>".contains(c)).next();
                self.push(name.and_then(|name| name.rsplit(':').next()).unwrap_or_default(), None);
            }
            self.at += 1;
        }
    }

    fn line(&mut self, line: &'t str) {
        // The dash of a list's element counts as indentation.
        let content = line.trim_start_matches([' ', '\t', '-']);
        if content.is_empty() || content.starts_with('#') {
            return;
        }
        let column = line.len() - content.len();
        if let Some(closed) = self.open.iter().position(|(_, open)| open.is_some_and(|open| open >= column)) {
            self.open.truncate(closed);
        }
        if let Some((name, _)) = content.split_once(':').filter(|(name, _)| !name.contains(['<', '='])) {
            self.push(name.trim_matches(['"', '\'', ' ']), Some(column));
        }
    }

    fn push(&mut self, name: &'t str, column: Option<usize>) {
        if self.open.len() < OPEN_MAX {
            self.open.push((name, column));
        }
    }
}
