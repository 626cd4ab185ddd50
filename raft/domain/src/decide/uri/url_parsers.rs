//! How URL parsers, which most MCP servers use, rewrite an authority. Source: the WHATWG URL Standard, "URL parsing".

use std::borrow::Cow;
use std::net::Ipv4Addr;

use super::escapes::decode_fully;
use super::parts::{Parts, before, split_port};
use super::unicode::nfkc;

/// They count as letters, but are invisible.
const HANGUL_FILLERS: [char; 2] = ['\u{115f}', '\u{1160}'];
const LABEL_ENDS: [char; 4] = ['.', ':', '@', '*'];
/// Decoding is quadratic. Source: RFC 1035, section 2.3.4.
const LABEL_BYTES_MAX: usize = 63;

/// Returns an item or a pattern with a drive letter moved into the path, and without a password, which may be empty.
pub(super) fn with_parsed_authority(text: &str) -> Cow<'_, str> {
    let parts = Parts::of(text);
    let Some(authority) = parts.authority else { return text.into() };
    let authority = match authority.rsplit_once('@') {
        _ if parts.is_file() && is_drive(authority) => format!("/{authority}"),
        Some((user, host)) if user.contains(':') => format!("{}@{host}", before(user, &[':'])),
        Some(_) | None => return text.into(),
    };
    [parts.prefix, &parts.lowercase_scheme(), "//", &authority, parts.rest].concat().into()
}

/// Returns an item or a pattern with its host decoded from Punycode, and with `/` for an empty path.
pub(super) fn with_parsed_origin(text: &str) -> Cow<'_, str> {
    let parts = Parts::of(text);
    let is_special = parts.is_web() || parts.is_file() || parts.scheme.eq_ignore_ascii_case("ftp");
    let Some(authority) = parts.authority.filter(|_| is_special) else { return text.into() };
    let decoded = |piece: &str| {
        let label = piece.trim_end_matches(LABEL_ENDS);
        let encoded = (label.len() <= LABEL_BYTES_MAX).then(|| label.to_ascii_lowercase())?;
        Some(idna::punycode::decode_to_string(encoded.strip_prefix("xn--")?)? + piece.strip_prefix(label)?)
    };
    let pieces = authority.split_inclusive(LABEL_ENDS);
    let host: String = pieces.map(|piece| decoded(piece).unwrap_or_else(|| piece.to_owned())).collect();
    // A final wildcard stands for the path too.
    let root = if parts.rest.starts_with('/') || authority.ends_with('*') { "" } else { "/" };
    [parts.prefix, &parts.lowercase_scheme(), "//", &host, root, parts.rest].concat().into()
}

fn is_drive(authority: &str) -> bool {
    matches!(authority.as_bytes(), [letter, b':' | b'|'] if letter.is_ascii_alphabetic())
}

/// Whether a parser finds a host in a `file` or `ftp` URI that is not the one written: it drops invisible
/// characters, equates a name with its Punycode, and reads numbers as an IP address.
pub(super) fn has_unusual_host(parts: &Parts<'_>) -> bool {
    let is_ftp = parts.scheme.eq_ignore_ascii_case("ftp");
    if !is_ftp && !parts.is_file() {
        return false;
    }
    let authority = parts.authority.unwrap_or_default();
    if is_ftp && (authority.is_empty() || authority.contains('\\')) {
        return !authority.is_empty() || parts.rest.contains(['/', '\\', '.']);
    }
    let address = before(authority, &['\\']).rsplit('@').next().unwrap_or_default();
    let host = decode_fully(split_port(address).0).map(nfkc).unwrap_or_default().to_ascii_lowercase();
    let is_number = |label: &str| match label.strip_prefix("0x") {
        Some(digits) => digits.bytes().all(|byte| byte.is_ascii_hexdigit()),
        None => !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_digit()),
    };
    let is_kept = |c: char| c.is_ascii() || (c.is_alphabetic() && !HANGUL_FILLERS.contains(&c));
    !host.chars().all(is_kept)
        || host.contains("xn--")
        || (host.trim_end_matches('.').split('.').all(is_number) && host.parse::<Ipv4Addr>().is_err())
}
