//! The backslash escapes of JSON, Python and Markdown, and the doubled quotes of CSV, SQL and YAML.
//!
//! The text need not be a document, so truncated JSON and string literals in source code are covered too.

use std::sync::LazyLock;

use super::layer::Layer;
use crate::bytes::{Offsets, Span, bits};

const BLOCK: usize = 64;
/// The meaning of each byte after a backslash; zero if the escape is longer or invalid.
static SHORT: LazyLock<[u8; 256]> = LazyLock::new(|| {
    let meaning = |byte: usize| u8::try_from(escape(&[b'\\', u8::try_from(byte).ok()?])?.1).ok();
    std::array::from_fn(|byte| meaning(byte).unwrap_or(0))
});

/// Returns the text with one level of escapes decoded, or `None` if it has none. Invalid escapes stay as they are.
pub fn unescape(text: &str) -> Option<String> {
    escapes(text).next()?;
    let (mut decoded, mut at, short) = (Vec::with_capacity(text.len() + BLOCK), 0, &*SHORT);
    while at < text.len() {
        let (base, end) = (at, text.len().min(at + BLOCK));
        let mut backslashes = bits(text.tail(base), |byte| byte == b'\\');
        while backslashes != 0 {
            let start = base + backslashes.trailing_zeros() as usize;
            backslashes &= backslashes - 1;
            let Some(length) = start.checked_sub(at) else { continue };
            append(&mut decoded, text.tail(at), length);
            if let Some(byte @ 1..) = short.get(usize::from(text.at(start + 1))) {
                decoded.push(*byte);
                at = start + 2;
            } else {
                let (length, character) = escape(text.tail(start)).unwrap_or((1, '\\'));
                decoded.extend(character.encode_utf8(&mut [0; 4]).bytes());
                at = start + length;
            }
        }
        append(&mut decoded, text.tail(at), end.saturating_sub(at));
        at = at.max(end);
    }
    String::from_utf8(decoded).ok()
}

/// Appends at most a block. Copying all of it needs neither a call nor a branch on the length.
#[inline(always)]
fn append(decoded: &mut Vec<u8>, bytes: &[u8], length: usize) {
    let end = decoded.len() + length;
    match bytes.first_chunk::<BLOCK>() {
        Some(block) => decoded.extend_from_slice(block),
        None => decoded.extend_from_slice(bytes),
    }
    decoded.truncate(end);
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
