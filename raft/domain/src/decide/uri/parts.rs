//! Splits an item or a pattern into the parts of its URI. Source: RFC 3986, section 3.

use crate::decide::split_item;

const DEFAULT_PORTS: [(&str, &str); 4] = [("http", "80"), ("https", "443"), ("ws", "80"), ("wss", "443")];

/// Whether an item is treated as a URI. Rules do not know an item's kind, and some servers use URIs without a scheme.
pub fn is_uri(item: &str) -> bool {
    item.bytes().any(|byte| matches!(byte, b':' | b'/' | b'\\' | b'%' | b'?' | b'#'))
}

/// Returns `text` up to the first of `delimiters`.
pub(super) fn before<'t>(text: &'t str, delimiters: &[char]) -> &'t str {
    text.split(delimiters).next().unwrap_or_default()
}

#[derive(Clone, Copy)]
pub(super) struct Parts<'t> {
    /// `upstream__`, or empty.
    pub(super) prefix: &'t str,
    /// Without its colon; empty if there is none.
    pub(super) scheme: &'t str,
    pub(super) authority: Option<&'t str>,
    /// Path, query and fragment.
    pub(super) rest: &'t str,
}

impl<'t> Parts<'t> {
    pub(super) fn of(text: &'t str) -> Self {
        let uri = split_item(text).filter(|(upstream, _)| !is_uri(upstream)).map_or(text, |(_, uri)| uri);
        let is_scheme = |name: &str| {
            !name.is_empty()
                && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+-._*".contains(&byte))
        };
        let (scheme, rest) = uri.split_once(':').filter(|(name, _)| is_scheme(name)).unwrap_or(("", uri));
        let authority = rest.strip_prefix("//").map(|rest| before(rest, &['/', '?', '#']));
        let rest = authority.and_then(|authority| rest.get(2 + authority.len()..)).unwrap_or(rest);
        Self { prefix: text.strip_suffix(uri).unwrap_or_default(), scheme, authority, rest }
    }

    /// The scheme in lower case with its colon, or nothing.
    pub(super) fn lowercase_scheme(&self) -> String {
        if self.scheme.is_empty() { String::new() } else { self.scheme.to_ascii_lowercase() + ":" }
    }

    pub(super) fn is_file(&self) -> bool {
        self.scheme.eq_ignore_ascii_case("file")
    }

    pub(super) fn is_web(&self) -> bool {
        self.default_port().is_some()
    }

    pub(super) fn default_port(&self) -> Option<&'static str> {
        DEFAULT_PORTS
            .iter()
            .find(|(scheme, _)| self.scheme.eq_ignore_ascii_case(scheme))
            .map(|(_, port)| *port)
    }
}

/// Splits off the port, which is empty if there is none.
pub(super) fn split_port(authority: &str) -> (&str, &str) {
    let split = authority.rsplit_once(':').filter(|(_, port)| port.bytes().all(|byte| byte.is_ascii_digit()));
    split.unwrap_or((authority, ""))
}
