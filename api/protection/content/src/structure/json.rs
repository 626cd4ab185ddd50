//! JSON, JSON lines, and the literals of Python and JavaScript.

use std::ops::Range;

use super::cells::{Cells, Style};
use super::labels::HEADERS;
use super::tokens::{Token, Tokens};
use super::tree::{Kind, Tree};
use crate::bytes::{Offsets, is_one_of};

/// Objects that are farther than this from every wanted label are skipped, except in tables.
const REACH_BYTES: usize = 1024;

/// Returns the outermost objects and lists in a text whose brackets close. They need not be valid JSON.
pub fn documents(text: &str) -> Vec<Range<usize>> {
    let (mut tokens, mut all, mut start) = (Tokens::new(text), Vec::new(), 0);
    while let Some((token, span)) = tokens.next() {
        match (token, tokens.depth) {
            (Token::Open, 1) => start = span.start,
            (Token::Close, 0) => all.push(start..span.end),
            _ => {}
        }
    }
    all
}

/// Whether the brace at `at` follows another object, outside of any string.
fn starts_element(text: &str, at: usize) -> bool {
    let key = text.skip(at + 1, |byte| byte.is_ascii_whitespace());
    text.at(key) == b'"'
        && text.at(key + 1).is_ascii_alphabetic()
        && text.before(text.skip_back(at, |byte| byte == b',' || byte.is_ascii_whitespace())) == b'}'
}

/// Returns whether the text has nothing else.
pub(crate) fn read(cells: &mut Cells<'_>) -> bool {
    let text = cells.text;
    let (mut tokens, mut tree, mut name, mut is_all) = (Tokens::new(text), Tree::default(), 0..0, true);
    let (mut skips_from, mut has_table) = (0, false);
    while let Some((token, span)) = tokens.next() {
        match token {
            Token::Prose => {
                is_all = is_all && text.trimmed(span).is_empty();
                name = 0..0;
                tree.flush(cells);
            }
            Token::Open => {
                let kind = if text.at(span.start) == b'{' { Kind::Object } else { Kind::List };
                let is_near =
                    || cells.wants(&(span.start.saturating_sub(REACH_BYTES)..span.start + REACH_BYTES));
                if kind == Kind::List {
                    let is_row = name.is_empty() && tokens.depth > 1;
                    has_table = has_table || is_one_of(text.part(&name), &HEADERS) || (is_row && is_near());
                } else if !has_table
                    && span.start >= skips_from
                    && starts_element(text, span.start)
                    && !is_near()
                {
                    let Some(label) = cells.focus_in(&(span.start..usize::MAX)).next() else { break };
                    skips_from = label;
                    let mut braces = memchr::memrchr_iter(b'{', text.head(label - REACH_BYTES))
                        .take_while(|at| *at > span.start);
                    if let Some(at) = braces.find(|at| starts_element(text, *at)) {
                        tree.flush(cells);
                        // The depth there is unknown.
                        (tokens.next, tokens.depth) = (at, text.len());
                        continue;
                    }
                }
                tree.open(std::mem::take(&mut name), kind, span.start);
            }
            Token::Close => tree.close(),
            _ if text.at(text.skip(tokens.next, |byte| byte == b' ')) == b':' => {
                cells.push_name(span.clone());
                name = span;
            }
            Token::String => tree.leaf(std::mem::take(&mut name), span, Style::Backslashes),
            Token::Scalar => tree.leaf(std::mem::take(&mut name), span, Style::Bare),
            Token::Word => {}
        }
    }
    tree.flush(cells);
    is_all
}
