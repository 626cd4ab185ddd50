//! Converts a file's bytes to text.

use std::io::{self, BufRead};

use encoding_rs::{DecoderResult, Encoding, UTF_8};
use zeroize::Zeroizing;

/// The reason why bytes are not readable text.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TextDefect {
    #[error("line {line} is not UTF-8: save the file as UTF-8")]
    NotUtf8 { line: usize },
    #[error("it is UTF-16 without a byte order mark, UTF-32, or not text: save it as UTF-8")]
    ZeroBytes,
    #[error("it is UTF-16, cut off or damaged: save it as UTF-8")]
    BrokenUtf16,
    #[error("it is binary (DER or PKCS#12), not text: convert it to PEM")]
    Binary,
    #[error("it is longer than {bytes_max} bytes")]
    TooLong { bytes_max: u64 },
}

/// Returns the text of a file without its byte order mark and with line feeds only. UTF-16 is converted if the mark
/// says so. The text is wiped when it is dropped, because it may be a secret.
pub fn decode(bytes: &[u8]) -> Result<Zeroizing<String>, TextDefect> {
    let mut decoder = UTF_8.new_decoder();
    // The buffer must not grow, because that would leave copies in memory.
    let capacity = decoder.max_utf8_buffer_length_without_replacement(bytes.len()).unwrap_or_default();
    let mut text = Zeroizing::new(String::with_capacity(capacity));
    match decoder.decode_to_string_without_replacement(bytes, &mut text, true).0 {
        // An ASN.1 sequence with a length of several bytes: the beginning of certificates and keys that are not PEM.
        _ if matches!(bytes, [0x30, 0x81..=0x84, ..]) => Err(TextDefect::Binary),
        _ if text.contains('\0') => Err(TextDefect::ZeroBytes),
        DecoderResult::InputEmpty => Ok(line_feeds(&text)),
        _ if decoder.encoding() != UTF_8 => Err(TextDefect::BrokenUtf16),
        _ => Err(TextDefect::NotUtf8 { line: text.split('\n').count() }),
    }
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
    let (encoding, mark_bytes) = Encoding::for_bom(input.fill_buf()?).unwrap_or((UTF_8, 0));
    if encoding != UTF_8 {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "it is UTF-16: save it as UTF-8"));
    }
    input.consume(mark_bytes);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const UTF8_MARK: &[u8] = "\u{feff}".as_bytes();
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
            (&wide, TextDefect::ZeroBytes),
            (&[0x30, 0x82, 0x01, 0x0a, 0x02, 0x00], TextDefect::Binary),
            (&[0, 0, 0xfe, 0xff, 0, 0, 0, 0x61], TextDefect::ZeroBytes),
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
