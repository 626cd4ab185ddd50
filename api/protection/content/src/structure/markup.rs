//! XML and HTML.

use super::cells::{Cells, Style};
use super::tree::{Kind, Tree};
use crate::bytes::{Offsets, Span, is_one_of};

/// Elements that format their content, and do not name it.
const TRANSPARENT: [&str; 17] = [
    "a", "b", "i", "u", "p", "em", "strong", "span", "font", "div", "br", "thead", "tbody", "tfoot", "r",
    "t", "tt",
];
const VOID: [&str; 4] = ["input", "img", "hr", "col"];
/// Elements whose text labels the next text.
const CAPTIONS: [&str; 5] = ["dt", "key", "label", "b", "strong"];
/// How many unclosed elements an end tag closes.
const UNCLOSED_MAX: usize = 8;

pub(super) fn read(cells: &mut Cells<'_>) {
    let text = cells.text;
    if !has_tags(text) {
        return;
    }
    let mut reader = Markup { text, tree: Tree::default(), open: Vec::new(), last_tag: "", caption: 0..0 };
    let (mut next, mut content) = (0, None);
    while let Some(at) = memchr::memchr(b'<', text.tail(next)).map(|length| next + length) {
        next = at + 1;
        let is_end = text.at(next) == b'/';
        let name = name_at(text, next + usize::from(is_end));
        let is_data = text.tail(at).starts_with(b"<![CDATA[");
        let is_tag = !name.is_empty()
            && !text.at(name.start).is_ascii_digit()
            && b"/> \t\r\n".contains(&text.at(name.end));
        if !is_tag && !is_data {
            continue;
        }
        reader.content(content.unwrap_or(at)..at, Style::Entities);
        cells.push_name(name.clone());
        next = if is_data {
            let start = at + "<![CDATA[".len();
            let end =
                memchr::memmem::find(text.tail(start), b"]]>").map_or(text.len(), |length| start + length);
            reader.content(start..end, Style::Block);
            end + "]]>".len()
        } else if is_end {
            reader.close(text.part(&local(text, &name)));
            name.end + 1
        } else {
            reader.start_tag(cells, &name)
        };
        content = Some(next);
    }
    if let Some(start) = content.filter(|_| !reader.caption.is_empty()) {
        reader.content(start..text.line_end(start), Style::Entities);
    }
    reader.tree.flush(cells);
}

/// Whether the text has an end tag, an empty-element tag or an input field.
fn has_tags(text: &str) -> bool {
    memchr::memchr2_iter(b'<', b'>', text.as_bytes()).any(|at| match text.tail(at) {
        [b'>', ..] => text.before(at) == b'/',
        rest => rest.starts_with(b"</") || rest.starts_with(b"<input"),
    })
}

struct Markup<'t> {
    text: &'t str,
    tree: Tree,
    open: Vec<&'t str>,
    last_tag: &'t str,
    caption: Span,
}

impl Markup<'_> {
    fn content(&mut self, span: Span, style: Style) {
        let start = self.text.skip(span.start, |byte| byte == b':');
        let span = self.text.trimmed(start..span.end);
        if span.is_empty() {
            return;
        }
        let has_colon = self.text.before(span.end) == b':';
        let is_caption = has_colon || (is_one_of(self.last_tag, &CAPTIONS) && !self.is_in_cell());
        let next = if is_caption { span.start..span.end - usize::from(has_colon) } else { 0..0 };
        let caption = std::mem::replace(&mut self.caption, next);
        // The containers between a caption and its value must not be skipped for lack of a label.
        self.tree.extend_back(&caption);
        self.tree.leaf(caption, span, style);
    }

    fn is_in_cell(&self) -> bool {
        self.open.last().is_some_and(|name| is_one_of(name, &["td", "th"]))
    }

    fn close(&mut self, name: &str) {
        self.last_tag = "";
        let unclosed =
            self.open.iter().rev().take(UNCLOSED_MAX).position(|open| open.eq_ignore_ascii_case(name));
        (0..unclosed.map_or(0, |count| count + 1)).for_each(|_| self.pop());
    }

    fn pop(&mut self) {
        self.open.pop();
        self.tree.close();
    }

    /// Returns the end of the tag.
    fn start_tag(&mut self, cells: &mut Cells<'_>, qualified: &Span) -> usize {
        let (text, span) = (self.text, local(self.text, qualified));
        let name = text.part(&span);
        let (is_row, is_cell) = (is_one_of(name, &["tr"]), is_one_of(name, &["td", "th", "tc"]));
        // HTML may leave out the end tags of cells and rows.
        if (is_row || is_cell) && self.is_in_cell() {
            self.pop();
        }
        if is_row && self.open.last() == Some(&name) {
            self.pop();
        }
        let is_transparent = is_one_of(name, &TRANSPARENT) || (name == "code" && self.is_in_cell());
        let kind = if is_row || is_one_of(name, &["table", "tbl"]) { Kind::List } else { Kind::Object };
        self.tree.open(if is_row || is_cell { 0..0 } else { span.clone() }, kind, span.start);
        self.open.push(name);
        self.last_tag = name;
        let end = self.attributes(cells, span.end);
        if is_transparent || text.at(end) == b'/' || (end > span.end && is_one_of(name, &VOID)) {
            self.pop();
        }
        let end = end + usize::from(text.at(end) == b'/');
        end + usize::from(text.at(end) == b'>')
    }

    fn attributes(&mut self, cells: &mut Cells<'_>, mut next: usize) -> usize {
        let text = self.text;
        let after_space = |at| text.skip(at, |byte| byte.is_ascii_whitespace());
        loop {
            let name = name_at(text, after_space(next));
            if name.is_empty() {
                return name.start;
            }
            next = after_space(name.end);
            if text.at(next) != b'=' {
                continue;
            }
            let start = after_space(next + 1);
            let value = match text.at(start) {
                quote @ (b'"' | b'\'') => {
                    start + 1..text.skip(start + 1, |byte| byte != quote && byte != b'<')
                }
                _ => start..text.skip(start, |byte| byte > b' ' && byte != b'>'),
            };
            next = value.end + usize::from(matches!(text.at(value.end), b'"' | b'\''));
            // Without quotes it may be an expression of a template.
            let style = if value.start == start { Style::Assigned } else { Style::Entities };
            self.tree.leaf(local(text, &name), value, style);
            cells.push_name(name);
        }
    }
}

fn name_at(text: &str, start: usize) -> Span {
    start..text.skip(start, |byte| {
        byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.' | b':' | 0x80..)
    })
}

/// Removes the prefix of a namespace.
fn local(text: &str, name: &Span) -> Span {
    text.part(name).rfind(':').map_or(name.start, |colon| name.start + colon + 1)..name.end
}
