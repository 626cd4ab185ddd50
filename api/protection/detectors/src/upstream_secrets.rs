//! Finds the credentials that are configured for upstreams.
//!
//! Upstreams also hold ordinary settings, such as `NODE_ENV=production`. Redacting those from a log is harmless, but
//! refusing a call for them is not. So unlike [`only1mcp_domain::redact::Secrets`], this selects values by name,
//! and only those that are distinctive.

use std::collections::BTreeSet;
use std::sync::Arc;

use aho_corasick::{AhoCorasick, AhoCorasickKind, Input, MatchKind};
use only1mcp_content::{plain, unescape};
use only1mcp_domain::hash::sha256;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::model::{Detector, Transport, Upstream};
use only1mcp_domain::redact::{CredentialName, looks_generated, name_words};

use crate::error::CompileError;
use crate::formats::{is_word, mentions_credential};
use crate::matches::Match;
use crate::prefix_filter::PrefixFilter;

/// Shorter values occur in ordinary text.
const SECRET_BYTES_MIN: usize = 8;
/// The least length at which three words or more are a token.
const PASSPHRASE_BYTES_MIN: usize = 20;
/// The least length of a URL's path segment that is taken for a key.
const PATH_KEY_BYTES_MIN: usize = 20;
/// Up to this many secrets, the automaton has a faster filter of its own.
const FEW_SECRETS: usize = 64;
/// These mean a credential in `AUTHCODE`, but not in `AUTHOR`.
const STEMS: [&str; 8] = ["auth", "cookie", "credential", "key", "pass", "pwd", "secret", "token"];

/// A configured value that may be a credential.
pub(crate) struct Candidate<'u> {
    pub(crate) name: &'u str,
    pub(crate) class: CredentialName,
    pub(crate) value: &'u str,
}

impl Candidate<'_> {
    pub(crate) fn is_searched(&self) -> bool {
        self.class.is_distinctive(self.value) && !self.is_ordinary_phrase()
    }

    /// Whether the value names a resource or says that none is needed. People do choose a few words as a password.
    fn is_ordinary_phrase(&self) -> bool {
        let words: Vec<&str> = self.value.split([' ', '-', '_', '.']).collect();
        let is_short = words.len() == 2 || (words.len() > 2 && self.value.len() < PASSPHRASE_BYTES_MIN);
        let is_name = self.class != CredentialName::Password && !mentions_credential(self.value);
        is_short
            && words.iter().copied().all(is_word)
            && (is_name || matches!(words.first(), Some(&("no" | "not"))))
    }
}

/// Returns the settings that are named like credentials, but whose values would match ordinary text.
pub fn unsearched_settings(upstream: &Upstream) -> Vec<(&str, CredentialName)> {
    let skipped = candidates(upstream).into_iter().filter(|one| !one.value.is_empty() && !one.is_searched());
    // A path only says where a credential is.
    skipped
        .filter(|one| !one.value.contains('/'))
        .map(|one| (if one.name.is_empty() { "args" } else { one.name }, one.class))
        .collect()
}

pub(crate) struct UpstreamSecrets {
    /// Equal for equal secrets.
    pub(crate) digest: Digest,
    automaton: AhoCorasick,
    filter: Option<PrefixFilter>,
}

impl UpstreamSecrets {
    /// Returns `None` if the upstreams have no credentials.
    pub(crate) fn new(upstreams: &[Arc<Upstream>]) -> Result<Option<Self>, CompileError> {
        let mut all = BTreeSet::new();
        let candidates = upstreams.iter().flat_map(|upstream| candidates(upstream));
        for secret in candidates.filter(Candidate::is_searched).map(|one| one.value) {
            // Texts are searched after their escapes are decoded, which also changes a secret with a backslash.
            let forms = [secret.to_owned(), plain(secret).into_owned()].into_iter().chain(unescape(secret));
            all.extend(forms.filter(|form| form.len() >= SECRET_BYTES_MIN));
        }
        if all.is_empty() {
            return Ok(None);
        }
        // A DFA would take a kilobyte for each byte of a secret.
        let automaton = AhoCorasick::builder()
            .kind(Some(AhoCorasickKind::ContiguousNFA))
            .match_kind(MatchKind::LeftmostLongest)
            .build(&all)?;
        let filter = (all.len() > FEW_SECRETS).then(|| PrefixFilter::new(all.iter().map(String::as_bytes)));
        let digest = all.iter().fold(Digest::default(), |digest, one| sha256(&[&digest.0, one.as_bytes()]));
        Ok(Some(Self { digest, automaton, filter: filter.flatten() }))
    }

    pub(crate) fn find(&self, text: &str, found: &mut Vec<Match<'static>>) {
        let mut next = 0;
        while let Some(rest) = text.as_bytes().get(next..).filter(|rest| rest.len() >= SECRET_BYTES_MIN)
            && let Some(skipped) = self.filter.as_ref().map_or(Some(0), |filter| filter.find(rest))
            && let Some(hit) = self.automaton.find(Input::new(text).range(next + skipped..))
        {
            found.push(Match { kind: Detector::UpstreamSecret.name(), range: hit.range() });
            next = hit.end();
        }
    }
}

