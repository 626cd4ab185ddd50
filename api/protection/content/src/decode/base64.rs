//! Tells text in base64 from binary data, decodes it, and encodes it again.

use std::sync::LazyLock;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE};

use super::runs::whole;
use crate::bytes::{Offsets, Span, split};

/// How PNG, JPEG, GIF, RIFF, TIFF, MP3, Ogg, FLAC, WebM, PDF, ZIP, gzip and WOFF begin in base64.
const SIGNATURES: [&str; 13] = [
    "iVBORw0KGg",
    "/9j/",
    "R0lGOD",
    "UklGR",
    "SUkqA",
    "SUQz",
    "T2dnUw",
    "ZkxhQ",
    "GkXfo",
    PDF,
    "UEsDB",
    "H4sI",
    "d09G",
];
/// Much of a PDF can be text, but it records offsets, so no part can be replaced.
const PDF: &str = "JVBERi0";
/// Shorter than any key.
const SHORT_BYTES: usize = 20;
const BINARY_BYTES_MIN: usize = 48;
/// Longer than a key or token, so that base64 of this length is data even without a signature.
const OPAQUE_BYTES_MIN: usize = 512;
/// In text, at most one character in so many is a control character or is not UTF-8.
const ODD_SHARE: usize = 12;
const SAMPLE_SYMBOLS: usize = 64;
const CHECKPOINT_CHARACTERS: usize = 64;

/// The value of each symbol. A table spares a branch that cannot be predicted.
static VALUES: LazyLock<[Option<u8>; 256]> = LazyLock::new(|| {
    std::array::from_fn(|byte| match u8::try_from(byte).ok()? {
        symbol @ b'A'..=b'Z' => Some(symbol - b'A'),
        symbol @ b'a'..=b'z' => Some(symbol - b'a' + 26),
        symbol @ b'0'..=b'9' => Some(symbol - b'0' + 52),
        b'+' | b'-' => Some(62),
        b'/' | b'_' => Some(63),
        _ => None,
    })
});

/// Whether the text is a file of a known binary format in base64, alone or as a data URI.
pub fn is_binary(text: &str) -> bool {
    let uri = text.strip_prefix("data:").and_then(|rest| rest.split_once(";base64,"));
    let data = uri.filter(|(kind, _)| kind.len() < SHORT_BYTES).map_or(text, |(_, data)| data);
    has_signature(data) && is_encoded_data(data)
}

/// Whether the text is base64 of anything other than text.
pub fn is_encoded_data(text: &str) -> bool {
    whole(text).is_some_and(|run| Base64::read(text, run).is_none())
}

/// A path, a name or a key beside an image can begin like a file, but is short or mixes the two alphabets.
pub(crate) fn has_signature(run: &str) -> bool {
    let has = |one, other| memchr::memchr2(one, other, run.as_bytes()).is_some();
    run.len() >= BINARY_BYTES_MIN
        && SIGNATURES.iter().any(|signature| run.starts_with(signature))
        && (!has(b'-', b'_') || (run.len() >= OPAQUE_BYTES_MIN && !has(b'+', b'/')))
}

/// Whether a run that does not encode text is too long and varied to be words.
pub(crate) fn is_opaque(run: &str) -> bool {
    has_signature(run) || (run.len() >= OPAQUE_BYTES_MIN && run.contains('+') && run.contains('/'))
}

#[derive(Clone, Copy)]
enum Charset {
    Utf8,
    Latin1,
    Utf16 { is_big_endian: bool },
}

/// Text that was read from base64.
pub struct Base64<'t> {
    pub text: String,
    source: &'t str,
    /// Each with the number of symbols before it.
    lines: Vec<(usize, Span)>,
    charset: Charset,
    /// Offsets in `text`, each with its offset in the decoded bytes. Empty for UTF-8.
    checkpoints: Vec<(usize, usize)>,
}

impl<'t> Base64<'t> {
    /// Returns `None` unless all of `source` is base64 of text in UTF-8, UTF-16 or Latin-1.
    pub fn of(source: &'t str) -> Option<Self> {
        Self::read(source, whole(source)?)
    }

