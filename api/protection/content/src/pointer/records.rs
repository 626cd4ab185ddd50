//! Finds the rows, elements and list items of a text in which a pointer selected nothing.

use std::collections::BTreeMap;
use std::ops::Range;

const OPEN_MAX: usize = 128;

/// A text, and the sorted positions of its selected values.
pub(super) struct Records<'t> {
    pub(super) text: &'t str,
    pub(super) selected: &'t [usize],
}

impl Records<'_> {
    fn has_value(&self, range: Range<usize>) -> bool {
        let next = self.selected.get(self.selected.partition_point(|at| *at < range.start));
        next.is_some_and(|at| range.contains(at))
    }

    /// Whether a row lacks the value, or is ragged, so that the value may be that of another column.
    /// `header` is a position in the header. Lines that are not rows are added to `rest`.
    pub(super) fn has_gap_in_table(&self, header: usize, rest: &mut String) -> bool {
        let mut start = self.text.get(..header).and_then(|text| text.rfind('\n')).map_or(0, |at| at + 1);
        let Some((before, table)) = self.text.split_at_checked(start) else { return true };
        rest.push_str(before);
        let header = table.lines().next().unwrap_or_default();
        let names = header.trim();
        let delimiter = ['|', '│', '\t', ';', ','].into_iter().find(|one| header.contains(*one));
        let width = |row: &str| {
            row.split('"').step_by(2).flat_map(str::chars).filter(|c| Some(*c) == delimiter).count()
        };
        let (expected, mut is_quoted, mut has_gap) = (width(header), false, false);
        for row in table.split_inclusive(|c| {
            is_quoted ^= c == '"' && matches!(delimiter, Some('\t' | ';' | ','));
            c == '\n' && !is_quoted
        }) {
            if self.has_value(start..start + row.len()) {
                has_gap |= width(row) != expected;
            } else if row.trim() != names && row.contains(char::is_alphanumeric) {
                has_gap |= expected > 0 && width(row) == expected;
                rest.push_str(row);
            }
            start += row.len();
        }
        has_gap || is_quoted
    }

    /// Whether only some siblings of one name have a value, or the document is truncated.
    pub(super) fn has_gap_in_markup(&self) -> bool {
        let (mut open, mut siblings) = (Vec::<(&str, usize)>::new(), BTreeMap::new());
        let mut end = 0;
        for piece in self.text.split('<') {
            let start = end;
            end += piece.len() + 1;
            let Some((tag, _)) = piece.split_once('>').filter(|_| start > 0) else { continue };
            let name = tag.split(|c: char| c.is_whitespace() || c == '/').find(|name| !name.is_empty());
            let Some(name) = name.filter(|name| name.starts_with(char::is_alphabetic)) else { continue };
            if open.len() == OPEN_MAX {
                return true;
            }
            if !tag.starts_with('/') {
                open.push((name, start));
            }
            let closes = tag.starts_with('/') || tag.ends_with('/');
            let closed = open.iter().rposition(|(known, _)| closes && *known == name);
            let Some((_, from)) = closed.and_then(|at| open.drain(at..).next()) else { continue };
            let range = from..start + tag.len();
            let is_header =
                name == "tr" && self.text.get(range.clone()).is_some_and(|row| row.contains("<th"));
            if name != "td" && !is_header {
                let has_value = self.has_value(range);
                if siblings.insert((open.last().map(|(_, at)| *at), name), has_value) == Some(!has_value) {
                    return true;
                }
            }
        }
        open.first().is_some_and(|(_, from)| self.has_value(*from..end))
    }

    /// Whether only some items of a YAML list have a value, or a top-level name occurs more often than values do.
    pub(super) fn has_gap_in_lines(&self) -> bool {
        // The column and start of each open item, and whether the item before it has a value.
        let mut open = Vec::<(usize, usize, Option<bool>)>::new();
        let (mut names, mut end) = (BTreeMap::<&str, usize>::new(), 0);
        // A last line at the margin closes all items.
        for line in self.text.split_inclusive('\n').chain(["..."]) {
            let (start, content) = (end, line.trim_start());
            end += line.len();
            if content.is_empty() || content.starts_with('#') {
                continue;
            }
            let (column, mut previous) = (line.len() - content.len(), None);
            while let Some((indent, from, before)) = open.pop_if(|item| item.0 >= column) {
                let has_value = self.has_value(from..start);
                if before == Some(!has_value) {
                    return true;
                }
                previous = (indent == column).then_some(has_value);
            }
            if content.split_whitespace().next() == Some("-") {
                open.push((column, start, previous));
            } else if let Some((name, _)) = content.split_once(": ").filter(|_| column == 0) {
                *names.entry(name).or_default() += 1;
            }
        }
        names.values().any(|count| *count > self.selected.len())
    }
}
