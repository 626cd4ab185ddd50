//! Converts a file's bytes to text.

use std::io::{self, BufRead};

use zeroize::Zeroizing;

const UTF8_MARK: &[u8] = &[0xef, 0xbb, 0xbf];
const UTF16_LITTLE_MARK: &[u8] = &[0xff, 0xfe];
const UTF16_BIG_MARK: &[u8] = &[0xfe, 0xff];
const UTF32_MARKS: [&[u8]; 2] = [&[0xff, 0xfe, 0, 0], &[0, 0, 0xfe, 0xff]];

/// The reason why bytes are not readable text.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TextDefect {
    #[error("line {line} is not UTF-8: save the file as UTF-8")]
    NotUtf8 { line: usize },
    #[error("it is UTF-16 without a byte order mark, or not text: save it as UTF-8")]
    ZeroBytes,
    #[error("it is UTF-16, cut off or damaged: save it as UTF-8")]
    BrokenUtf16,
    #[error("it is UTF-32: save it as UTF-8")]
    Utf32,
    #[error("it is binary (DER or PKCS#12), not text: convert it to PEM")]
    Binary,
    #[error("it is longer than {bytes_max} bytes")]
    TooLong { bytes_max: u64 },
}

/// Returns the text of a file without its byte order mark and with line feeds only. UTF-16 is converted if the mark
/// says so. The text is wiped when it is dropped, because it may be a secret.
pub fn decode(bytes: &[u8]) -> Result<Zeroizing<String>, TextDefect> {
    // In little-endian order, UTF-32's mark begins with that of UTF-16.
    if UTF32_MARKS.iter().any(|mark| bytes.starts_with(mark)) {
        return Err(TextDefect::Utf32);
    }
    if let Some(rest) = bytes.strip_prefix(UTF16_LITTLE_MARK) {
        return utf16(rest, u16::from_le_bytes);
    }
    if let Some(rest) = bytes.strip_prefix(UTF16_BIG_MARK) {
        return utf16(rest, u16::from_be_bytes);
    }
    utf8(bytes.strip_prefix(UTF8_MARK).unwrap_or(bytes))
}

fn utf8(bytes: &[u8]) -> Result<Zeroizing<String>, TextDefect> {
    // An ASN.1 sequence with a length of several bytes: the beginning of certificates and keys that are not PEM.
    if let [0x30, 0x81..=0x84, ..] = bytes {
        return Err(TextDefect::Binary);
    }
    if bytes.contains(&0) {
        return Err(TextDefect::ZeroBytes);
    }
    match std::str::from_utf8(bytes) {
        Ok(text) => Ok(line_feeds(text)),
        Err(error) => {
            let before = bytes.iter().take(error.valid_up_to());
            Err(TextDefect::NotUtf8 { line: before.filter(|byte| **byte == b'\n').count() + 1 })
        }
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<Zeroizing<String>, TextDefect> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    // A UTF-16 unit needs at most three bytes. The buffer must not grow, because that would leave copies in memory.
    let mut text = Zeroizing::new(String::with_capacity(pairs.len().saturating_mul(3)));
    for character in char::decode_utf16(pairs.iter().map(|pair| unit(*pair))) {
        text.push(character.map_err(|_| TextDefect::BrokenUtf16)?);
    }
    if rest.is_empty() { Ok(line_feeds(&text)) } else { Err(TextDefect::BrokenUtf16) }
}

/// Replaces Windows line ends, which have two characters.
fn line_feeds(text: &str) -> Zeroizing<String> {
    let mut out = Zeroizing::new(String::with_capacity(text.len()));
    for (number, line) in text.split("\r\n").enumerate() {
        if number > 0 {
            out.push('\n');
        }
        out.push_str(line);
    }
    out
}

/// Skips a UTF-8 byte order mark at the beginning, for files that are too long to be held in memory.
/// Errors: `InvalidData` where the mark is of another encoding.
pub fn skip_byte_order_mark(input: &mut impl BufRead) -> io::Result<()> {
    let begin = input.fill_buf()?;
    if begin.starts_with(UTF16_LITTLE_MARK) || begin.starts_with(UTF16_BIG_MARK) {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "it is UTF-16: save it as UTF-8"));
    }
    if begin.starts_with(UTF8_MARK) {
        input.consume(UTF8_MARK.len());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLEAN: &str = "name: zürich\nkey: \u{1f511}\n";

    fn in_utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        std::iter::once(0xfeff).chain(text.encode_utf16()).flat_map(bytes).collect()
    }

    #[test]
    fn all_encodings_give_the_same_text() {
        let windows = CLEAN.replace('\n', "\r\n");
        let saved = [
            CLEAN.as_bytes().to_vec(),
            windows.as_bytes().to_vec(),
            [UTF8_MARK, CLEAN.as_bytes()].concat(),
            [UTF8_MARK, windows.as_bytes()].concat(),
            in_utf16(CLEAN, u16::to_le_bytes),
            in_utf16(&windows, u16::to_le_bytes),
            in_utf16(&windows, u16::to_be_bytes),
        ];
        for bytes in saved {
            assert_eq!(decode(&bytes).unwrap().as_str(), CLEAN, "{bytes:x?}");
        }
        assert_eq!(decode(b"").unwrap().as_str(), "");
    }

    #[test]
    fn other_content_is_refused_with_its_cause() {
        let little = in_utf16(CLEAN, u16::to_le_bytes);
        let wide: Vec<u8> = "\u{feff}a".chars().flat_map(|c| u32::from(c).to_le_bytes()).collect();
        let cases: [(&[u8], TextDefect); 7] = [
            (b"name: x\r\nzone: z\xfcrich\r\n", TextDefect::NotUtf8 { line: 2 }),
            (&little[2..], TextDefect::ZeroBytes),
            (&little[..little.len() - 1], TextDefect::BrokenUtf16),
            (&[0xff, 0xfe, 0x00, 0xd8], TextDefect::BrokenUtf16),
            (&wide, TextDefect::Utf32),
            (&[0x30, 0x82, 0x01, 0x0a, 0x02, 0x00], TextDefect::Binary),
            (&[0, 0, 0xfe, 0xff, 0, 0, 0, 0x61], TextDefect::Utf32),
        ];
        for (bytes, fault) in cases {
            assert_eq!(decode(bytes).unwrap_err(), fault, "{bytes:x?}");
        }
    }

    #[test]
    fn skip_mark_skips_utf8_mark_and_refuses_utf16() {
        let rest = |bytes: &[u8]| {
            let mut input = bytes;
            skip_byte_order_mark(&mut input).map(|()| input.to_vec())
        };
        assert_eq!(rest(b"\xef\xbb\xbf{}").unwrap(), b"{}");
        assert_eq!(rest(b"{}").unwrap(), b"{}");
        assert_eq!(rest(b"").unwrap(), b"");
        assert!(rest(b"\xff\xfe{\0").unwrap_err().to_string().contains("save it as UTF-8"));
    }
}