/// Returns the names and values of all that the upstream is given.
pub(crate) fn settings(upstream: &Upstream) -> Vec<(&str, &str)> {
    let mut named: Vec<(&str, &str)> =
        upstream.headers.iter().map(|header| (header.name.as_str(), header.value.as_str())).collect();
    named.extend(upstream.handling.oauth.iter().map(|oauth| ("client_secret", oauth.client_secret.as_str())));
    named.extend(upstream.urls().map(|url| ("url", url)));
    if let Transport::Stdio { args, env, .. } = &upstream.transport {
        named.extend(env.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        named.extend(options(args));
    }
    named
}

fn candidates(upstream: &Upstream) -> Vec<Candidate<'_>> {
    let in_path = |value| Candidate { name: "url", class: CredentialName::Token, value };
    let mut all: Vec<_> = upstream.urls().flat_map(path_keys).map(in_path).collect();
    for (name, value) in settings(upstream) {
        if value.contains("://") {
            all.extend(url_credentials(value).map(|(class, value)| Candidate { name, class, value }));
        } else if let Some(class) = classify(name, value) {
            all.push(Candidate { name, class, value: without_scheme(value.trim()) });
        } else if let Some((inner, value)) = value.split_once([':', '='])
            && matches!(name, "-e" | "--env" | "-H" | "--header")
            && let Some(class) = classify(inner, value)
        {
            all.push(Candidate { name: inner, class, value: without_scheme(value.trim()) });
        }
    }
    all
}

/// Lets the value decide where the name is unclear.
pub(crate) fn classify(name: &str, value: &str) -> Option<CredentialName> {
    let words = name_words(name);
    match CredentialName::of(name) {
        // A password that a person chose does not look generated.
        Some(CredentialName::Ambiguous) => {
            let is_password = |word: &String| CredentialName::of(word) == Some(CredentialName::Password);
            let is_chosen = value.contains(char::is_numeric)
                && value.contains(char::is_alphabetic)
                && (value.contains(['!', '#', '$', '%', '&', '*', '@', '^'])
                    || words.iter().any(is_password));
            Some(if is_chosen { CredentialName::Password } else { CredentialName::Ambiguous })
        }
        None => {
            // `TOKEN_TENANT2` is one of several tokens, and `KEY_ID` describes a key.
            let is_numbered = name.ends_with(char::is_numeric);
            let mut nouns = words.iter().rev().take(if is_numbered { words.len() } else { 1 });
            let has_stem = nouns.any(|word| STEMS.iter().any(|stem| word.contains(stem)));
            let is_id = words.last().is_some_and(|word| word.ends_with("id"));
            (has_stem && !is_id && looks_generated(value)).then_some(CredentialName::Ambiguous)
        }
        class => class,
    }
}

/// Pairs each argument of a command with its name, which is empty for a positional one.
pub(crate) fn options(args: &[String]) -> impl Iterator<Item = (&str, &str)> {
    let previous = [""].into_iter().chain(args.iter().map(String::as_str));
    previous.zip(args).map(|(previous, argument)| match argument.split_once('=') {
        Some((name, value)) if name.starts_with('-') => (name, value),
        _ if previous.starts_with('-') && !previous.contains('=') && !argument.starts_with('-') => {
            (previous, argument.as_str())
        }
        _ => ("", argument.as_str()),
    })
}

/// Removes the scheme from a value such as `Bearer abc`.
pub(crate) fn without_scheme(value: &str) -> &str {
    let is_scheme =
        |word: &str| ["basic", "bearer", "token"].iter().any(|one| one.eq_ignore_ascii_case(word));
    value.split_once(' ').filter(|(scheme, _)| is_scheme(scheme)).map_or(value, |(_, rest)| rest.trim())
}

/// Returns a URL's password and the values of its secret query parameters.
pub(crate) fn url_credentials(url: &str) -> impl Iterator<Item = (CredentialName, &str)> {
    let (address, query) = url.split_once('?').unwrap_or((url, ""));
    let user = address.split('/').nth(2).and_then(|authority| authority.rsplit_once('@'));
    let password =
        user.and_then(|(user, _)| user.split_once(':')).filter(|(name, password)| name != password);
    let parameters = query.split('&').filter_map(|parameter| parameter.split_once('='));
    let named = parameters.filter_map(|(name, value)| Some((classify(name, value)?, value)));
    named.chain(password.map(|(_, value)| (CredentialName::Password, value)))
}

/// Hosted servers often take their key as a segment of the path.
pub(crate) fn path_keys(url: &str) -> impl Iterator<Item = &str> {
    let segments = url.split('?').next().unwrap_or_default().split('/').skip(3);
    segments.filter(|segment| {
        // A name with a date, such as `sales-reports-2025-03`, has only words and short numbers.
        let is_word = |part: &str| {
            part.parse::<u16>().is_ok()
                || part.len() <= 2
                || (part.len() < 16 && part.bytes().all(|byte| byte.is_ascii_lowercase()))
        };
        segment.len() >= PATH_KEY_BYTES_MIN
            && !segment.split(['-', '_', '.']).all(is_word)
            && segment.bytes().filter(u8::is_ascii_digit).count() > 1
    })
}
