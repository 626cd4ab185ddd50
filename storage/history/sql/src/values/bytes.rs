//! The encodings of `bytea`.

use base16ct::lower::encode_string as hex;
use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD, Engine as _};
use datafusion::common::exec_err;
use datafusion::error::Result;

use crate::errors::{invalid, unsupported};

/// PostgreSQL ends a line of base64 after this many bytes.
const LINE_BYTES: usize = 57;

pub(crate) fn text(bytes: &[u8]) -> String {
    format!("\\x{}", hex(bytes))
}

pub(crate) fn parse(text: &str) -> Result<Vec<u8>> {
    match text.strip_prefix("\\x") {
        Some(digits) => decode(digits, "hex"),
        None if text.contains('\\') => unsupported("an escape in bytea", "write \\x and hexadecimal digits"),
        None => Ok(text.into()),
    }
}

pub(crate) fn encode(bytes: &[u8], encoding: &str) -> Result<String> {
    let line =
        |bytes: &[u8]| BASE64_STANDARD.encode(bytes) + if bytes.len() == LINE_BYTES { "\n" } else { "" };
    match encoding.to_lowercase().as_str() {
        "hex" => Ok(hex(bytes)),
        "base64" => Ok(bytes.chunks(LINE_BYTES).map(line).collect()),
        "base64pad" => Ok(BASE64_STANDARD.encode(bytes)),
        other => unsupported(format!("the encoding {other}"), "use hex or base64"),
    }
}

pub(crate) fn decode(text: &str, encoding: &str) -> Result<Vec<u8>> {
    let digits: String = text.split_ascii_whitespace().collect();
    match encoding.to_lowercase().as_str() {
        "hex" => base16ct::mixed::decode_vec(digits)
            .or_else(|_| exec_err!("the text is not pairs of hexadecimal digits")),
        "base64" | "base64pad" => {
            BASE64_STANDARD_NO_PAD.decode(digits.trim_end_matches('=')).map_err(invalid)
        }
        other => unsupported(format!("the encoding {other}"), "use hex or base64"),
    }
}
