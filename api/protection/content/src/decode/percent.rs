//! Percent-encoding, as in URLs and forms.

use super::escapes::byte_sequence;
use super::layer::Layer;
use crate::bytes::{Offsets, Span};

/// Returns the words that have an encoded byte.
pub(crate) fn words(text: &str) -> impl Iterator<Item = Span> {
    let in_word = |byte: u8| byte.is_ascii_graphic() && !matches!(byte, b'"' | b'<' | b'>');
    let mut next = 0;
    std::iter::from_fn(move || {
        loop {
            let at = next + memchr::memchr(b'%', text.tail(next))?;
            next = at + 1;
            if text.at(at + 1).is_ascii_hexdigit() && text.at(at + 2).is_ascii_hexdigit() {
                next = text.skip(at, in_word);
                return Some(text.skip_back(at, in_word)..next);
            }
        }
    })
}

pub(crate) fn decode(word: &str) -> Option<Layer> {
    let mut next = 0;
    let changes = memchr::memchr2_iter(b'%', b'+', word.as_bytes()).filter_map(|at| {
        let (length, character) = match word.at(at) {
            _ if at < next => return None,
            b'+' => (1, ' '),
            _ => byte_sequence(word.tail(at), b"%")?,
        };
        next = at + length;
        Some((at..next, Some(character)))
    });
    Layer::new(word, changes)
}
