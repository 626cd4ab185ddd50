//! Finds the credentials that are configured for upstreams.
//!
//! Upstreams also hold ordinary settings, such as `NODE_ENV=production`. Redacting those from a log is harmless, but
//! refusing a call for them is not. So unlike [`only1mcp_domain::redact::Secrets`], this selects values by name.

use std::collections::BTreeSet;
use std::sync::Arc;

use aho_corasick::{AhoCorasick, AhoCorasickKind, MatchKind};
use only1mcp_domain::model::{Detector, Transport, Upstream};

use crate::error::CompileError;
use crate::escapes::{LEVELS_MAX, unescape};
use crate::matches::Match;

/// Shorter values occur in ordinary text.
const SECRET_BYTES_MIN: usize = 8;
/// The least length of a URL's path segment that is taken for a key.
const PATH_KEY_BYTES_MIN: usize = 20;
/// A name that contains one of these holds a credential.
const SECRET_WORDS: [&str; 8] = ["auth", "cookie", "credential", "key", "pass", "pwd", "secret", "token"];
/// A name that ends with one of these describes a credential, as in `TOKEN_URL`.
const SETTING_WORDS: [&str; 16] = [
    "dir", "domain", "email", "endpoint", "file", "host", "_id", "-id", "method", "mode", "name", "path",
    "type", "uri", "url", "user",
];

pub(crate) struct UpstreamSecrets(AhoCorasick);

impl UpstreamSecrets {
    /// Returns `None` if the upstreams have no credentials.
    pub(crate) fn new(upstreams: &[Arc<Upstream>]) -> Result<Option<Self>, CompileError> {
        let mut all = BTreeSet::new();
        for secret in upstreams.iter().flat_map(|upstream| credentials(upstream)) {
            // Texts are searched after their escapes are decoded, which also changes a secret with a backslash.
            let forms = std::iter::successors(Some(secret.to_owned()), |form| unescape(form));
            all.extend(forms.take(LEVELS_MAX + 1).filter(|form| form.len() >= SECRET_BYTES_MIN));
        }
        if all.is_empty() {
            return Ok(None);
        }
        // A DFA would take a kilobyte for each byte of a secret.
        let automaton = AhoCorasick::builder()
            .kind(Some(AhoCorasickKind::ContiguousNFA))
            .match_kind(MatchKind::LeftmostLongest)
            .build(&all)?;
        Ok(Some(Self(automaton)))
    }

    pub(crate) fn find(&self, text: &str, found: &mut Vec<Match<'static>>) {
        let kind = Detector::UpstreamSecret.name();
        found.extend(self.0.find_iter(text).map(|hit| Match { kind, range: hit.range() }));
    }
}

fn credentials(upstream: &Upstream) -> Vec<&str> {
    let mut named: Vec<(&str, &str)> =
        upstream.headers.iter().map(|header| (header.name.as_str(), header.value.as_str())).collect();
    let mut all: Vec<&str> =
        upstream.handling.oauth.iter().map(|oauth| oauth.client_secret.as_str()).collect();
    match &upstream.transport {
        Transport::Http { url } => {
            named.push(("url", url.as_str()));
            all.extend(path_keys(url));
        }
        Transport::Stdio { args, env, .. } => {
            named.extend(env.iter().map(|(name, value)| (name.as_str(), value.as_str())));
            named.extend(options(args));
        }
    }
    for (name, value) in named {
        if value.contains("://") {
            all.extend(url_credentials(value));
        } else if is_secret_name(name) {
            all.push(without_scheme(value.trim()));
        }
    }
    all
}

/// Pairs each argument of a command with its name, which is empty for a positional one.
fn options(args: &[String]) -> impl Iterator<Item = (&str, &str)> {
    let previous = [""].into_iter().chain(args.iter().map(String::as_str));
    previous.zip(args).map(|(previous, argument)| match argument.split_once('=') {
        Some((name, value)) if name.starts_with('-') => (name, value),
        _ if previous.starts_with('-') && !previous.contains('=') && !argument.starts_with('-') => {
            (previous, argument.as_str())
        }
        _ => ("", argument.as_str()),
    })
}

fn is_secret_name(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    (name.ends_with("_pat") || SECRET_WORDS.iter().any(|word| name.contains(word)))
        && !SETTING_WORDS.iter().any(|word| name.ends_with(word))
}

/// Removes the scheme from a value such as `Bearer abc`.
fn without_scheme(value: &str) -> &str {
    let is_scheme =
        |word: &str| ["basic", "bearer", "token"].iter().any(|one| one.eq_ignore_ascii_case(word));
    value.split_once(' ').filter(|(scheme, _)| is_scheme(scheme)).map_or(value, |(_, rest)| rest.trim())
}

/// Returns a URL's password and the values of its secret query parameters.
fn url_credentials(url: &str) -> impl Iterator<Item = &str> {
    let (address, query) = url.split_once('?').unwrap_or((url, ""));
    let user = address.split('/').nth(2).and_then(|authority| authority.rsplit_once('@'));
    let password =
        user.and_then(|(user, _)| user.split_once(':')).filter(|(name, password)| name != password);
    let parameters = query.split('&').filter_map(|parameter| parameter.split_once('='));
    parameters.filter(|(name, _)| is_secret_name(name)).chain(password).map(|(_, value)| value)
}

/// Hosted servers often take their key as a segment of the path.
fn path_keys(url: &str) -> impl Iterator<Item = &str> {
    let segments = url.split('?').next().unwrap_or_default().split('/').skip(3);
    segments.filter(|segment| {
        segment.len() >= PATH_KEY_BYTES_MIN && segment.bytes().filter(u8::is_ascii_digit).count() > 1
    })
}