    pub(crate) fn read(source: &'t str, run: Span) -> Option<Self> {
        let symbols = source.part(&run);
        let is_short = symbols.len() < SHORT_BYTES;
        // Short words decode to text by chance.
        let is_likely = symbols.len().is_multiple_of(4) && (symbols.len() > 8 || symbols.ends_with('='));
        if (is_short && !is_likely) || symbols.starts_with(PDF) || !may_be_text(symbols) {
            return None;
        }
        let (text, charset) = to_text(bytes(symbols.as_bytes()).collect())?;
        let is_odd = |one: &char| match charset {
            _ if one.is_control() => !matches!(one, '\t' | '\n' | '\r' | '\u{1b}'),
            Charset::Latin1 => !one.is_ascii(),
            Charset::Utf8 | Charset::Utf16 { .. } => false,
        };
        let odd_max = if is_short { 0 } else { text.len() / ODD_SHARE };
        if text.is_empty() || text.chars().filter(is_odd).nth(odd_max).is_some() {
            return None;
        }
        let mut count = 0;
        let lines = split(source, run, b'\n').map(|line| source.trimmed(line)).map(|line| {
            count += line.len();
            (count - line.len(), line)
        });
        let mut read = Self { text, source, lines: lines.collect(), charset, checkpoints: Vec::new() };
        if !matches!(charset, Charset::Utf8) {
            read.checkpoints = read.offsets((0, 0)).step_by(CHECKPOINT_CHARACTERS).collect();
        }
        Some(read)
    }

    /// Encodes `text` as the source is encoded, on one line.
    pub fn encode(&self, text: &str) -> String {
        let bytes: Vec<u8> = match self.charset {
            Charset::Utf8 => text.into(),
            Charset::Latin1 => text.chars().map(|one| u8::try_from(one).unwrap_or(b'?')).collect(),
            Charset::Utf16 { is_big_endian: true } => {
                text.encode_utf16().flat_map(u16::to_be_bytes).collect()
            }
            Charset::Utf16 { is_big_endian: false } => {
                text.encode_utf16().flat_map(u16::to_le_bytes).collect()
            }
        };
        let has =
            |symbols: [char; 2]| self.lines.iter().any(|(_, line)| self.source.part(line).contains(symbols));
        let is_padded = self.lines.last().is_some_and(|(_, line)| line.len().is_multiple_of(4));
        let is_url_safe = has(['-', '_']) || !(is_padded || has(['+', '/']));
        let encoded = if is_url_safe { URL_SAFE.encode(bytes) } else { STANDARD.encode(bytes) };
        if is_padded { encoded } else { encoded.replace('=', "") }
    }

    /// Encodes `text` into the lines of the source. The last one takes what remains.
    pub(crate) fn encode_lines(&self, text: &str) -> impl Iterator<Item = (Span, String)> {
        let encoded = self.encode(text);
        (1..).zip(&self.lines).map(move |(number, (before, line))| {
            let end = if number == self.lines.len() {
                encoded.len()
            } else {
                encoded.len().min(before + line.len())
            };
            (line.clone(), encoded.part(&(*before..end)).to_owned())
        })
    }

    /// Returns the symbols that hold a part of the text.
    pub(crate) fn to_source(&self, span: Span) -> Span {
        let byte = |offset| self.convert(offset, |pair| pair);
        let position = |symbol: usize| {
            let line = self.lines.partition_point(|(before, _)| *before <= symbol).saturating_sub(1);
            self.lines.get(line).map_or(0, |(before, line)| line.start + (symbol - before))
        };
        position(byte(span.start) * 4 / 3)..position((byte(span.end) * 4).div_ceil(3).saturating_sub(1)) + 1
    }

