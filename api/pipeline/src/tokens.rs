//! Estimates tokens without a vocabulary and without allocating: a character costs a share of a token, which depends on
//! its class and on that of the character before it. The shares are a least-squares fit to the tokenizer `o200k_base`.

use std::ops::Range;

/// A longer text is sampled, so that the estimate's share of a call's CPU time does not grow with the text.
const WHOLE_BYTES_MAX: usize = WINDOWS_MIN * WINDOW_BYTES;
const WINDOW_BYTES: usize = 32;
const WINDOWS_MIN: usize = 32;
const WINDOWS_MAX: usize = 1_024;
/// A long text gets a window for each part of this length.
const PART_BYTES: usize = 2_048;
/// Read before a window, which may begin within a character or a `\uXXXX`.
const LEAD_IN_BYTES: usize = 6;

#[derive(Clone, Copy)]
enum Class {
    Vowel,
    Consonant,
    RareConsonant,
    Uppercase,
    Digit,
    Space,
    LineBreak,
    Punctuation,
    NonAscii,
}

/// What an ASCII character costs, by the class before it (row) and its own (column). Units: hundredths of a token.
const PAIRS: [[u8; 8]; 9] = [
    [2, 2, 47, 109, 92, 2, 100, 60],
    [4, 10, 46, 119, 94, 7, 95, 64],
    [49, 36, 10, 116, 108, 31, 101, 80],
    [11, 18, 14, 19, 132, 2, 101, 63],
    [93, 94, 107, 130, 30, 26, 103, 77],
    [76, 84, 116, 91, 209, 2, 100, 112],
    [94, 96, 100, 99, 97, 6, 2, 59],
    [49, 80, 84, 78, 125, 2, 56, 23],
    [93, 84, 99, 100, 100, 2, 107, 65],
];
/// Punctuation that repeats the character before it, as in a horizontal rule.
const REPEAT: u8 = 2;
/// Stands for every character beyond ASCII as a row of [`COSTS`].
const NON_ASCII: u8 = 128;

const fn class(byte: u8) -> Class {
    match byte {
        b'a' | b'e' | b'i' | b'o' | b'u' | b'y' => Class::Vowel,
        b'j' | b'k' | b'q' | b'x' | b'z' => Class::RareConsonant,
        b'b'..=b'w' => Class::Consonant,
        b'A'..=b'Z' => Class::Uppercase,
        b'0'..=b'9' => Class::Digit,
        b' ' | b'\t' => Class::Space,
        b'\n' | b'\r' => Class::LineBreak,
        NON_ASCII.. => Class::NonAscii,
        _ => Class::Punctuation,
    }
}

/// [`PAIRS`] by character.
#[allow(clippy::indexing_slicing, reason = "evaluated at compile time")]
static COSTS: [[u8; 128]; 129] = {
    let (mut costs, mut before) = ([[0; 128]; 129], 0);
    while before <= NON_ASCII {
        let mut byte = 0;
        while byte < NON_ASCII {
            costs[before as usize][byte as usize] = match class(byte) {
                Class::Punctuation if byte == before => REPEAT,
                own => PAIRS[class(before) as usize][own as usize],
            };
            byte += 1;
        }
        before += 1;
    }
    costs
};

/// Units: hundredths of a token.
fn script_cost(code: u32) -> u8 {
    match code {
        ..0x370 => 75,         // accented Latin
        0x370..0x400 => 40,    // Greek
        0x400..0x530 => 30,    // Cyrillic
        0x530..0x1100 => 37,   // Hebrew, Arabic, Indic scripts, Thai
        0x1100..0x1e00 => 199, // Ethiopic and rarer scripts
        0x1e00..0x2000 => 50,  // Vietnamese
        0x2000..0x3000 => 90,  // symbols
        0x3000..0xa000 => 84,  // kana, Han
        0xa000..0xd800 => 76,  // Hangul
        0xdc00..0xe000 => 0,   // the second half of a surrogate pair
        _ => 135,
    }
}

/// Returns the estimated tokens of JSON, or of a part of it. An escape counts as the character that it stands for.
pub fn estimate_tokens(json: &str) -> u64 {
    let (bytes, length) = (json.as_bytes(), json.len());
    if length <= WHOLE_BYTES_MAX {
        return hundredths(bytes, 0..length).div_ceil(100);
    }
    let windows = (length / PART_BYTES).clamp(WINDOWS_MIN, WINDOWS_MAX);
    let window = |n: usize| {
        // An irregular offset, so that the windows do not all fall on one column of a table.
        let offset = (n * n * 7_919 + n * 31) % (length / windows - WINDOW_BYTES + 1);
        let start = n * length / windows + offset;
        hundredths(bytes, start..start + WINDOW_BYTES)
    };
    let sampled: u64 = (0..windows).map(window).sum();
    sampled.saturating_mul(length as u64).div_ceil((100 * windows * WINDOW_BYTES) as u64)
}

/// Returns the cost of the characters that begin in `window`.
fn hundredths(bytes: &[u8], window: Range<usize>) -> u64 {
    let lead_in = bytes.get(window.start.saturating_sub(LEAD_IN_BYTES)..).unwrap_or_default();
    let mut reader = Reader { rest: lead_in, before: b'\n' };
    reader.read_until(bytes.len().saturating_sub(window.start));
    reader.read_until(bytes.len().saturating_sub(window.end))
}

struct Reader<'a> {
    rest: &'a [u8],
    before: u8,
}

impl Reader<'_> {
    /// Reads characters until at most `left` bytes remain, and returns their cost.
    fn read_until(&mut self, left: usize) -> u64 {
        let Self { mut rest, mut before } = *self;
        let mut sum = 0_u64;
        while rest.len() > left
            && let Some((&byte, after)) = rest.split_first()
        {
            let cost;
            if byte < NON_ASCII && byte != b'\\' {
                (cost, before, rest) = (pair_cost(before, byte), byte, after);
            } else {
                let (code, length) = decode(rest);
                rest = rest.get(length..).unwrap_or_default();
                (cost, before) = match u8::try_from(code) {
                    Ok(byte) if byte < NON_ASCII => (pair_cost(before, byte), byte),
                    _ => (script_cost(code), NON_ASCII),
                };
            }
            sum = sum.wrapping_add(cost.into());
        }
        *self = Self { rest, before };
        sum
    }
}

fn pair_cost(before: u8, byte: u8) -> u8 {
    COSTS.get(usize::from(before)).and_then(|row| row.get(usize::from(byte))).copied().unwrap_or(0)
}

/// Returns the escape or UTF-8 sequence at the start, exactly enough for its cost, and its length.
fn decode(bytes: &[u8]) -> (u32, usize) {
    let hex = |code: u32, digit: u8| code * 16 + u32::from((digit & 0xf) + 9 * (digit >> 6));
    match *bytes {
        [b'\\', b'u', a, b, c, d, ..] => ([a, b, c, d].into_iter().fold(0, hex), 6),
        [b'\\', b'n' | b'r', ..] => (b'\n'.into(), 2),
        [b'\\', b't', ..] => (b'\t'.into(), 2),
        [b'\\', byte, ..] => (byte.into(), 2),
        [lead @ 0xc0..0xe0, next, ..] => ((u32::from(lead & 0x1f) << 6) | u32::from(next & 0x3f), 2),
        [lead @ 0xe0..0xf0, next, ..] => ((u32::from(lead & 0xf) << 12) | (u32::from(next & 0x3f) << 6), 3),
        [0xf0..=0xff, ..] => (0x1_0000, 4),
        _ => (NON_ASCII.into(), 1),
    }
}
