//! The rows in SQL dumps: `INSERT` and `COPY`, with the columns that they or an earlier `CREATE TABLE` name.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use memchr::memmem::Finder;

use super::cells::{Cells, Style};
use super::columns::Columns;
use super::rows::style;
use crate::bytes::{Offsets, Span, is_one_of, split};

const KEYWORDS: [&str; 5] = ["INTO ", "insert into ", "CREATE TABLE ", "create table ", "COPY "];

static FINDERS: LazyLock<[Finder<'static>; KEYWORDS.len()]> = LazyLock::new(|| KEYWORDS.map(Finder::new));

pub(super) fn read(cells: &mut Cells<'_>) {
    let text = cells.text;
    let occurrences = |(keyword, finder): (_, &'static Finder<'_>)| {
        finder.find_iter(text.as_bytes()).map(move |at| (at, keyword))
    };
    let mut statements: Vec<(usize, &str)> =
        KEYWORDS.into_iter().zip(&*FINDERS).flat_map(occurrences).collect();
    statements.sort_unstable();
    let (mut tables, mut next) = (BTreeMap::new(), 0);
    for (at, keyword) in statements {
        if at < next {
            continue;
        }
        next = at + keyword.len();
        let table = std::iter::repeat_with(|| word(text, &mut next))
            .find(|word| !is_one_of(word, &["if", "not", "exists"]));
        let table = table.unwrap_or_default().trim_matches(['"', '`']);
        let header = tuple(text, &mut next)
            .map(|all| all.iter().map(|one| column_name(text, one)).collect::<Vec<_>>());
        let listed = header.map(|header| Columns::new(cells, &header));
        if keyword.eq_ignore_ascii_case("create table ") {
            tables.extend(listed.map(|columns| (table, columns)));
            continue;
        }
        let Some(columns) = listed.as_ref().or(tables.get(table)) else { continue };
        if text.tail(next).starts_with(b"FROM stdin") {
            next = text.line_end(next);
            for line in split(text, next..text.len(), b'\n')
                .skip(1)
                .take_while(|line| !text.part(line).starts_with("\\."))
            {
                next = line.end;
                let row: Vec<Span> = split(text, line, b'\t').collect();
                for (index, cell) in row.iter().enumerate() {
                    cells.push(cell.clone(), Style::Backslashes, columns.labels(cells, &row, index));
                }
            }
        } else if word(text, &mut next).eq_ignore_ascii_case("values") {
            while let Some(row) = tuple(text, &mut next) {
                for (index, cell) in row.iter().enumerate() {
                    // Anything else is a parameter or a function.
                    if style(text, cell) != Style::Bare || text.at(cell.start).is_ascii_digit() {
                        cells.push(cell.clone(), style(text, cell), columns.labels(cells, &row, index));
                    }
                }
            }
        }
    }
}

fn word<'t>(text: &'t str, next: &mut usize) -> &'t str {
    let span = *next..text.skip(*next, |byte| byte > b' ' && byte != b'(');
    *next = text.skip(span.end, |byte| byte.is_ascii_whitespace());
    text.part(&span)
}

fn column_name(text: &str, definition: &Span) -> Span {
    let written = text.part(definition);
    let (start, end) = match written.at(0) {
        b'"' | b'`' | b'[' => (1, written.skip(1, |byte| !b"\"`]".contains(&byte))),
        _ if text.before(definition.start) == b'"' => (0, written.len()),
        _ => (0, written.skip(0, |byte| byte > b' ')),
    };
    definition.start + start..definition.start + end
}

/// Reads the list in parentheses at `next`, and moves on to what follows it and its comma.
fn tuple(text: &str, next: &mut usize) -> Option<Vec<Span>> {
    if text.at(*next) != b'(' {
        return None;
    }
    let (mut all, mut start, mut depth, mut is_quoted) = (Vec::new(), *next + 1, 1_usize, false);
    while depth > 0 && *next < text.len() {
        *next += 1;
        match text.at(*next) {
            b'\'' => is_quoted = !is_quoted,
            // MySQL escapes quotes, while elsewhere a string may end with a backslash.
            b'\\' if !matches!(text.at(*next + 2), b',' | b')') => *next += 1,
            _ if is_quoted => {}
            b'(' => depth += 1,
            b')' if depth > 1 => depth -= 1,
            end @ (b',' | b')') if depth == 1 => {
                let element = text.trimmed(std::mem::replace(&mut start, *next + 1)..*next);
                all.push(match text.part(&element).as_bytes() {
                    [b'\'', .., b'\''] | [b'"', .., b'"'] => element.start + 1..element.end - 1,
                    [b'N' | b'E', b'\'', .., b'\''] => element.start + 2..element.end - 1,
                    _ => element,
                });
                depth -= usize::from(end == b')');
            }
            _ => {}
        }
    }
    *next = text.skip(*next + 1, |byte| byte.is_ascii_whitespace() || byte == b',');
    Some(all)
}
