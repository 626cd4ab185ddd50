//! Decodes the body of a response. What cannot be decoded exactly is left as bytes.

use std::borrow::Cow;
use std::io::Read;

use encoding_rs::{Encoding, UTF_8};
use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use http::HeaderMap;
use http::header::CONTENT_ENCODING;

use crate::media::{charset, essence, is_binary, is_json, is_text};

const CODINGS_MAX: usize = 2;

/// Undoes `Content-Encoding`. `None` if a coding is unknown, or the data is damaged or expands beyond `bytes_max`.
pub(crate) fn decompress<'a>(headers: &HeaderMap, body: &'a [u8], bytes_max: usize) -> Option<Cow<'a, [u8]>> {
    let values = headers.get_all(CONTENT_ENCODING).iter().map(|value| value.to_str().ok());
    let codings = values.collect::<Option<Vec<_>>>()?.join(",").to_ascii_lowercase();
    // Some servers put the charset here.
    let codings = codings.rsplit(',').map(str::trim).filter(|one| !matches!(*one, "" | "identity" | "utf-8"));
    let mut body = Cow::Borrowed(body);
    for (index, coding) in codings.enumerate() {
        body = Cow::Owned(match coding {
            _ if index >= CODINGS_MAX => return None,
            "gzip" | "x-gzip" => read(MultiGzDecoder::new(&*body), bytes_max)?,
            "deflate" => read(ZlibDecoder::new(&*body), bytes_max)
                .or_else(|| read(DeflateDecoder::new(&*body), bytes_max))?,
            _ => return None,
        });
    }
    Some(body)
}

fn read(decoder: impl Read, bytes_max: usize) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    decoder.take(u64::try_from(bytes_max).ok()?.saturating_add(1)).read_to_end(&mut bytes).ok()?;
    (bytes.len() <= bytes_max).then_some(bytes)
}

/// The body as text, if it is text and every byte is valid in its encoding.
pub(crate) fn text<'a>(content_type: &str, body: &'a [u8]) -> Option<Cow<'a, str>> {
    let (media, label) = (essence(content_type), charset(content_type));
    let is_declared_text = is_json(&media) || is_text(&media) || label.is_some();
    if is_binary(&media) || (!is_declared_text && body.contains(&0)) {
        return None;
    }
    let (encoding, mark_bytes) = match (Encoding::for_bom(body), label.or_else(|| xml_encoding(body))) {
        (Some(found), _) => found,
        (None, None) => (UTF_8, 0),
        // JSON is UTF-8, and servers often label it with their default charset.
        _ if is_json(&media) && !body.contains(&0) && str::from_utf8(body).is_ok() => (UTF_8, 0),
        (None, Some(label)) => (Encoding::for_label_no_replacement(label.as_bytes()).unwrap_or(UTF_8), 0),
    };
    encoding.decode_without_bom_handling_and_without_replacement(body.get(mark_bytes..)?)
}

fn xml_encoding(body: &[u8]) -> Option<&str> {
    let declaration = body.strip_prefix(b"<?xml")?.split(|byte| *byte == b'>').next()?;
    let label = str::from_utf8(declaration).ok()?.split_once("encoding")?.1.split(['"', '\'']).nth(1)?;
    // A declaration that can be read as ASCII is not in UTF-16, whatever it says.
    Encoding::for_label(label.as_bytes())?.is_ascii_compatible().then_some(label)
}
