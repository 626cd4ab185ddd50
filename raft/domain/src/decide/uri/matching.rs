//! Matches patterns with items. For an ASCII name that is not a URI, everything here equals [`Glob::matches`].

use std::borrow::Cow;
use std::cell::OnceCell;
use std::convert::identity;

use super::canonical::canonical;
use super::escapes::decode_fully;
use super::parts::{Parts, before, is_uri};
use super::readings::Readings;
use super::unicode::{may_have_unicode, nfkc};
use super::url_parsers::{with_parsed_authority, with_parsed_origin};
use crate::decide::split_item;
use crate::limits;
use crate::model::Glob;
use crate::state::State;

/// An item with several spellings: a URI, or a name that is not ASCII.
/// Its forms are computed when the first pattern needs them.
pub(in crate::decide) struct Resource<'i> {
    item: &'i str,
    canonical: OnceCell<Cow<'i, str>>,
    readings: OnceCell<Readings>,
    normalized_readings: OnceCell<Readings>,
}

impl<'i> Resource<'i> {
    pub(in crate::decide) fn of(item: &'i str) -> Option<Self> {
        (is_uri(item) || !item.is_ascii()).then(|| Self {
            item,
            canonical: OnceCell::new(),
            readings: OnceCell::new(),
            normalized_readings: OnceCell::new(),
        })
    }

    /// See [`Glob::allows`].
    pub(in crate::decide) fn is_allowed_by(&self, pattern: &str) -> bool {
        if !is_uri(self.item) {
            return Glob::text_matches(pattern, self.item);
        }
        let matches = |pattern: &str, item: &str| {
            Glob::text_matches(pattern, item)
                && Glob::text_matches(pattern, addressed_part(pattern, item))
                && host_matches(pattern, item)
        };
        self.shares_upstream(pattern)
            && (matches(pattern, self.item)
                || (!is_about_spelling(pattern) && matches(&canonical(pattern), self.canonical())))
    }

    /// See [`Glob::restricts`].
    pub(in crate::decide) fn is_restricted_by(&self, pattern: &str) -> bool {
        self.shares_upstream(pattern)
            && (self.matches_with_literal_origin(pattern) || self.matches_with_parsed_origin(pattern))
    }

    fn matches_with_parsed_origin(&self, pattern: &str) -> bool {
        let (item, parsed) = (with_parsed_origin(self.item), with_parsed_origin(pattern));
        (item != self.item || parsed != pattern)
            && Resource::of(&item).is_some_and(|uri| uri.matches_with_literal_origin(&parsed))
    }

    fn matches_with_literal_origin(&self, pattern: &str) -> bool {
        self.shares_upstream(pattern)
            && (self.matches_as_written(pattern) || self.matches_when_parsed(pattern))
    }

    fn matches_as_written(&self, pattern: &str) -> bool {
        self.matches_a_reading(pattern) || self.matches_when_normalized(pattern)
    }

    fn matches_when_parsed(&self, pattern: &str) -> bool {
        let item = with_parsed_authority(self.item);
        // A pattern with a wildcard for the password looks for URIs that have one.
        let parsed = if pattern.contains("*@") { pattern.into() } else { with_parsed_authority(pattern) };
        (item != self.item || parsed != pattern)
            && Resource::of(&item).is_some_and(|uri| uri.matches_as_written(&parsed))
    }

    fn matches_when_normalized(&self, pattern: &str) -> bool {
        if !(may_have_unicode(self.item) || may_have_unicode(pattern)) {
            return false;
        }
        if !is_uri(self.item) {
            return Glob::text_matches(&nfkc(pattern.to_owned()), &nfkc(self.item.to_owned()));
        }
        let readings = self.normalized_readings.get_or_init(|| Readings::of(self.canonical(), nfkc));
        // The normal form of `*\u{ff0f}*` would match every URI.
        let normalized = nfkc(canonical(pattern).into_owned());
        let names_something =
            split_item(&normalized).map_or(&*normalized, |(_, uri)| uri).contains(char::is_alphanumeric);
        names_something && !is_about_spelling(pattern) && readings.any_matches(&canonical(pattern))
    }

    fn matches_a_reading(&self, pattern: &str) -> bool {
        if !is_uri(self.item) {
            return Glob::text_matches(pattern, self.item);
        }
        let matches_a_form = |pattern: &str| {
            Glob::text_matches(pattern, self.canonical())
                || self.readings.get_or_init(|| Readings::of(self.canonical(), identity)).any_matches(pattern)
        };
        self.shares_upstream(pattern)
            && (Glob::text_matches(pattern, self.item)
                || (!is_about_spelling(pattern) && matches_a_form(&canonical(pattern))))
    }

