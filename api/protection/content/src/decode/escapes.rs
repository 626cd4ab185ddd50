//! The backslash escapes of JSON, Python and Markdown, and the doubled quotes of CSV, SQL and YAML.
//!
//! The text need not be a document, so truncated JSON and string literals in source code are covered too.

use super::layer::Layer;
use crate::bytes::{Offsets, Span};

/// Returns the text with one level of escapes decoded, or `None` if it has none. Invalid escapes stay as they are.
pub fn unescape(text: &str) -> Option<String> {
    let mut all = escapes(text).peekable();
    all.peek()?;
    let (mut decoded, mut copied) = (String::with_capacity(text.len()), 0);
    for (span, character) in all {
        decoded.push_str(text.get(copied..span.start)?);
        decoded.push(character);
        copied = span.end;
    }
    Some(decoded + text.get(copied..)?)
}

pub(crate) fn decode(text: &str) -> Option<Layer> {
    Layer::new(text, escapes(text).map(|(span, character)| (span, Some(character))))
}

pub(crate) fn undouble(text: &str, quote: u8) -> Option<Layer> {
    let mut next = 0;
    let pairs = memchr::memchr_iter(quote, text.as_bytes()).filter_map(|at| {
        if at < next || text.at(at + 1) != quote {
            return None;
        }
        next = at + 2;
        Some((at..next, Some(char::from(quote))))
    });
    Layer::new(text, pairs)
}

fn escapes(text: &str) -> impl Iterator<Item = (Span, char)> {
    let mut next = 0;
    std::iter::from_fn(move || {
        loop {
            let start = next + memchr::memchr(b'\\', text.tail(next))?;
            next = start + 1;
            if let Some((length, character)) = escape(text.tail(start)) {
                next = start + length;
                return Some((start..next, character));
            }
        }
    })
}

/// Returns the length and meaning of the escape at the start of `bytes`. An unpaired surrogate is accepted, so that it
/// cannot hide what follows.
/// Source: RFC 8259, section 7.
#[inline]
fn escape(bytes: &[u8]) -> Option<(usize, char)> {
    let character = match *bytes.get(1)? {
        literal @ (b'"' | b'\'' | b'\\' | b'/' | b'_' | b'-' | b'[' | b']') => char::from(literal),
        b'b' => '\u{8}',
        b'f' => '\u{c}',
        b'n' => '\n',
        b'r' => '\r',
        b't' => '\t',
        b'x' => return byte_sequence(bytes, b"\\x"),
        _ => {
            let first = code_unit(bytes)?;
            let second = bytes.get(6..).and_then(code_unit);
            let character = char::decode_utf16([first].into_iter().chain(second)).next()?;
            let character = character.unwrap_or(char::REPLACEMENT_CHARACTER);
            return Some((6 * character.len_utf16(), character));
        }
    };
    Some((2, character))
}

/// Reads a character whose bytes are each written as `marker` and two hexadecimal digits, in UTF-8 or else Latin-1.
pub(super) fn byte_sequence(bytes: &[u8], marker: &[u8]) -> Option<(usize, char)> {
    let width = marker.len() + 2;
    let byte = |index: usize| {
        u8::try_from(hexadecimal(bytes.get(index * width..(index + 1) * width)?.strip_prefix(marker)?)?).ok()
    };
    let first = byte(0)?;
    let encoded = [0, 1, 2, 3].map(|index| byte(index).unwrap_or(0));
    let character = encoded.utf8_chunks().next()?.valid().chars().next();
    Some(character.map_or((width, char::from(first)), |one| (width * one.len_utf8(), one)))
}

fn code_unit(bytes: &[u8]) -> Option<u16> {
    u16::try_from(hexadecimal(bytes.strip_prefix(b"\\u")?.get(..4)?)?).ok()
}

fn hexadecimal(digits: &[u8]) -> Option<u32> {
    digits.iter().try_fold(0_u32, |sum, digit| Some(sum * 16 + char::from(*digit).to_digit(16)?))
}
