//! Finds base64 in a text, on one line or wrapped over several.

use crate::bytes::{Offsets, Span, bits, is_blank};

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
        // The symbols at the end of the previous block.
        let mut carried = 0;
        while next - carried + MIN <= text.len() {
            let symbols = bits(text.tail(next), is_symbol);
            let (mut starts, mut length) = (symbols, 1);
            while length < MIN {
                let step = length.min(MIN - length);
                (starts, length) = (starts & starts >> step, length + step);
            }
            let continues = carried + symbols.trailing_ones() as usize >= MIN;
            if continues || starts != 0 {
                let offset = if continues { 0 } else { starts.trailing_zeros() as usize };
                let start = if continues { next - carried } else { next + offset };
                let known = next + offset + (symbols >> offset).trailing_ones() as usize;
                next = end_of(text, start..text.skip(known, is_symbol));
                return Some(start..next);
            }
            (next, carried) = (next + 64, symbols.leading_ones() as usize);
        }
        None
    })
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
