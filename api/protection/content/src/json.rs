//! Finds where JSON values end, without decoding them. Most of a message is in strings, which are read in blocks.
//! Source: RFC 8259.

use crate::bytes::Offsets;

/// What [`valid_prefix`] reports on its way.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Seen<'j> {
    /// A name or a value as it is written, with its quotes.
    String(&'j str),
    LineBreak,
}

/// Returns the JSON value with which `text` begins, if it is valid. It accepts the same as serde_json's `RawValue`.
pub fn valid_prefix<'j>(text: &'j str, visit: &mut dyn FnMut(Seen<'j>)) -> Option<&'j str> {
    let mut reader = Validator { text, at: 0, visit };
    // The closing brackets of the innermost container, and of those around it.
    let (mut closing, mut outer) = (None, Vec::new());
    loop {
        if closing == Some(b'}') {
            reader.string()?;
            reader.take(b':').then_some(())?;
        }
        match reader.peek() {
            b'"' => reader.string()?,
            bracket @ (b'{' | b'[') => {
                reader.at += 1;
                let own = if bracket == b'{' { b'}' } else { b']' };
                if !reader.take(own) {
                    if let Some(parent) = closing.replace(own) {
                        outer.push(parent);
                    }
                    continue;
                }
            }
            _ => reader.at = scalar_end(text, reader.at)?,
        }
        loop {
            let Some(bracket) = closing else { return text.get(..reader.at) };
            if reader.take(b',') {
                break;
            }
            reader.take(bracket).then_some(())?;
            closing = outer.pop();
        }
    }
}

/// Returns the offset after the string whose quote is at `open`. Its content need not be valid.
pub fn string_end(text: &str, open: usize) -> Option<usize> {
    skip_string::<false>(text, open)
}

struct Validator<'j, 'v> {
    text: &'j str,
    at: usize,
    visit: &'v mut dyn FnMut(Seen<'j>),
}

impl Validator<'_, '_> {
    /// Skips white space.
    #[inline]
    fn peek(&mut self) -> u8 {
        loop {
            match self.text.at(self.at) {
                byte @ b'!'.. => return byte,
                b' ' | b'\t' => {}
                b'\n' | b'\r' => (self.visit)(Seen::LineBreak),
                byte => return byte,
            }
            self.at += 1;
        }
    }

    #[inline]
    fn take(&mut self, sign: u8) -> bool {
        let is_next = self.peek() == sign;
        if is_next {
            self.at += 1;
        }
        is_next
    }

    #[inline]
    fn string(&mut self) -> Option<()> {
        self.peek();
        let open = self.at;
        self.at = skip_string::<true>(self.text, open)?;
        (self.visit)(Seen::String(self.text.get(open..self.at)?));
        Some(())
    }
}

fn scalar_end(text: &str, start: usize) -> Option<usize> {
    let first = match text.tail(start) {
        [b't', b'r', b'u', b'e', ..] | [b'n', b'u', b'l', b'l', ..] => return Some(start + 4),
        [b'f', b'a', b'l', b's', b'e', ..] => return Some(start + 5),
        [b'-', ..] => start + 1,
        _ => start,
    };
    let digits = |at: usize| Some(text.skip(at, |byte| byte.is_ascii_digit())).filter(|end| *end > at);
    let mut end = digits(first).filter(|end| text.at(first) != b'0' || *end == first + 1)?;
    if text.at(end) == b'.' {
        end = digits(end + 1)?;
    }
    if matches!(text.at(end), b'e' | b'E') {
        end = digits(end + 1 + usize::from(matches!(text.at(end + 1), b'+' | b'-')))?;
    }
    Some(end)
}

#[inline]
fn skip_string<const VALIDATES: bool>(text: &str, open: usize) -> Option<usize> {
    let mut rest = text.tail(open).strip_prefix(b"\"")?;
    loop {
        rest = match rest {
            [b'"', after @ ..] => return Some(text.len() - after.len()),
            [b'\\', _, after @ ..] if !VALIDATES => after,
            [b'\\', b'u', after @ ..] => {
                let (digits, after) = after.split_first_chunk::<4>()?;
                digits.iter().fold(true, |all, digit| all & digit.is_ascii_hexdigit()).then_some(after)?
            }
            [b'\\', b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't', after @ ..] => after,
            [] | [b'\\', ..] => return None,
            [..b' ', ..] if VALIDATES => return None,
            _ => skip_ordinary(rest),
        };
    }
}

/// Skips the first byte, which is an ordinary one, and then ordinary bytes and common escapes.
#[inline]
fn skip_ordinary(mut rest: &[u8]) -> &[u8] {
    // The first byte of `rest` is always the last that was checked.
    let mut is_long = false;
    while let Some(flags) = stops::<16>(rest) {
        let flags = u128::from_le_bytes(flags);
        if flags != 0 {
            rest = rest.get(flags.trailing_zeros() as usize / 8..).unwrap_or_default();
            break;
        }
        rest = rest.get(16..).unwrap_or_default();
        if !std::mem::replace(&mut is_long, true) {
            rest = skip_blocks(rest);
        }
    }
    if let [b'\\', ..] = rest { rest } else { rest.get(1..).unwrap_or_default() }
}

/// Skips blocks without a stop, in a form that compiles to vector instructions.
#[inline(never)]
fn skip_blocks(mut rest: &[u8]) -> &[u8] {
    while let Some((before, bytes)) = pairs::<64>(rest)
        && before.iter().zip(bytes).fold(0, |any, (before, byte)| any | u8::from(is_stop(*before, *byte)))
            == 0
    {
        rest = rest.get(64..).unwrap_or_default();
    }
    rest
}

/// Flags the stops among the `N` bytes after the first.
#[inline]
fn stops<const N: usize>(rest: &[u8]) -> Option<[u8; N]> {
    let ((before, bytes), mut flags) = (pairs::<N>(rest)?, [0; N]);
    for ((flag, before), byte) in flags.iter_mut().zip(before).zip(bytes) {
        *flag = u8::from(is_stop(*before, *byte));
    }
    // Keeps the compiler from taking the vector apart into bytes.
    Some(*std::hint::black_box(&flags))
}

#[inline]
fn pairs<const N: usize>(rest: &[u8]) -> Option<(&[u8; N], &[u8; N])> {
    rest.first_chunk().zip(rest.get(1..)?.first_chunk())
}

/// Whether `byte` ends the string, is invalid, or belongs to a rare escape. A second backslash is a stop, so each one
/// before a stop starts an escape.
#[inline]
fn is_stop(before: u8, byte: u8) -> bool {
    let is_escaped = before == b'\\';
    let is_letter = (byte == b'n') | (byte == b't');
    (byte < b' ') | ((is_escaped ^ (byte == b'"')) & !is_letter)
}
