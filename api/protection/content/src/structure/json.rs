//! JSON, JSON lines, and the literals of Python and JavaScript.

use std::ops::Range;

use super::cells::{Cells, Style};
use super::skipping::Skipper;
use super::tokens::{Token, Tokens};
use super::tree::{Kind, Tree};
use crate::bytes::Offsets;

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

/// Returns whether the text has nothing else.
pub(crate) fn read(cells: &mut Cells<'_>) -> bool {
    let text = cells.text;
    let (mut tokens, mut tree, mut name, mut is_all) = (Tokens::new(text), Tree::default(), 0..0, true);
    let mut skipper = Skipper::new(text);
    while let Some((token, span)) = tokens.next() {
        match token {
            Token::Prose => {
                is_all = is_all && text.trimmed(span).is_empty();
                name = 0..0;
                tree.flush(cells);
            }
            Token::Open => {
                let kind = if text.at(span.start) == b'{' { Kind::Object } else { Kind::List };
                if kind == Kind::Object
                    && let Some(next) = skipper.skip(cells, &tree, span.start)
                {
                    (tokens.next, tokens.depth) = (next, tokens.depth - 1);
                    continue;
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
