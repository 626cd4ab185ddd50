//! Pointers into text that has labels instead of members: tables, YAML, XML and `name: value` lines. The last name of a
//! pointer is the label, and the names before it must enclose the value.

use std::ops::Range;

use super::cursor::Matching;
use super::records::Records;
use super::search::Path;
use super::tokens::quoted;
use crate::Unread;

/// What the selected values do not account for.
pub(super) struct Rest {
    /// Some records have a value, and others have none.
    pub(super) has_gap: bool,
    /// The lines that are not part of a record.
    pub(super) prose: String,
}

/// Calls `select` with the JSON of each selected value outside of `skipped`, which is sorted.
pub(super) fn search<'p>(
    text: &str,
    skipped: &[Range<usize>],
    paths: &[Path<'p>],
    matching: Matching,
    select: &mut dyn FnMut(Path<'p>, &str),
) -> Result<Rest, Unread> {
    let mut wanted: Vec<_> =
        paths.iter().map(|path| (*path, path.cursor.names().collect::<Vec<_>>(), 0usize)).collect();
    let mut outline = Outline { text, at: 0, open: Vec::new() };
    let (mut positions, mut header, mut prose) = (Vec::new(), None, String::new());
    crate::values(text, &mut |field| {
        let Range { start, end } = field.to_source(0..field.text.len());
        let next_skipped = skipped.get(skipped.partition_point(|range| range.end <= start));
        if next_skipped.is_some_and(|range| range.contains(&start)) {
            return;
        }
        if !field.is_name && field.labels.is_empty() {
            prose.extend([without_declaration(field.text), "\n"]);
        }
        let is_label = |names: &[&str]| names.last().is_some_and(|label| matching.is_same(field.text, label));
        if field.is_name && positions.is_empty() && wanted.iter().any(|(_, names, _)| is_label(names)) {
            header = is_column(text, start..end).then_some(start);
        }
        let mut selected = Vec::new();
        for (path, names, count) in wanted.iter_mut().filter(|_| !field.is_name) {
            let Some((label, parents)) = names.split_last() else { continue };
            // FHIR writes `<id value="…"/>`.
            let mut own =
                field.labels.iter().take(if field.labels.first() == Some(&"value") { 2 } else { 1 });
            if !own.any(|own| matching.is_same(own, label)) {
                continue;
            }
            if !outline.encloses(start, parents, label, matching) {
                continue;
            }
            if path.cursor.last_index().is_none_or(|index| index == *count) && !selected.contains(&path.key())
            {
                selected.push(path.key());
                // These formats have no types. An id such as 007 is not a number.
                let value = without_link(field.text.trim());
                let number = value.parse::<u64>().ok().map(|number| number.to_string());
                select(*path, &number.filter(|number| number == value).unwrap_or_else(|| quoted(value)));
            }
            *count += 1;
        }
        positions.extend((!selected.is_empty()).then_some(start));
    })?;
    let records = Records { text, selected: &positions };
    let has_gap = match header {
        _ if positions.is_empty() => false,
        Some(header) => {
            prose.clear();
            records.has_gap_in_table(header, &mut prose)
        }
        None => records.has_gap_in_markup() || records.has_gap_in_lines(),
    };
    Ok(Rest { has_gap, prose })
}

/// Tells the name of a column from a key, a tag and an attribute.
fn is_column(text: &str, name: Range<usize>) -> bool {
    let after = text.get(name.end..).unwrap_or_default().trim_start_matches(['"', '\'', ' ']);
    !after.starts_with([':', '=', '>', '<'])
        && !text.get(..name.start).is_some_and(|text| text.ends_with('<'))
}

/// Returns the text of a Markdown link, and any other value as it is.
fn without_link(value: &str) -> &str {
    let link = value.strip_prefix('[').and_then(|rest| rest.strip_suffix(')')?.split_once("]("));
    link.filter(|(_, target)| !target.contains('[')).map_or(value, |(text, _)| text.trim_matches(['*', '`']))
}

fn without_declaration(text: &str) -> &str {
    text.trim_start()
        .strip_prefix("<?xml")
        .and_then(|rest| rest.split_once("?>"))
        .map_or(text, |(_, rest)| rest)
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
