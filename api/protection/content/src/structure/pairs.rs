//! Names and values on lines, nested by indentation: YAML, `.env`, INI, TOML, HCL, headers, and fragments of JSON.

use super::cells::{Cells, LABEL_BYTES_MAX, Style};
use super::rows::{closing_quote, is_lone_value};
use super::tokens::string_end;
use super::tree::{Kind, Tree};
use crate::bytes::{Offsets, Span, has_digit, is_blank, split, word_count};
use crate::decode::prefixes::hunk_heading;

const NAME_WORDS_MAX: usize = 5;

pub(super) fn read(cells: &mut Cells<'_>) {
    let text = cells.text;
    let mut reader = Pairs { text, tree: Tree::default(), open: Vec::new() };
    let mut start = cells.next_paragraph(0);
    while start < text.len() {
        let end = text.line_end(start);
        if let Some(heading) = hunk_heading(text, &(start..end)).filter(|heading| heading.len() > 1) {
            start = heading.start;
        }
        let line = text.trimmed(start..end);
        if line.is_empty() {
            start = cells.next_paragraph(end + 1);
            if start > end + 1 || !is_blank(text.at(start)) {
                reader.tree.flush(cells);
                reader.open.clear();
            }
        } else {
            start = reader.line(cells, start, line).max(end) + 1;
        }
    }
    reader.tree.flush(cells);
}

struct Pairs<'t> {
    text: &'t str,
    tree: Tree,
    /// Twice the column of each open container, plus one for an item, whose dash may stand in its parent's column.
    open: Vec<usize>,
}

impl Pairs<'_> {
    /// Returns the end of what it has read.
    fn line(&mut self, cells: &mut Cells<'_>, margin: usize, mut line: Span) -> usize {
        let text = self.text;
        let is_item = text.tail(line.start).starts_with(b"- ");
        let rank = 2 * (line.start - margin) + usize::from(is_item);
        while self.open.pop_if(|open| *open >= rank).is_some() {
            self.tree.close();
        }
        if is_item {
            self.enter(0..0, rank, line.start);
            line = text.trimmed(line.start + 1..line.end);
        }
        let (name, written) = pair(text, &line).unwrap_or((0..0, line.clone()));
        let is_yaml = is_item || text.before(text.skip_back(written.start, is_blank)) == b':';
        let value = if is_yaml { without_properties(text, written.clone()) } else { written.clone() };
        let column = if name.is_empty() { rank / 2 } else { line.start - margin };
        cells.push_name(name.clone());
        match text.part(&value).as_bytes() {
            [] | [b'{' | b'['] => self.enter(name, 2 * (line.start - margin), value.start),
            [.., b' ', b'{'] => self.enter(0..0, 2 * (line.start - margin), value.start),
            [b'|' | b'>'] | [b'|' | b'>', b'-' | b'+' | b'1'..=b'9'] if is_item || !name.is_empty() => {
                let block = block(text, value.end, column);
                self.tree.leaf(name, text.trimmed(block.clone()), Style::Block);
                return block.end;
            }
            [b'{', .., b'}'] if is_jsx(text, &value) => {}
            [b'[', inner @ .., b']'] | [b'{', inner @ .., b'}']
                if (is_item || !name.is_empty()) && !inner.iter().any(|byte| b"[{(".contains(byte)) =>
            {
                self.flow(cells, name, &value);
            }
            _ if value != written => self.scalar(name, value, Style::Bare),
            _ if !name.is_empty() => self.scalar(name, value, Style::Assigned),
            [b'"' | b'\'', ..] if text.before(value.end) == b',' || !self.open.is_empty() => {
                self.scalar(name, value, Style::Bare)
            }
            _ if is_item || (!self.open.is_empty() && is_lone_value(text.part(&value))) => {
                self.scalar(name, value, Style::Bare)
            }
            _ => {}
        }
        line.end
    }

    fn enter(&mut self, name: Span, rank: usize, start: usize) {
        self.tree.open(name, Kind::Object, start);
        self.open.push(rank);
    }

    /// Reads `[a, b]` or `{name: a, value: b}`.
    fn flow(&mut self, cells: &mut Cells<'_>, name: Span, whole: &Span) {
        self.tree.open(name, Kind::Object, whole.start);
        for element in split(self.text, whole.start + 1..whole.end - 1, b',') {
            let element = self.text.trimmed(element);
            let (name, value) = pair(self.text, &element).unwrap_or((0..0, element));
            let is_literal = name.is_empty() && has_digit(self.text.part(&value));
            cells.push_name(name.clone());
            self.scalar(name, value, if is_literal { Style::Bare } else { Style::Assigned });
        }
        self.tree.close();
    }

    fn scalar(&mut self, name: Span, value: Span, unquoted: Style) {
        let written = self.text.part(&value);
        let (start, end, style) = match written.at(0) {
            b'"' => (1, string_end(written, 0), Style::Backslashes),
            b'\'' => (1, closing_quote(written, 0).unwrap_or(written.len()), Style::Doubled(b'\'')),
            _ => {
                let comment =
                    memchr::memchr_iter(b'#', written.as_bytes()).find(|at| written.before(*at) == b' ');
                (0, comment.map_or(written.len(), |at| written.skip_back(at, is_blank)), unquoted)
            }
        };
        self.tree.leaf(name, value.start + start..value.start + end, style);
    }
}

