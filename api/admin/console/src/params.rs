//! The parameters of a query or a form, and URLs built from them.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use url::form_urlencoded;

const ESCAPED_IN_SEGMENT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// Name-value pairs, in their order.
#[derive(Clone, Default)]
pub(crate) struct Params(Vec<(String, String)>);

impl Params {
    pub(crate) fn parse(encoded: &[u8]) -> Self {
        Self(form_urlencoded::parse(encoded).into_owned().collect())
    }

    /// Returns the first value of `name` without surrounding white space, or an empty text.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.raw(name).trim()
    }

    /// Like [`Params::get`], but as it was sent.
    pub(crate) fn raw(&self, name: &str) -> &str {
        self.iter().find(|(key, _)| *key == name).map_or("", |(_, value)| value)
    }

    /// Like [`Params::get`] for one line, and like [`Params::raw`] for several.
    pub(crate) fn secret(&self, name: &str) -> &str {
        if self.get(name).contains('\n') { self.raw(name) } else { self.get(name) }
    }

    /// Returns each value of `name`, as it was sent.
    pub(crate) fn all<'p>(&'p self, name: &'p str) -> impl Iterator<Item = &'p str> {
        self.iter().filter(move |(key, _)| *key == name).map(|(_, value)| value)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }
}

impl FromIterator<(String, String)> for Params {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(pairs: I) -> Self {
        Self(pairs.into_iter().collect())
    }
}

/// Appends a query to `url`. Parameters with an empty value are left out.
pub(crate) fn with_query<'a>(url: &str, query: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    let given = query.into_iter().filter(|(_, value)| !value.is_empty());
    match form_urlencoded::Serializer::new(String::new()).extend_pairs(given).finish() {
        query if query.is_empty() => url.to_owned(),
        query => format!("{url}?{query}"),
    }
}

/// Encodes any text as one segment of a path.
pub(crate) fn segment(text: &str) -> String {
    // Browsers resolve the segments `.` and `..` even when they are percent-encoded.
    let prefix = if matches!(text, "." | "..") { DOTS_PREFIX } else { "" };
    format!("{prefix}{}", utf8_percent_encode(text, ESCAPED_IN_SEGMENT))
}

/// Whether a browser would keep `path` below the directory that it is appended to.
pub(crate) fn stays_below(path: &str) -> bool {
    !path.split(['/', '\\', '#']).any(|part| part.to_ascii_lowercase().replace("%2e", ".") == "..")
}

const DOTS_PREFIX: &str = "~";

/// Reverses [`segment`].
pub(crate) fn decode_segment(encoded: &str) -> String {
    if let Some(dots @ ("." | "..")) = encoded.strip_prefix(DOTS_PREFIX) {
        return dots.to_owned();
    }
    let pair = format!("value={}", encoded.replace('+', "%2B").replace('&', "%26"));
    Params::parse(pair.as_bytes()).raw("value").to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_survives_as_one_segment() {
        for text in ["ann", "EUR/1700000000000", "a b+c&d=e?f#g%", "..", "~..", "zoë"] {
            let encoded = segment(text);
            assert!(!encoded.contains(['/', '?', '#', ' ']) && encoded != "..", "{encoded}");
            assert_eq!(decode_segment(&encoded), text);
        }
    }

    #[test]
    fn paths_that_climb_are_recognized() {
        for path in ["records/../..", "people/..\\..\\..\\t\\other", "people/%2E.", "people/..#top"] {
            assert!(!stays_below(path), "{path}");
        }
        assert!(stays_below("people/a..b") && stays_below(&format!("people/{}", segment(".."))));
    }

    #[test]
    fn a_query_leaves_out_empty_values() {
        assert_eq!(with_query("/a", [("q", "x&y"), ("kind", "")]), "/a?q=x%26y");
        assert_eq!(with_query("/a", [("kind", "")]), "/a");
    }
}