    fn canonical(&self) -> &str {
        self.canonical.get_or_init(|| canonical(self.item))
    }

    /// Rules out most patterns before anything is decoded.
    fn shares_upstream(&self, pattern: &str) -> bool {
        self.item.starts_with(before(pattern, &['_', '*']))
    }
}

/// Whether the pattern looks for a way to write URIs, as `*/../*` and `*%2F*` do. Its canonical form would match most.
fn is_about_spelling(pattern: &str) -> bool {
    let Some(start) = pattern.strip_suffix('*') else { return false };
    let last = start.rsplit('*').next().unwrap_or_default();
    let decoded = decode_fully(last).unwrap_or_default();
    let is_unusual = last.contains(['%', '\\']) || last.contains("//") || last.contains("./");
    decoded.ends_with("/../") || (is_unusual && !decoded.contains(char::is_alphanumeric))
}

/// Keeps the wildcard of `https://*.example.com/*` from reaching into the path of another host.
fn host_matches(pattern: &str, item: &str) -> bool {
    let (pattern, item) = (Parts::of(pattern), Parts::of(item));
    let host = pattern.authority.filter(|_| item.is_web() && !pattern.rest.is_empty());
    host.is_none_or(|host| Glob::text_matches(host, item.authority.unwrap_or_default()))
}

/// Cuts off a query or fragment that the pattern does not speak of, so that `*.md` does not match `key.pem#.md`.
fn addressed_part<'i>(pattern: &str, item: &'i str) -> &'i str {
    if pattern.contains('#') {
        item
    } else if pattern.contains(['?', '=', '&']) {
        before(item, &['#'])
    } else {
        before(item, &['?', '#'])
    }
}

impl Glob {
    /// Whether the pattern of a permission, scope or exception matches the item.
    pub fn allows(&self, item: &str) -> bool {
        Resource::of(item).map_or_else(|| self.matches(item), |uri| uri.is_allowed_by(self.as_str()))
    }

    /// Whether the pattern of a rule or limit matches the item, however its server reads it.
    pub fn restricts(&self, item: &str) -> bool {
        Resource::of(item).map_or_else(|| self.matches(item), |uri| uri.is_restricted_by(self.as_str()))
    }

    /// Whether the pattern of a price or metering matches the item. A suffix can neither avoid nor select one.
    pub fn prices(&self, item: &str) -> bool {
        self.restricts(if is_uri(item) { addressed_part(self.as_str(), item) } else { item })
    }
}

/// How `apply` matches patterns, which all nodes must do alike.
#[derive(Clone, Copy)]
pub enum Matching {
    Literal,
    /// Like `Uris`, without Unicode normalization and the authority as URL parsers read it.
    UnnormalizedUris,
    /// Like `Uris`, without decoding Punycode and completing an empty path.
    LiteralOrigins,
    Uris,
}

impl Matching {
    pub fn of(state: &State) -> Self {
        match state.feature_level() {
            limits::release_35::SUCCESSION.. => Self::Uris,
            limits::release_35::DELEGATION => Self::LiteralOrigins,
            limits::release_35::AUTHORITY => Self::UnnormalizedUris,
            _ => Self::Literal,
        }
    }

    pub fn allows(self, pattern: &Glob, item: &str) -> bool {
        match self {
            Self::Literal => pattern.matches(item),
            Self::UnnormalizedUris | Self::LiteralOrigins | Self::Uris => pattern.allows(item),
        }
    }

    pub fn restricts(self, pattern: &Glob, item: &str) -> bool {
        match self {
            Self::Literal => pattern.matches(item),
            Self::UnnormalizedUris => Resource::of(item)
                .map_or_else(|| pattern.matches(item), |uri| uri.matches_a_reading(pattern.as_str())),
            Self::LiteralOrigins => Resource::of(item).map_or_else(
                || pattern.matches(item),
                |uri| uri.matches_with_literal_origin(pattern.as_str()),
            ),
            Self::Uris => pattern.restricts(item),
        }
    }

    /// Whether a rule for `tools`, apart from `except`, applies to the item.
    pub fn covers(self, tools: &[Glob], except: &[Glob], item: &str) -> bool {
        tools.iter().any(|one| self.restricts(one, item)) && !except.iter().any(|one| self.allows(one, item))
    }
}
