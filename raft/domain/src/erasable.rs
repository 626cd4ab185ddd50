//! Erasable text: free text that the proposer has encrypted under a person's key, such as the reason of a request.
//!
//! It is still a text, so records, events and notifications copy it without a key. Readers decrypt it last.
//!
//! Shape: `[encrypted:LENGTH:DATA]`, with the bytes of the plaintext in decimal, and the ciphertext in base64url.

use std::borrow::Cow;

use crate::audit::AuditEvent;
use crate::limits::FEATURE_LEVEL_AUTHORITY;

const START: &str = "[encrypted:";
/// The ciphertext that a text may hold beyond its own bound: enough for the longest reason and the longest answer.
const EXTRA_BYTES_MAX: usize = 3_584;

/// One erasable text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Erasable<'t> {
    pub plain_bytes: usize,
    pub data: &'t str,
}

impl std::fmt::Display for Erasable<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{START}{}:{}]", self.plain_bytes, self.data)
    }
}

impl<'t> Erasable<'t> {
    /// Parses a text that is one erasable text and nothing else.
    pub fn parse(text: &'t str) -> Option<Self> {
        Self::at_start(text).filter(|(_, rest)| rest.is_empty()).map(|(found, _)| found)
    }

    fn at_start(text: &'t str) -> Option<(Self, &'t str)> {
        let text = text.strip_prefix(START)?;
        let (length, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit())?);
        let rest = rest.strip_prefix(':')?;
        let (data, rest) =
            rest.split_at(rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '-' && c != '_')?);
        Some((Self { plain_bytes: length.parse().ok()?, data }, rest.strip_prefix(']')?))
    }
}

/// Splits a text around its first erasable text.
fn split(text: &str) -> Option<(&str, Erasable<'_>, &str)> {
    text.match_indices(START).find_map(|(at, _)| {
        let (before, rest) = text.split_at(at);
        Erasable::at_start(rest).map(|(found, after)| (before, found, after))
    })
}

/// Whether a part of the text is erasable.
pub fn is_in(text: &str) -> bool {
    split(text).is_some()
}

/// Replaces each erasable text. What `show` returns is not searched again.
pub fn replace(mut text: &str, show: impl Fn(Erasable<'_>) -> String) -> String {
    let mut out = String::new();
    while let Some((before, found, after)) = split(text) {
        out.extend([before, show(found).as_str()]);
        text = after;
    }
    out + text
}

/// Cuts a text to `bytes_max`. From the feature level that has them, erasable texts do not count and are never split.
pub fn cut(level: u32, text: &str, bytes_max: usize) -> &str {
    let (mut rest, mut left, mut extra) = (text, bytes_max, 0);
    while let Some((before, _, after)) = split(rest).filter(|_| level >= FEATURE_LEVEL_AUTHORITY) {
        extra += rest.len() - before.len() - after.len();
        if before.len() > left || extra > EXTRA_BYTES_MAX {
            left = left.min(before.len());
            break;
        }
        (rest, left) = (after, left - before.len());
    }
    let end = text.len() - rest.len() + left.min(rest.len());
    (0..=end).rev().find_map(|end| text.get(..end)).unwrap_or_default()
}

impl AuditEvent {
    /// Whether a detail or a state has erasable text.
    pub fn has_erasable(&self) -> bool {
        let details = self.details.iter().map(|(_, value)| value);
        details.chain(&self.before_state).chain(&self.after_state).any(|text| is_in(text))
    }

    /// Returns the event with each erasable text replaced. `show` must return no control characters.
    pub fn replace_erasable(&self, show: impl Fn(Erasable<'_>) -> String) -> Cow<'_, Self> {
        if !self.has_erasable() {
            return Cow::Borrowed(self);
        }
        let mut event = self.clone();
        for (_, value) in &mut event.details {
            *value = replace(value, &show);
        }
        for json in event.before_state.iter_mut().chain(&mut event.after_state) {
            *json = replace(json, |found| show(found).replace('\\', "\\\\").replace('"', "\\\""));
        }
        Cow::Owned(event)
    }
}
