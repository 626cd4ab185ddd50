//! Removes known secrets from raw bytes, without parsing them. JSON stays valid, and so does base64.
//!
//! Encoders leave letters and digits alone, so the search is for a secret's longest run of them, with SIMD. Only a text
//! that has this run is compared character by character, in all spellings.

use std::ops::Range;
use std::sync::{Arc, LazyLock};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use memchr::memmem::Finder;
use only1mcp_domain::model::Upstream;
use only1mcp_domain::redact::REDACTED;

use crate::supplied::{of_addresses, of_setting, of_upstream};

/// `[redacted]` and two spaces, in whole groups of base64.
const REDACTED_BASE64: &str = "W3JlZGFjdGVkXSAg";
/// The base64 of a secret lacks up to two bytes at each end. Of a shorter one, the rest could be a word.
const BASE64_SECRET_BYTES_MIN: usize = 12;
/// Shorter than any line of wrapped base64, so that a line break splits at most one half of an anchor.
const BASE64_ANCHOR_BYTES_MAX: usize = 32;
/// The longest spelling of a character, without backslashes.
const ESCAPE_BYTES_MAX: usize = 6;

static ASCII_ESCAPE: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("\\u00"));

/// The secrets that must not be passed on. Cheap to clone.
#[derive(Clone, Default)]
pub struct Redactor(Vec<Arc<Secret>>);

struct Secret {
    text: String,
    /// A text with the secret has at least one of them.
    anchors: Vec<Finder<'static>>,
    replacement: &'static str,
}

/// How much of a secret a text begins with.
enum Start {
    /// All, in this many bytes.
    Whole(usize),
    /// The text ends within the secret.
    Part,
    Nothing,
}

impl Redactor {
    /// For the credentials in an upstream's headers, URLs, variables and arguments. Its secrets must be resolved.
    pub fn of_upstream(upstream: &Upstream) -> Self {
        Self::of_values(of_upstream(upstream))
    }

    /// For the credentials in URLs, or in the arguments of one command.
    pub fn of_addresses(addresses: &[String]) -> Self {
        Self::of_values(of_addresses(addresses))
    }

    /// For a token or key. It is ignored if ordinary text could contain it.
    pub fn of_token(token: &str) -> Self {
        Self::of_values(of_setting("token", token))
    }

    fn of_values(values: Vec<String>) -> Self {
        let mut all = Vec::new();
        for value in values {
            for skipped in (0..3).filter(|_| value.len() >= BASE64_SECRET_BYTES_MIN) {
                let rest = value.as_bytes().get(skipped..).unwrap_or_default();
                let groups = rest.get(..rest.len() / 3 * 3).unwrap_or_default();
                all.push(Secret::new(&BASE64_STANDARD.encode(groups), REDACTED_BASE64));
            }
            all.push(Secret::new(value.trim_end_matches('\\'), REDACTED));
        }
        Self(all)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn extend(&mut self, other: &Self) {
        for secret in &other.0 {
            if !self.0.iter().any(|known| Arc::ptr_eq(known, secret)) {
                self.0.push(secret.clone());
            }
        }
    }

    /// Returns the places of the secrets, sorted and disjoint, each with its replacement.
    pub fn find(&self, text: &[u8]) -> Vec<(Range<usize>, &'static str)> {
        let mut found = Vec::new();
        let hides_anchors = !self.is_empty() && has_escaped_letter(text);
        let has_anchor = |secret: &Secret| secret.anchors.iter().any(|anchor| anchor.find(text).is_some());
        for secret in self.0.iter().filter(|secret| hides_anchors || has_anchor(secret)) {
            found.extend(secret.starts(text).filter_map(|(at, start)| match start {
                Start::Whole(bytes) if is_json_number(text, at..at + bytes) => Some((at..at + bytes, "0")),
                Start::Whole(bytes) => Some((at..at + bytes, secret.replacement)),
                Start::Part | Start::Nothing => None,
            }));
        }
        found.sort_by_key(|(range, _)| range.start);
        found.dedup_by(|(next, _), (range, _)| {
            let overlaps = next.start < range.end;
            if overlaps {
                range.end = range.end.max(next.end);
            }
            overlaps
        });
        found
    }

    /// Returns `None`, and allocates nothing, if `text` has no secret.
    pub fn redact(&self, text: &[u8]) -> Option<Vec<u8>> {
        let found = Some(self.find(text)).filter(|found| !found.is_empty())?;
        let (mut redacted, mut copied) = (Vec::with_capacity(text.len()), 0);
        for (range, replacement) in found {
            redacted.extend_from_slice(text.get(copied..range.start).unwrap_or_default());
            redacted.extend_from_slice(replacement.as_bytes());
            copied = range.end;
        }
        redacted.extend_from_slice(text.get(copied..).unwrap_or_default());
        Some(redacted)
    }

    /// Returns `bytes` without the secrets.
    pub fn bytes<B: AsRef<[u8]> + From<Vec<u8>>>(&self, bytes: B) -> B {
        self.redact(bytes.as_ref()).map_or(bytes, B::from)
    }

    /// Returns `text` without the secrets.
    pub fn text<T: AsRef<str> + From<String>>(&self, text: T) -> T {
        let redacted = self.redact(text.as_ref().as_bytes());
        redacted.map_or(text, |redacted| String::from_utf8_lossy(&redacted).into_owned().into())
    }

    /// Returns where the end of `text` begins like a secret, which the next piece of a stream could complete.
    pub fn unfinished(&self, text: &[u8]) -> Option<usize> {
        let plain = self.0.iter().filter(|secret| secret.replacement == REDACTED);
        let first = |secret: &Secret| secret.starts(text).find(|(_, start)| matches!(start, Start::Part));
        plain.filter_map(|secret| Some(first(secret)?.0)).min()
    }
}

impl Secret {
    fn new(text: &str, replacement: &'static str) -> Arc<Self> {
        let runs = text.split(|c: char| !c.is_ascii_alphanumeric());
        let run = runs.max_by_key(|run| run.len()).unwrap_or_default().as_bytes();
        let parts = if replacement == REDACTED_BASE64 {
            let run = run.get(..BASE64_ANCHOR_BYTES_MAX).unwrap_or(run);
            <[_; 2]>::from(run.split_at(run.len() / 2)).to_vec()
        } else {
            vec![run]
        };
        let anchors = parts.into_iter().map(|part| Finder::new(part).into_owned()).collect();
        Arc::new(Self { text: text.to_owned(), anchors, replacement })
    }

