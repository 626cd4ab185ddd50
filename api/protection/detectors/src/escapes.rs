//! Decodes JSON escapes anywhere in a text, and maps offsets between the two forms.
//!
//! The text need not be JSON, so truncated documents, JSON lines and string literals in source code are covered too.

use std::ops::Range;

use crate::matches::Match;

/// How many levels of JSON inside JSON strings are decoded.
pub(crate) const LEVELS_MAX: usize = 3;

/// A text without its JSON escapes, for detectors that do not know about them.
pub struct Unescaped<'t> {
    source: &'t str,
    /// The text after each round of decoding.
    levels: Vec<String>,
}

impl<'t> Unescaped<'t> {
    pub fn new(source: &'t str) -> Self {
        let levels = std::iter::successors(unescape(source), |level| unescape(level)).take(LEVELS_MAX);
        Self { source, levels: levels.collect() }
    }

    pub fn text(&self) -> &str {
        self.levels.last().map_or(self.source, String::as_str)
    }

    /// Turns matches in [`Self::text`] into matches in the source.
    pub fn map_to_source(&self, matches: &mut [Match<'_>]) {
        let innermost_first = self.levels.iter().rev().map(String::as_str).chain([self.source]);
        innermost_first.skip(1).for_each(|level| map_to_source(level, matches));
    }
}

/// Turns matches in `unescape(source)` into matches in `source`.
pub(crate) fn map_to_source(source: &str, matches: &mut [Match<'_>]) {
    let offsets = OffsetMap::new(source);
    for found in matches {
        found.range = offsets.to_source(&found.range);
    }
}

/// Returns the text with one level of escapes decoded, or `None` if it has none. Invalid escapes stay as they are.
pub(crate) fn unescape(text: &str) -> Option<String> {
    let mut all = escapes(text).peekable();
    all.peek()?;
    let (mut decoded, mut copied) = (String::with_capacity(text.len()), 0);
    for (range, character) in all {
        decoded.push_str(text.get(copied..range.start)?);
        decoded.push(character);
        copied = range.end;
    }
    decoded.push_str(text.get(copied..)?);
    Some(decoded)
}

fn escapes(text: &str) -> impl Iterator<Item = (Range<usize>, char)> {
    let (bytes, mut next) = (text.as_bytes(), 0);
    std::iter::from_fn(move || {
        loop {
            let start = next + memchr::memchr(b'\\', bytes.get(next..)?)?;
            next = start + 1;
            if let Some((length, character)) = escape(bytes.get(start..)?) {
                next = start + length;
                return Some((start..next, character));
            }
        }
    })
}

/// Returns the length and meaning of the escape at the start of `bytes`.
/// Source: RFC 8259, section 7.
fn escape(bytes: &[u8]) -> Option<(usize, char)> {
    let character = match *bytes.get(1)? {
        literal @ (b'"' | b'\\' | b'/') => char::from(literal),
        b'b' => '\u{8}',
        b'f' => '\u{c}',
        b'n' => '\n',
        b'r' => '\r',
        b't' => '\t',
        _ => {
            let first = code_unit(bytes)?;
            let second = bytes.get(6..).and_then(code_unit);
            let character = char::decode_utf16([first].into_iter().chain(second)).next()?.ok()?;
            return Some((6 * character.len_utf16(), character));
        }
    };
    Some((2, character))
}

fn code_unit(bytes: &[u8]) -> Option<u16> {
    let digits = bytes.strip_prefix(b"\\u")?.get(..4)?;
    let unit =
        digits.iter().try_fold(0_u32, |unit, digit| Some(unit * 16 + char::from(*digit).to_digit(16)?))?;
    u16::try_from(unit).ok()
}

/// The positions of a text's escapes, in the text and in its decoded form.
pub(crate) struct OffsetMap(Vec<Escape>);

struct Escape {
    source: Range<usize>,
    decoded: Range<usize>,
}

impl OffsetMap {
    pub(crate) fn new(source: &str) -> Self {
        let mut saved = 0;
        let all = escapes(source).map(|(source, character)| {
            let start = source.start - saved;
            saved += source.len() - character.len_utf8();
            Escape { source, decoded: start..start + character.len_utf8() }
        });
        Self(all.collect())
    }

    pub(crate) fn to_source(&self, decoded: &Range<usize>) -> Range<usize> {
        let map = |offset: usize| match self.last(|escape| escape.decoded.end <= offset) {
            Some(escape) => escape.source.end + (offset - escape.decoded.end),
            None => offset,
        };
        map(decoded.start)..map(decoded.end)
    }

    /// A range that starts or ends inside an escape grows to include it.
    pub(crate) fn to_decoded(&self, source: &Range<usize>) -> Range<usize> {
        let start = match self.last(|escape| escape.source.start <= source.start) {
            Some(escape) if source.start < escape.source.end => escape.decoded.start,
            Some(escape) => escape.decoded.end + (source.start - escape.source.end),
            None => source.start,
        };
        let end = match self.last(|escape| escape.source.start < source.end) {
            Some(escape) => escape.decoded.end + source.end.saturating_sub(escape.source.end),
            None => source.end,
        };
        start..end
    }

    fn last(&self, is_before: impl FnMut(&Escape) -> bool) -> Option<&Escape> {
        self.0.get(self.0.partition_point(is_before).checked_sub(1)?)
    }
}
