//! Splits a text into prose and the strings and scalars of any JSON in it, in one pass.
//!
//! JSON starts at a bracket and lasts until its brackets close or something other than a JSON token follows. So
//! truncated documents, JSON lines and code blocks count too. Brackets, quotes and separators belong to no piece.

use std::ops::Range;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Piece {
    Prose,
    /// The content of a JSON string, without its quotes.
    String,
    /// A number, a boolean or null.
    Scalar,
}

pub(crate) struct Pieces<'t> {
    bytes: &'t [u8],
    next: usize,
    depth: usize,
}

impl<'t> Pieces<'t> {
    pub(crate) fn new(text: &'t str) -> Self {
        Self { bytes: text.as_bytes(), next: 0, depth: 0 }
    }

    /// Moves to the first byte for which `stops` holds, or to the end, and returns the range that it passed.
    fn advance(&mut self, stops: impl Fn(u8) -> bool) -> Range<usize> {
        let (start, rest) = (self.next, self.bytes.get(self.next..).unwrap_or_default());
        self.next += rest.iter().position(|byte| stops(*byte)).unwrap_or(rest.len());
        start..self.next
    }

    /// Reads a string, which ends with its line if it has no closing quote.
    fn string(&mut self) -> Range<usize> {
        self.next += 1;
        let start = self.next;
        loop {
            let end = self.advance(|byte| matches!(byte, b'"' | b'\\' | b'\n')).end;
            match self.bytes.get(end) {
                Some(b'\\') => self.next = self.bytes.len().min(end + 2),
                Some(b'"') => {
                    self.next += 1;
                    return start..end;
                }
                _ => {
                    self.depth = 0;
                    return start..end;
                }
            }
        }
    }

    fn scalar(&mut self) -> Option<Range<usize>> {
        let range = self.advance(|byte| !byte.is_ascii_alphanumeric() && !matches!(byte, b'+' | b'-' | b'.'));
        let word = self.bytes.get(range.clone()).and_then(|word| str::from_utf8(word).ok());
        if word.is_some_and(|word| matches!(word, "true" | "false" | "null") || word.parse::<f64>().is_ok()) {
            return Some(range);
        }
        self.next = range.start;
        None
    }
}

impl Iterator for Pieces<'_> {
    type Item = (Piece, Range<usize>);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            match *self.bytes.get(self.next)? {
                b'{' | b'[' => self.depth += 1,
                b'"' if self.depth > 0 || self.next == 0 => return Some((Piece::String, self.string())),
                _ if self.depth == 0 => {
                    return Some((Piece::Prose, self.advance(|byte| matches!(byte, b'{' | b'['))));
                }
                b'}' | b']' => self.depth -= 1,
                b',' | b':' | b' ' | b'\t' | b'\r' | b'\n' => {}
                _ => {
                    if let Some(range) = self.scalar() {
                        return Some((Piece::Scalar, range));
                    }
                    self.depth = 0;
                    continue;
                }
            }
            self.next += 1;
        }
    }
}
