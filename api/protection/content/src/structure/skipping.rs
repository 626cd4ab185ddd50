//! Passes over the objects of a JSON list that neither hold a wanted label nor can get one.
//!
//! It stays within the list, so the structure around it is kept however far a value is from its label.

use super::cells::Cells;
use super::labels::passes_labels;
use super::tree::{Kind, Tree};
use crate::bytes::{Offsets, Span, bits};

/// Nested lists are scanned once for each level. After so many passes over the text, the rest is read in full.
const PASSES_MAX: usize = 4;

pub(super) struct Skipper {
    bytes_left: usize,
    /// Where the last skip ended.
    resumed: usize,
}

impl Skipper {
    pub(super) fn new(text: &str) -> Self {
        Self { bytes_left: text.len().saturating_mul(PASSES_MAX), resumed: 0 }
    }

    /// Returns where to go on instead of reading the object at `start`.
    pub(super) fn skip(&mut self, cells: &Cells<'_>, tree: &Tree, start: usize) -> Option<usize> {
        let text = cells.text;
        if cells.focus.is_none()
            || self.bytes_left == 0
            || start == self.resumed
            || !starts_element(text, start)
        {
            return None;
        }
        if tree.depth() > 0 {
            let list = tree.parent().filter(|parent| parent.kind == Kind::List)?;
            if cells.wants(&list.name) || (tree.depth() > 1 && passes_labels(text.part(&list.name))) {
                return None;
            }
        }
        let label = cells.focus_in(&(start..usize::MAX)).next();
        if label.is_none() && tree.depth() <= 1 {
            return Some(text.len());
        }
        self.resumed = self.last_sibling(text, start..label.unwrap_or(text.len()));
        Some(self.resumed).filter(|next| *next > start)
    }

    /// Returns the last object that starts in `span` and is in one list with that at its start.
    fn last_sibling(&mut self, text: &str, span: Span) -> usize {
        let (mut last, mut depth, mut in_string, mut escaped) = (span.start, 0_isize, 0_u64, 0);
        for base in span.clone().step_by(64) {
            self.bytes_left = self.bytes_left.saturating_sub(64);
            let block = text.as_bytes().get(base..span.end).unwrap_or_default();
            let quotes = bits(block, |byte| byte == b'"');
            // A byte is in a string if an odd number of quotes precede it.
            in_string = (0..6).fold(quotes ^ (in_string >> 63), |odd, step| odd ^ (odd << (1 << step)));
            // Brackets, braces, backslashes and bars.
            let mut marks = bits(block, |byte| matches!(byte | 0x20, b'{'..=b'}'));
            while marks != 0 {
                let offset = marks.trailing_zeros();
                marks &= marks - 1;
                let at = base + offset as usize;
                let byte = text.at(at);
                if byte == b'\\' && at != escaped {
                    escaped = at + 1;
                    if text.at(escaped) == b'"' {
                        in_string ^= u64::MAX << offset;
                    }
                } else if (in_string >> offset) & 1 == 0 {
                    if depth == 0 && byte != b'{' {
                        return last;
                    }
                    if depth == 0 && starts_element(text, at) {
                        last = at;
                    }
                    depth += isize::from(byte | 0x20 == b'{') - isize::from(byte | 0x20 == b'}');
                }
            }
        }
        last
    }
}

/// Whether the brace at `at` follows another object, outside of any string.
fn starts_element(text: &str, at: usize) -> bool {
    let key = text.skip(at + 1, |byte| byte.is_ascii_whitespace());
    text.at(key) == b'"'
        && text.at(key + 1).is_ascii_alphabetic()
        && text.before(text.skip_back(at, |byte| byte == b',' || byte.is_ascii_whitespace())) == b'}'
}