/// Whether the braces at `value` hold an expression, as in `type={shown ? "text" : "password"}`.
fn is_jsx(text: &str, value: &Span) -> bool {
    let name_end = text.skip(value.start + 1, |byte| byte.is_ascii_alphanumeric());
    text.before(value.start) == b'='
        && text.at(value.start + 1).is_ascii_alphabetic()
        && matches!(text.at(text.skip(name_end, is_blank)), b'.' | b'?')
}

/// Skips YAML's anchors and standard tags. Other tags, such as `!Ref`, make the value a reference.
pub(crate) fn without_properties(text: &str, mut value: Span) -> Span {
    while matches!(text.part(&value).at(0), b'&' | b'!') {
        let word = text.part(&value).split(' ').next().unwrap_or_default();
        let name = word.strip_prefix('&').or_else(|| word.strip_prefix("!!"));
        let is_name = |name: &str| {
            !matches!(name, "" | "mut" | "dyn" | "impl")
                && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte))
        };
        if !name.is_some_and(is_name) && !matches!(word, "!" | "!unsafe" | "!binary") {
            break;
        }
        value = text.trimmed(value.start + word.len()..value.end);
    }
    value
}

/// Splits `name: value` or `name = value`.
fn pair(text: &str, span: &Span) -> Option<(Span, Span)> {
    let line = text.part(span);
    memchr::memchr2(b':', b'=', line.as_bytes())?;
    let (name, after) = if matches!(line.at(0), b'"' | b'\'') {
        let end = string_end(line, 0);
        (1..end, line.skip(end + 1, is_blank))
    } else {
        let end = line.skip(0, |byte| {
            byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.' | b'/' | b' ' | 0x80..)
        });
        (if line.starts_with("export ") { "export ".len() } else { 0 }..end, end)
    };
    let is_pair = match line.tail(after) {
        [b':'] | [b':', b' ' | b'\t' | b'"', ..] => true,
        [b'=', next, ..] => !matches!(next, b'=' | b'>'),
        _ => false,
    };
    let name = line.trimmed(name);
    (is_pair && name.len() <= LABEL_BYTES_MAX && word_count(line.part(&name)) <= NAME_WORDS_MAX).then(|| {
        (span.start + name.start..span.start + name.end, text.trimmed(span.start + after + 1..span.end))
    })
}

/// Returns the lines after `start` that are blank or indented beyond `column`.
fn block(text: &str, start: usize, column: usize) -> Span {
    let is_inside = |line: &Span| {
        text.trimmed(line.clone()).is_empty() || text.skip(line.start, is_blank) - line.start > column
    };
    start..split(text, start..text.len(), b'\n').take_while(is_inside).last().map_or(start, |line| line.end)
}
