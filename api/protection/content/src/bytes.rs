//! Access to a text by offset that cannot panic.

use std::ops::Range;

pub(crate) type Span = Range<usize>;

pub(crate) trait Offsets {
    /// Zero after the end.
    fn at(&self, offset: usize) -> u8;
    /// Zero at the start.
    fn before(&self, offset: usize) -> u8;
    fn part(&self, span: &Span) -> &str;
    fn head(&self, end: usize) -> &[u8];
    fn tail(&self, start: usize) -> &[u8];
    /// Returns the first offset from `start` whose byte fails `test`, or the end.
    fn skip(&self, start: usize, test: impl Fn(u8) -> bool) -> usize;
    fn skip_back(&self, end: usize, test: impl Fn(u8) -> bool) -> usize;
    fn line_end(&self, offset: usize) -> usize;
    fn trimmed(&self, span: Span) -> Span;
}

impl Offsets for str {
    #[inline]
    fn at(&self, offset: usize) -> u8 {
        self.as_bytes().get(offset).copied().unwrap_or(0)
    }

    #[inline]
    fn before(&self, offset: usize) -> u8 {
        self.at(offset.wrapping_sub(1))
    }

    #[inline]
    fn part(&self, span: &Span) -> &str {
        self.get(span.clone()).unwrap_or_default()
    }

    #[inline]
    fn head(&self, end: usize) -> &[u8] {
        self.as_bytes().get(..end).unwrap_or_default()
    }

    #[inline]
    fn tail(&self, start: usize) -> &[u8] {
        self.as_bytes().get(start..).unwrap_or_default()
    }

    #[inline]
    fn skip(&self, start: usize, test: impl Fn(u8) -> bool) -> usize {
        let rest = self.tail(start);
        start + rest.iter().position(|byte| !test(*byte)).unwrap_or(rest.len())
    }

    #[inline]
    fn skip_back(&self, end: usize, test: impl Fn(u8) -> bool) -> usize {
        self.head(end).iter().rposition(|byte| !test(*byte)).map_or(0, |last| last + 1)
    }

    #[inline]
    fn line_end(&self, offset: usize) -> usize {
        memchr::memchr(b'\n', self.tail(offset)).map_or(self.len(), |length| offset + length)
    }

    #[inline]
    fn trimmed(&self, span: Span) -> Span {
        let rest = self.part(&span).trim_ascii_start();
        let start = span.end - rest.len();
        start..start + rest.trim_ascii_end().len()
    }
}

/// Splits `span` at each `separator`.
pub(crate) fn split(text: &str, span: Span, separator: u8) -> impl Iterator<Item = Span> {
    let (base, mut start) = (span.start, span.start);
    let ends = memchr::memchr_iter(separator, text.part(&span).as_bytes()).map(move |end| base + end);
    ends.chain([span.end]).map(move |end| std::mem::replace(&mut start, end + 1)..end)
}

pub(crate) fn shifted(span: Span, by: usize) -> Span {
    span.start + by..span.end + by
}

pub(crate) fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t')
}

pub(crate) fn has_digit(text: &str) -> bool {
    text.chars().any(char::is_numeric)
}

/// Ignores case.
pub(crate) fn is_one_of(word: &str, words: &[&str]) -> bool {
    words.iter().any(|one| one.eq_ignore_ascii_case(word))
}

/// Sets a bit for each of the first 64 bytes that passes `test`, in a form that compiles to vector instructions.
#[inline]
pub(crate) fn bits(bytes: &[u8], test: impl Fn(u8) -> bool) -> u64 {
    /// Gathers the lowest bits of eight bytes in the highest byte.
    const GATHER: u64 = 0x0102_0408_1020_4080;
    let mut flags = bytes.first_chunk().copied().unwrap_or_else(|| {
        let mut padded = [0; 64];
        padded.iter_mut().zip(bytes).for_each(|(slot, byte)| *slot = *byte);
        padded
    });
    for flag in &mut flags {
        *flag = u8::from(test(*flag));
    }
    // Keeps the compiler from taking the vectors apart into bytes.
    let (words, _) = std::hint::black_box(&flags).as_chunks();
    words.iter().rfold(0, |bits, eight| bits << 8 | u64::from_le_bytes(*eight).wrapping_mul(GATHER) >> 56)
}

/// Like [`str::contains`], with a faster search where the text is long enough to repay its setup.
pub(crate) fn contains(text: &str, part: &str) -> bool {
    if text.len() < 2048 {
        text.contains(part)
    } else {
        memchr::memmem::find(text.as_bytes(), part.as_bytes()).is_some()
    }
}

pub(crate) fn word_count(text: &str) -> usize {
    1 + text.bytes().filter(|byte| *byte == b' ').count()
}
