//! Splits a text into prose and the tokens of any JSON or Python literals in it, in one pass.
//!
//! A document starts at a bracket and lasts until its brackets close or something other than a token follows. So
//! truncated documents, JSON lines and code blocks count too.

use crate::bytes::{Offsets, Span};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Token {
    Prose,
    Open,
    Close,
    /// The content of a string, without its quotes.
    String,
    /// A number, a boolean or null.
    Scalar,
    /// A key without quotes, or the type in `Decimal('1')` or `b'a'`.
    Word,
}

pub(crate) struct Tokens<'t> {
    text: &'t str,
    pub(super) next: usize,
    pub(super) depth: usize,
    has_object: bool,
}

/// Returns where the string ends whose quote is at `open`: at its closing quote, or else with its line.
pub(super) fn string_end(text: &str, open: usize) -> usize {
    let (quote, mut next) = (text.at(open), open + 1);
    while let Some(length) = memchr::memchr3(quote, b'\\', b'\n', text.tail(next)) {
        if text.at(next + length) != b'\\' {
            return next + length;
        }
        next += length + 2;
    }
    text.len()
}

impl<'t> Tokens<'t> {
    pub(crate) fn new(text: &'t str) -> Self {
        Self { text, next: 0, depth: 0, has_object: false }
    }

    fn string(&mut self) -> Span {
        let content = self.next + 1..string_end(self.text, self.next);
        let is_closed = self.text.at(content.end) == self.text.at(self.next);
        self.next = content.end + usize::from(is_closed);
        if !is_closed {
            self.depth = 0;
        }
        content
    }

    fn word(&mut self) -> Option<(Token, Span)> {
        let in_word = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'-' | b'.' | b'_');
        let span = self.next..self.text.skip(self.next, in_word);
        let token = match (self.text.part(&span), self.text.at(span.end)) {
            ("", _) => return None,
            ("true" | "false" | "null" | "True" | "False" | "None" | "NULL", _) => Token::Scalar,
            (word, _) if word.parse::<f64>().is_ok() => Token::Scalar,
            ("b" | "u", b'\'' | b'"') | (_, b'(') => Token::Word,
            (_, b':') if self.has_object && self.text.at(span.end + 1) == b' ' => Token::Word,
            _ => return None,
        };
        self.next = span.end;
        Some((token, span))
    }

    fn starts_document(&self, at: usize) -> bool {
        let text = self.text;
        match text.at(at) {
            // After a quote it is in a cell or an attribute, which another quote would end.
            b'{' | b'[' => !matches!(text.before(at), b'"' | 0x1b) || text.at(at + 1) == b'"',
            b'(' => {
                let first_end = text.skip(at + 1, |byte| byte.is_ascii_digit());
                text.at(at + 1) == b'\''
                    || text.tail(first_end).starts_with(b", '")
                    || text.tail(first_end).starts_with(b",'")
            }
            _ => false,
        }
    }

    fn prose(&mut self) -> Span {
        let start = self.next;
        let mut brackets = memchr::memchr3_iter(b'{', b'[', b'(', self.text.tail(start)).map(|at| start + at);
        self.next = brackets.find(|at| self.starts_document(*at)).unwrap_or(self.text.len());
        self.has_object = false;
        start..self.next
    }
}

impl Iterator for Tokens<'_> {
    type Item = (Token, Span);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let at = self.next;
            match *self.text.as_bytes().get(at)? {
                b'"' if self.depth > 0 || at == 0 => return Some((Token::String, self.string())),
                _ if self.depth == 0 && !self.starts_document(at) => {
                    return Some((Token::Prose, self.prose()));
                }
                b'\'' => return Some((Token::String, self.string())),
                bracket @ (b'{' | b'[' | b'(') => {
                    (self.depth, self.next) = (self.depth + 1, at + 1);
                    self.has_object |= bracket == b'{';
                    return Some((Token::Open, at..at + 1));
                }
                b'}' | b']' | b')' => {
                    (self.depth, self.next) = (self.depth - 1, at + 1);
                    return Some((Token::Close, at..at + 1));
                }
                b',' | b':' | b' ' | b'\t' | b'\r' | b'\n' => self.next += 1,
                _ => match self.word() {
                    None => self.depth = 0,
                    word => return word,
                },
            }
        }
    }
}