    /// A run of backslashes counts as a whole, so that a replacement never splits an escape.
    fn starts<'a>(&'a self, text: &'a [u8]) -> impl Iterator<Item = (usize, Start)> + 'a {
        let first = self.text.bytes().next().unwrap_or_default();
        memchr::memchr3_iter(first, b'\\', b'%', text)
            .filter(|at| at.checked_sub(1).and_then(|before| text.get(before)) != Some(&b'\\'))
            .map(|at| (at, self.start_of(text.get(at..).unwrap_or_default())))
    }

    fn start_of(&self, text: &[u8]) -> Start {
        if text.starts_with(self.text.as_bytes()) {
            return Start::Whole(self.text.len());
        }
        let mut rest = text;
        for wanted in self.text.chars() {
            let is_first = rest.len() == text.len();
            if !is_first && self.replacement == REDACTED_BASE64 {
                rest = after_line_breaks(rest);
            }
            // Each level of JSON within JSON doubles the backslashes.
            let is_escaped = rest.starts_with(b"\\");
            while let [b'\\', after @ ..] = rest {
                rest = after;
            }
            match after_spelling(rest, wanted, is_escaped) {
                Some(after) => rest = after,
                None if wanted == '\\' => {}
                None if !is_first && is_cut(rest, is_escaped) => return Start::Part,
                None => return Start::Nothing,
            }
        }
        Start::Whole(text.len() - rest.len())
    }
}

/// Returns what follows `wanted` at the start of `text`, where it may be spelled as in JSON, a URL or HTML.
fn after_spelling(text: &[u8], wanted: char, is_escaped: bool) -> Option<&[u8]> {
    let code = |prefix: &[u8], digits: usize| {
        let (hex, after) = text.strip_prefix(prefix)?.split_at_checked(digits)?;
        (u32::from_str_radix(str::from_utf8(hex).ok()?, 16) == Ok(wanted.into())).then_some(after)
    };
    let other: &[u8] = match wanted {
        '\n' if is_escaped => b"n",
        '\r' if is_escaped => b"r",
        '\t' if is_escaped => b"t",
        ' ' => b"+",
        '&' => b"&amp;",
        '<' => b"&lt;",
        '>' => b"&gt;",
        '"' => b"&quot;",
        _ => b"",
    };
    code(b"u", 4)
        .or_else(|| code(b"%25", 2))
        .or_else(|| code(b"%", 2))
        .or_else(|| text.strip_prefix(other).filter(|_| !other.is_empty()))
        .or_else(|| text.strip_prefix(wanted.encode_utf8(&mut [0; 4]).as_bytes()))
}

/// Skips the line breaks of wrapped base64, which may be escaped, and the indentation after them.
fn after_line_breaks(mut text: &[u8]) -> &[u8] {
    loop {
        let backslashes = text.iter().take_while(|byte| **byte == b'\\').count();
        text = match (backslashes, text.get(backslashes..).unwrap_or_default()) {
            (0, [b'\n' | b'\r', after @ ..]) | (1.., [b'n' | b'r', after @ ..]) => after.trim_ascii_start(),
            _ => return text,
        };
    }
}

/// Whether `rest` is empty, or the start of an escape.
fn is_cut(rest: &[u8], is_escaped: bool) -> bool {
    rest.len() < ESCAPE_BYTES_MAX - 1 && rest.first().is_none_or(|first| is_escaped || *first == b'%')
}

/// Whether `range` is a member's whole value, outside of quotes.
fn is_json_number(text: &[u8], range: Range<usize>) -> bool {
    let before = text.get(..range.start).unwrap_or_default().trim_ascii_end();
    before.ends_with(b"\":") && text.get(range).is_some_and(|value| value.iter().all(u8::is_ascii_digit))
}

fn has_escaped_letter(text: &[u8]) -> bool {
    ASCII_ESCAPE.find_iter(text).any(|at| {
        let hex = text.get(at + 2..at + ESCAPE_BYTES_MAX).and_then(|hex| str::from_utf8(hex).ok());
        hex.and_then(|hex| u8::from_str_radix(hex, 16).ok()).is_some_and(|byte| byte.is_ascii_alphanumeric())
    })
}

/// Leaves out the secrets.
impl std::fmt::Debug for Redactor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Redactor").finish_non_exhaustive()
    }
}
