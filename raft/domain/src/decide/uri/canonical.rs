//! The form in which equivalent URIs, and equivalent patterns, are equal. Source: RFC 3986, section 6.2; RFC 8089.

use std::borrow::Cow;
use std::net::{IpAddr, Ipv6Addr};

use super::escapes::{decode, decode_fully, uppercase_escapes};
use super::parts::{Parts, is_uri, split_port};
use super::unicode::nfkc;

/// These mean something else when they are encoded, as the slash in a GitLab project's path does.
const RESERVED: &str = ":/?#[]@!$&'()*+,;=%\\";

/// Returns the URI that is decided on, recorded and sent. Many servers look up the exact text that they listed, so
/// only spellings that no encoder produces are changed: encoded letters and digits, and capitals in a standard scheme.
pub fn normalize_uri(uri: &str) -> String {
    let mut uri = decode(uri, |c| c.is_ascii_alphanumeric());
    let parts = Parts::of(&uri);
    let is_standard = parts.prefix.is_empty() && (parts.is_file() || parts.is_web());
    let end = if is_standard { parts.scheme.len() } else { 0 };
    if let Some(scheme) = uri.get_mut(..end) {
        scheme.make_ascii_lowercase();
    }
    uri
}

/// Returns the text that a server finds in the URI if it decodes everything, for searches by regular expressions.
pub fn decoded_uri(uri: &str) -> String {
    nfkc(decode_fully(uri).unwrap_or_else(|| uri.to_owned())).replace('\\', "/")
}

/// Returns the canonical form of an item or a pattern.
pub(super) fn canonical(text: &str) -> Cow<'_, str> {
    if !is_uri(text) {
        return text.into();
    }
    let decoded = uppercase_escapes(decode(text, |c| !RESERVED.contains(c) && !c.is_control()));
    let parts = Parts::of(&decoded);
    let authority = match parts.authority {
        Some(host) if parts.is_file() && host.eq_ignore_ascii_case("localhost") => String::new(),
        None if parts.is_file() && parts.rest.starts_with('/') => String::new(),
        // A wildcard may reach into the path, where case matters.
        Some(authority) if parts.is_web() && !authority.contains('*') => host_and_port(&parts),
        Some(authority) => authority.to_owned(),
        // It may be the name of a tool, such as `Git:push`.
        None => return decoded.into(),
    };
    [parts.prefix, &parts.lowercase_scheme(), "//", &authority, parts.rest].concat().into()
}

/// Returns the authority in lower case, without a final dot and a default port.
pub(super) fn host_and_port(parts: &Parts<'_>) -> String {
    let (host, port) = split_port(parts.authority.unwrap_or_default());
    let address = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')?.parse::<Ipv6Addr>().ok());
    let host = match address.map(|address| address.to_canonical()) {
        Some(IpAddr::V6(address)) => format!("[{address}]"),
        Some(IpAddr::V4(address)) => address.to_string(),
        None => host.trim_end_matches('.').to_lowercase(),
    };
    let number = port.trim_start_matches('0');
    if port.is_empty() || Some(number) == parts.default_port() {
        host
    } else {
        format!("{host}:{number:0>1}")
    }
}