    /// The inverse of [`Self::to_source`].
    pub(crate) fn to_decoded(&self, span: Span) -> Span {
        let offset = |byte| self.convert(byte, |(offset, byte)| (byte, offset));
        let symbol = |position: usize| {
            let line = self.lines.partition_point(|(_, line)| line.start <= position).saturating_sub(1);
            self.lines.get(line).map_or(0, |(before, line)| before + position.saturating_sub(line.start))
        };
        let start = self.text.floor_char_boundary(offset((symbol(span.start) * 3).div_ceil(4)));
        start..self.text.ceil_char_boundary(offset(symbol(span.end) * 3 / 4)).max(start)
    }

    /// Converts between offsets in the text and in its bytes. `order` puts the given kind first.
    fn convert(&self, given: usize, order: impl Fn((usize, usize)) -> (usize, usize)) -> usize {
        let count = self.checkpoints.partition_point(|pair| order(*pair).0 <= given);
        let Some(checkpoint) = self.checkpoints.get(count.wrapping_sub(1)) else { return given };
        self.offsets(*checkpoint)
            .map(order)
            .take_while(|pair| pair.0 <= given)
            .last()
            .map_or(0, |pair| pair.1)
    }

    fn offsets(&self, first: (usize, usize)) -> impl Iterator<Item = (usize, usize)> {
        std::iter::successors(Some(first), |(offset, byte)| {
            let character = self.text.get(*offset..)?.chars().next()?;
            let width = if matches!(self.charset, Charset::Latin1) { 1 } else { 2 * character.len_utf16() };
            Some((offset + character.len_utf8(), byte + width))
        })
    }
}

/// Decodes either alphabet, and skips line breaks and padding.
fn bytes(symbols: &[u8]) -> impl Iterator<Item = u8> {
    let (mut bits, mut count, values) = (0_u32, 0, &*VALUES);
    symbols.iter().filter_map(move |symbol| {
        let value = (*values.get(usize::from(*symbol))?)?;
        (bits, count) = (bits << 6 | u32::from(value), count + 6);
        count = u32::checked_sub(count, 8)?;
        u8::try_from((bits >> count) & 0xff).ok()
    })
}

/// Rejects names, hashes and compressed data without decoding all of them.
fn may_be_text(symbols: &str) -> bool {
    let is_text = |sample: &[u8]| {
        let (mut pending, mut odd) = (0, 0);
        let odd_max = sample.len().min(SAMPLE_SYMBOLS) / ODD_SHARE;
        bytes(sample).take(SAMPLE_SYMBOLS).all(|byte| {
            let is_continuation = byte.leading_ones() == 1;
            odd += usize::from(is_continuation != (pending > 0) || matches!(byte, 1..=8 | 14..=26 | 28..=31));
            pending = if is_continuation { pending } else { byte.leading_ones() }.saturating_sub(1);
            odd <= odd_max
        })
    };
    let has_byte_order_mark =
        matches!(symbols.head(3), [b'/', b'/', b'4'..=b'7'] | [b'/', b'v', b'8' | b'9']);
    // The header of an image must not hide text that follows it.
    let middle = symbols.tail(symbols.len() / 8 * 4);
    has_byte_order_mark || is_text(symbols.as_bytes()) || (middle.len() > SAMPLE_SYMBOLS && is_text(middle))
}

fn to_text(bytes: Vec<u8>) -> Option<(String, Charset)> {
    let is_big_endian = match bytes.as_slice() {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, 1..=0x7f, 0, ..] => false,
        [0xfe, 0xff, ..] | [0, 1..=0x7f, 0, 1..=0x7f, ..] => true,
        _ => {
            return Some(match String::from_utf8(bytes) {
                Ok(text) => (text, Charset::Utf8),
                Err(other) => (other.as_bytes().iter().copied().map(char::from).collect(), Charset::Latin1),
            });
        }
    };
    let unit = if is_big_endian { u16::from_be_bytes } else { u16::from_le_bytes };
    let text: Result<String, _> = char::decode_utf16(bytes.as_chunks().0.iter().copied().map(unit)).collect();
    Some((text.ok()?, Charset::Utf16 { is_big_endian }))
}
