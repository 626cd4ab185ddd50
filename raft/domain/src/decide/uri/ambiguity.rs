//! Finds URIs whose target depends on the server so much that no pattern can be compared with them.

use super::escapes::decode_fully;
use super::parts::{Parts, before, is_uri};
use super::unicode::nfkc;
use super::url_parsers::has_unusual_host;
use crate::decide::split_item;
use crate::decide::url_host::host_of;

/// What lax decoders turn into dots and separators.
const LOOKALIKES: [(&str, &[&str]); 2] =
    [(".", &["%c0%ae", "%u002e"]), ("/", &["%c0%af", "%c1%9c", "%u002f", "%u005c"])];

/// Returns why the item is refused, in words for its caller.
pub fn ambiguity(item: &str) -> Option<&'static str> {
    // URL parsers drop tabs and line breaks, and C strings end at a zero byte.
    if item.bytes().any(|byte| byte.is_ascii_control()) {
        return Some("the name or URI has a control character");
    }
    if !is_uri(item) {
        return None;
    }
    let (parts, uri) = (Parts::of(item), split_item(item).map_or(item, |(_, uri)| uri));
    if uri.trim() != uri {
        return Some("the URI begins or ends with white space");
    }
    if decode_fully(uri).is_none_or(|decoded| decoded.contains('\0')) {
        return Some("the URI has an encoded zero byte, or is encoded too many times");
    }
    if has_dot_segment(&[parts.authority.unwrap_or_default(), parts.rest].concat()) {
        return Some("the URI has a segment `.` or `..`: name the resource directly");
    }
    // A server that joins the rest to its directory takes `/etc` in `/docs//etc` for an absolute path.
    let has_empty_segment = |path: String| nfkc(path).trim_start_matches('/').contains("//");
    if parts.is_file() && decode_fully(before(parts.rest, &['?', '#'])).is_some_and(has_empty_segment) {
        return Some("the file's path has `//`: use a single `/`");
    }
    let is_windows_path = uri.contains(":\\");
    if before(uri, &['?', '#']).contains('\\') && (parts.is_web() || (parts.is_file() && !is_windows_path)) {
        return Some("the URI has a backslash: use `/` or `%5C`");
    }
    if has_unusual_host(&parts) {
        return Some("the URI's host must follow `//`, and be a plain name or a usual IP address");
    }
    let is_plain = |host: &str| !host.contains('@') && (host.contains('{') || host_of(uri).is_some());
    let is_web_url = parts.is_web() && uri.contains(['/', '.']);
    (is_web_url && !parts.authority.is_some_and(is_plain))
        .then_some("the URI's host must be an ASCII name or a usual IP address, without a user")
}

/// Whether some server finds a segment `..` in the path, or a `.` after its start. Query and fragment count, because
/// servers that only strip the scheme take them for a part of the path.
pub fn has_dot_segment(path: &str) -> bool {
    let Some(mut path) = decode_fully(path).map(nfkc).and_then(|path| decode_fully(&path)) else {
        return true;
    };
    if path.contains('%') {
        path.make_ascii_lowercase();
        for (plain, others) in LOOKALIKES {
            path = others.iter().fold(path, |path, other| path.replace(other, plain));
        }
    }
    path.retain(|c| !c.is_control());
    let stems = path.split(['/', '\\']).map(|segment| before(segment, &[';', '?', '#']).trim());
    stems.skip_while(|stem| matches!(*stem, "" | ".")).any(|stem| matches!(stem, "." | ".."))
}
