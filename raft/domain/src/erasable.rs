//! Erasable text: free text that the proposer has encrypted under a person's key, such as the reason of a request.
//!
//! It is still a text, so records, events and notifications copy it without a key. Readers decrypt it last.
//!
//! Shape: `[encrypted:LENGTH:DATA]`, with the bytes of the plaintext in decimal, and the ciphertext in base64url.

use std::borrow::Cow;

use crate::audit::AuditEvent;
use crate::ids::TenantId;
use crate::limits::release_35;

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
    text.match_indices('[').find_map(|(at, _)| {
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
    while let Some((before, _, after)) = split(rest).filter(|_| level >= release_35::AUTHORITY) {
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

/// Whether a text from a call has at most `bytes_max`. From the feature level that encrypts it, ciphertext does not count.
pub fn caller_text_fits(level: u32, text: &str, bytes_max: usize) -> bool {
    text.len() <= bytes_max
        || (level >= release_35::DELEGATION && cut(level, text, bytes_max).len() == text.len())
}

impl AuditEvent {
    /// Returns the texts that can be erasable, each with its name in two parts, as [`AuditEvent::field`] knows it.
    fn free_texts(&self) -> impl Iterator<Item = ([&str; 2], &str)> {
        let details = self.details.iter().map(|(name, value)| (["details.", name.as_str()], value.as_str()));
        let others = [
            ("item", Some(self.resource.id.as_str())),
            ("before_state", self.before_state.as_deref()),
            ("after_state", self.after_state.as_deref()),
            ("diff", self.diff.as_deref()),
        ];
        others.into_iter().filter_map(|(name, text)| Some((["", name], text?))).chain(details)
    }

    /// Whether the item, a detail or a state has erasable text.
    pub fn has_erasable(&self) -> bool {
        self.free_texts().any(|(_, text)| is_in(text))
    }

    /// Returns the name of each field with erasable text, and its value in `decrypted`, a copy of this event.
    pub fn decrypted_fields<'d>(&self, decrypted: &'d Self) -> Vec<(String, &'d str)> {
        let pairs = self.free_texts().zip(decrypted.free_texts());
        pairs
            .filter(|((_, stored), _)| is_in(stored))
            .map(|(_, (name, text))| (name.concat(), text))
            .collect()
    }

    /// Returns the tenant for which its texts were encrypted. An operator's alert copies those of the tenant with which
    /// its subject begins.
    pub fn tenant_of_texts(&self) -> TenantId {
        let subject = self.detail("subject").filter(|_| self.action.starts_with("alert."));
        tenant_of_alert_texts(&self.tenant, subject.unwrap_or_default())
    }

    /// Returns the event with each erasable text replaced.
    pub fn replace_erasable(&self, show: impl Fn(Erasable<'_>) -> String) -> Cow<'_, Self> {
        if !self.has_erasable() {
            return Cow::Borrowed(self);
        }
        let mut event = self.clone();
        event.resource.id = replace(&event.resource.id, &show);
        for (_, value) in &mut event.details {
            *value = replace(value, &show);
        }
        for json in event.before_state.iter_mut().chain(&mut event.after_state).chain(&mut event.diff) {
            *json = replace(json, |found| {
                show(found).replace(char::is_control, " ").replace('\\', "\\\\").replace('"', "\\\"")
            });
        }
        Cow::Owned(event)
    }
}

/// Returns the tenant whose texts are in the instance with this `subject`, of an alert that belongs to `owner`.
pub fn tenant_of_alert_texts(owner: &TenantId, subject: &str) -> TenantId {
    let about = subject.split(' ').next().filter(|_| owner.is_system());
    about.and_then(|id| TenantId::new(id).ok()).unwrap_or_else(|| owner.clone())
}
