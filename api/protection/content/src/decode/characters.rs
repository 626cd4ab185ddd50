//! Other ways to write ASCII: entities, typography, other scripts' digits, and the control sequences of terminals.

use super::layer::Layer;
use crate::bytes::Offsets;

const ESCAPE: u8 = 0x1b;
const ENTITY_BYTES_MAX: usize = 10;
/// A dash before so many digits is punctuation, and must not turn a card number into a negative one.
const LONG_NUMBER_BYTES: usize = 14;
/// The digit zero of each script. Source: Unicode, general category Nd.
const ZEROS: &[u32] = &[
    0x660, 0x6f0, 0x7c0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xde6, 0xe50, 0xed0,
    0xf20, 0x1040, 0x1090, 0x17e0, 0x1810, 0x1946, 0x19d0, 0x1a80, 0x1a90, 0x1b50, 0x1bb0, 0x1c40, 0x1c50,
    0xa620, 0xa8d0, 0xa900, 0xa9d0, 0xa9f0, 0xaa50, 0xabf0,
];

/// Removes colors and cursor movements. Source: ECMA-48, section 5.4.
pub(crate) fn without_controls(text: &str) -> Option<Layer> {
    let sequences = memchr::memchr_iter(ESCAPE, text.as_bytes()).filter_map(|at| {
        let last = match text.at(at + 1) {
            b'[' => text.skip(at + 2, |byte| matches!(byte, b'0'..=b'?')),
            b'(' => at + 2,
            _ => return None,
        };
        text.at(last).is_ascii_alphabetic().then_some((at..last + 1, None))
    });
    Layer::new(text, sequences)
}

/// Decodes the character references of XML, and the common ones of HTML.
pub(crate) fn entities(text: &str) -> Option<Layer> {
    let all = memchr::memchr_iter(b'&', text.as_bytes()).filter_map(|at| {
        let end = at + text.tail(at).iter().take(ENTITY_BYTES_MAX).position(|byte| *byte == b';')?;
        Some((at..end + 1, Some(entity(text.get(at + 1..end)?)?)))
    });
    Layer::new(text, all)
}

fn entity(name: &str) -> Option<char> {
    Some(match name {
        "amp" => '&',
        "lt" => '<',
        "gt" => '>',
        "quot" | "ldquo" | "rdquo" => '"',
        "apos" | "lsquo" | "rsquo" => '\'',
        "nbsp" | "ensp" | "emsp" | "thinsp" => ' ',
        "ndash" | "hyphen" | "dash" | "minus" => '\u{2013}',
        "shy" | "zwj" | "zwnj" => '\u{ad}',
        _ => {
            let number = name.strip_prefix('#')?;
            let (digits, radix) = number.strip_prefix(['x', 'X']).map_or((number, 10), |digits| (digits, 16));
            char::from_u32(u32::from_str_radix(digits, radix).ok()?)?
        }
    })
}

/// Replaces characters that stand for one of ASCII, and removes invisible ones. Letters of other scripts stay.
pub(crate) fn fold(text: &str) -> Option<Layer> {
    let mut next = 0;
    let changes = std::iter::from_fn(|| {
        loop {
            if text.at(next).is_ascii() {
                let (blocks, _) = text.tail(next).as_chunks::<32>();
                next += 32 * blocks.iter().take_while(|block| block.is_ascii()).count();
                next = text.skip(next, |byte| byte.is_ascii());
            }
            // Chinese characters.
            while matches!(text.at(next), 0xe4..=0xe9) {
                next += 3;
            }
            let (start, character) = (next, text.get(next..)?.chars().next()?);
            next += character.len_utf8();
            let folded = match u32::from(character) {
                0..0x80 | 0xc0..0x600 | 0x3040..0x30fc | 0x3400..0xa000 | 0xac00..0xd800 => continue,
                0xad | 0x61c | 0x200b..=0x200f | 0x202a..=0x202e | 0x2060..=0x2069 | 0xfeff => None,
                0x2014 | 0x2015 | 0x30fc if !ends_with_digit(text, start) => continue,
                0x2013..=0x2015 if is_beside_long_number(text, start, next) => continue,
                0x2010..=0x2015 | 0x2212 | 0x30fc => Some('-'),
                _ => match ascii_form(character) {
                    None => continue,
                    form => form,
                },
            };
            return Some((start..next, folded));
        }
    });
    Layer::new(text, changes)
}

fn ends_with_digit(text: &str, end: usize) -> bool {
    text.part(&(0..end)).ends_with(char::is_numeric)
}

fn is_beside_long_number(text: &str, start: usize, end: usize) -> bool {
    let sides = [text.head(start).last_chunk::<LONG_NUMBER_BYTES>(), text.tail(end).first_chunk()];
    let in_number = |byte: &u8| byte.is_ascii_digit() || matches!(byte, b' ' | b'-');
    sides.into_iter().flatten().any(|side| {
        side.iter().all(in_number) && side.iter().filter(|byte| !byte.is_ascii_digit()).count() < 3
    })
}

fn ascii_form(character: char) -> Option<char> {
    match u32::from(character) {
        0xa0 | 0x2000..=0x200a | 0x202f | 0x205f | 0x3000 => Some(' '),
        0x85 | 0x2028 | 0x2029 => Some('\n'),
        0x2018..=0x201b | 0x2039 | 0x203a => Some('\''),
        0xab | 0xbb | 0x201c..=0x201f | 0x300c..=0x300f => Some('"'),
        0x2502 | 0x2503 | 0x2506 | 0x2551 => Some('|'),
        // Small, full-width and mathematical forms.
        0xfe50..=0xfe6b | 0xff01..=0xff5e | 0x1d400..=0x1d7ff => {
            let mut form = character;
            unicode_normalization::char::decompose_compatible(character, |part| form = part);
            Some(form).filter(char::is_ascii)
        }
        code => {
            let zero = ZEROS.get(ZEROS.partition_point(|zero| *zero <= code).checked_sub(1)?)?;
            char::from_digit(code - zero, 10)
        }
    }
}
