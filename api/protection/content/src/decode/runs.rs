//! Finds base64 in a text, on one line or wrapped over several.

use crate::bytes::{Offsets, Span, is_blank};

/// The shortest run that is searched for. It encodes 12 bytes; shorter values need a label to be found.
pub(crate) const RUN_BYTES_MIN: usize = 16;
/// Encoders wrap at 60, 64 or 76 characters.
const WIDTHS: std::ops::RangeInclusive<usize> = 40..=128;

/// Accepts both alphabets. Source: RFC 4648, sections 4 and 5.
#[inline]
pub(crate) fn is_symbol(byte: u8) -> bool {
    ((byte | 0x20).wrapping_sub(b'a') < 26)
        | (byte.wrapping_sub(b'/') < 11)
        | (byte == b'+')
        | (byte == b'-')
        | (byte == b'_')
}

/// Returns each run of at least `MIN` symbols, with its padding.
pub(crate) fn runs<const MIN: usize>(text: &str) -> impl Iterator<Item = Span> {
    let mut next = 0;
    std::iter::from_fn(move || {
        while next + MIN <= text.len() {
            let (mut starts, mut length) = (symbol_bits(text.tail(next)), 1);
            while length < MIN {
                let step = length.min(MIN - length);
                (starts, length) = (starts & starts >> step, length + step);
            }
            if starts != 0 {
                let start = next + starts.trailing_zeros() as usize;
                next = end_of(text, start..text.skip(start + MIN, is_symbol));
                return Some(start..next);
            }
            next += 64 - MIN;
        }
        None
    })
}

/// Sets a bit for each symbol among the first 64 bytes, in a form that compiles to vector instructions.
#[inline]
fn symbol_bits(bytes: &[u8]) -> u64 {
    /// Gathers the lowest bits of eight bytes in the highest byte.
    const GATHER: u64 = 0x0102_0408_1020_4080;
    let mut flags = [0; 64];
    for (flag, byte) in flags.iter_mut().zip(bytes) {
        *flag = u8::from(is_symbol(*byte));
    }
    flags
        .as_chunks()
        .0
        .iter()
        .rfold(0, |bits, eight| bits << 8 | u64::from_le_bytes(*eight).wrapping_mul(GATHER) >> 56)
}

/// Whether the run can be one line of several.
pub(crate) fn may_continue(text: &str, run: &Span) -> bool {
    run.len() >= *WIDTHS.start()
        && matches!(text.at(run.end), b'\r' | b'\n')
        && !text.head(run.end).ends_with(b"------")
}

/// Returns the run that makes up the whole text, apart from white space.
pub(crate) fn whole(text: &str) -> Option<Span> {
    let span = text.trimmed(0..text.len());
    (end_of(text, span.start..text.skip(span.start, is_symbol)) == span.end).then_some(span)
}

fn end_of(text: &str, mut line: Span) -> usize {
    let padded = |end: usize| end + text.tail(end).iter().take(2).take_while(|byte| **byte == b'=').count();
    let width = line.len();
    while WIDTHS.contains(&width) && width.is_multiple_of(4) && line.len() == width {
        let break_at = line.end + usize::from(text.at(line.end) == b'\r');
        if text.at(break_at) != b'\n' {
            break;
        }
        let start = text.skip(break_at + 1, is_blank);
        let next = start..text.skip(start, is_symbol);
        let end = padded(next.end);
        let ends_line = matches!(text.at(end), 0 | b'\r' | b'\n' | b'"' | b'\'' | b'<');
        if next.is_empty() || text.at(start) == b'-' || !ends_line || !(end - start).is_multiple_of(4) {
            break;
        }
        line = next;
    }
    padded(line.end)
}
