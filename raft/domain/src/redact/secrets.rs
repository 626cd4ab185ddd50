//! Removes the secrets of an upstream, whole or in parts, from its responses and its process's output.

use std::collections::BTreeSet;

use crate::model::{Transport, Upstream};
use crate::redact::{REDACTED, is_plain};

/// Shorter values are removed only where they stand alone, because a value such as `1` occurs in every number.
const ANYWHERE_BYTES_MIN: usize = 4;
/// The least length of a part of a value (of an address, of a text of several lines) that is a secret by itself.
const PART_BYTES_MIN: usize = 8;

pub struct Secrets(Vec<String>);

impl Secrets {
    /// The secrets that nobody may see: the values of headers and of environment variables.
    pub fn stored(upstream: &Upstream) -> Self {
        Self::new(stored_values(upstream), [].into_iter())
    }

    /// The secrets that nobody may see, and those that [`Transport::redacted`] hides from users who may not change the
    /// upstream.
    pub fn all(upstream: &Upstream) -> Self {
        match &upstream.transport {
            Transport::Http { .. } => {
                Self::new(stored_values(upstream), upstream.urls().flat_map(hidden_parts))
            }
            Transport::Stdio { command, args, .. } => {
                let words = command.split_whitespace().skip(1).chain(args.iter().map(String::as_str));
                Self::new(stored_values(upstream).chain(words.filter(|word| !is_flag(word))), [].into_iter())
            }
        }
    }

    /// `values` are split into parts, `parts` are secrets as they are.
    fn new<'v>(values: impl Iterator<Item = &'v str>, parts: impl Iterator<Item = &'v str>) -> Self {
        let mut all: BTreeSet<&str> = parts.collect();
        for value in values.map(str::trim) {
            all.insert(value);
            // `--key=value`, `Bearer value`
            all.extend(value.split_once(['=', ' ', '\t', '\n']).map(|(_, rest)| rest.trim()));
            let separates = |c: char| c.is_whitespace() || "\"',;=&?:@{}[]".contains(c);
            all.extend(value.split(separates).filter(|part| part.len() >= PART_BYTES_MIN));
            all.extend(password(value));
        }
        all.remove("");
        let mut all: Vec<String> = all.into_iter().map(str::to_owned).collect();
        // Longest first: a short secret may be part of a long one, and removing it first would leave the rest.
        all.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        Self(all)
    }

    pub fn redact(&self, text: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, secret| {
            if secret.len() >= ANYWHERE_BYTES_MIN {
                text.replace(secret, REDACTED)
            } else {
                remove_standalone(&text, secret)
            }
        })
    }
}

fn stored_values(upstream: &Upstream) -> impl Iterator<Item = &str> {
    let env = match &upstream.transport {
        Transport::Http { .. } => None,
        Transport::Stdio { env, .. } => Some(env.values()),
    };
    let client =
        upstream.handling.oauth.iter().map(|oauth| &oauth.client_secret).filter(|secret| !secret.is_empty());
    upstream
        .headers
        .iter()
        .map(|header| &header.value)
        .chain(env.into_iter().flatten())
        .chain(client)
        .map(String::as_str)
}

/// `-v`, `--verbose`: the name of an option, which every usage text repeats.
fn is_flag(word: &str) -> bool {
    match word.strip_prefix("--") {
        Some(name) => name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-'),
        None => word.starts_with('-') && word.len() == 2,
    }
}

/// Returns all parts of an address but its host and usual words.
fn hidden_parts(url: &str) -> impl Iterator<Item = &str> {
    let rest = url.split_once("://").map_or("", |(_, rest)| rest);
    // The first is the host.
    let parts = rest.split(['/', '?', '#', '&', '=']).skip(1);
    parts.filter(|part| part.len() >= ANYWHERE_BYTES_MIN && !is_plain(part)).chain(password(url))
}

/// Returns the password of an address such as `scheme://user:password@host`.
fn password(url: &str) -> Option<&str> {
    let (authority, _) = url.split_once("://")?.1.split_once('@')?;
    let (_, password) = authority.split_once(':')?;
    (!authority.contains('/')).then_some(password)
}

/// Removes `word` where no letter or digit is next to it.
fn remove_standalone(text: &str, word: &str) -> String {
    let (mut out, mut rest, mut before) = (String::with_capacity(text.len()), text, None::<char>);
    while let Some((head, tail)) = rest.split_once(word) {
        out.push_str(head);
        let left = head.chars().next_back().or(before);
        let touches = [left, tail.chars().next()].into_iter().flatten().any(char::is_alphanumeric);
        out.push_str(if touches { word } else { REDACTED });
        before = word.chars().next_back();
        rest = tail;
    }
    out + rest
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::redact::tests::{stdio, upstream};

    #[test]
    fn secrets_are_removed_whole_and_in_parts() {
        let values = [
            "s3cret",
            "--token=abcd",
            "Bearer eyJhb",
            "postgres://app:hunter2@db.example/x",
            "-----BEGIN KEY-----\nMIIEvQIBADANBg\n-----END KEY-----",
            "42",
        ];
        let secrets = Secrets::new(values.into_iter(), [].into_iter());
        for (text, expected) in [
            ("key s3cret!", "key [redacted]!"),
            ("argv: --token=abcd", "argv: [redacted]"),
            ("token 'abcd'", "token '[redacted]'"),
            ("eyJhb is no Bearer token", "[redacted] is no Bearer token"),
            ("login of app with hunter2", "login of app with [redacted]"),
            ("bad line MIIEvQIBADANBg", "bad line [redacted]"),
            ("pin 42, line 142, 42", "pin [redacted], line 142, [redacted]"),
            ("nothing of it", "nothing of it"),
        ] {
            assert_eq!(secrets.redact(text), expected);
        }
    }

    #[test]
    fn short_values_and_parts_are_removed_only_alone() {
        let (long, short) = ("k".repeat(ANYWHERE_BYTES_MIN), "m".repeat(ANYWHERE_BYTES_MIN - 1));
        let secrets = Secrets::new([long.as_str(), short.as_str()].into_iter(), [].into_iter());
        assert_eq!(secrets.redact(&format!("x{long}")), "x[redacted]");
        assert_eq!(secrets.redact(&format!("x{short} {short}")), format!("x{short} [redacted]"));
        let (part, shorter) = ("p".repeat(PART_BYTES_MIN), "q".repeat(PART_BYTES_MIN - 1));
        let value = format!("a,{part},{shorter},z");
        let text =
            Secrets::new([value.as_str()].into_iter(), [].into_iter()).redact(&format!("{part} {shorter}"));
        assert_eq!(text, format!("[redacted] {shorter}"));
    }

    #[test]
    fn arguments_and_addresses_are_hidden_on_request() {
        let program = upstream(stdio("server", &["--token=ARGKEY", "-v"]));
        let text = "server -v: --token=ARGKEY (ARGKEY, ENVKEY, HEADKEY) is refused";
        let to_some = "server -v: [redacted] ([redacted], [redacted], [redacted]) is refused";
        assert_eq!(Secrets::all(&program).redact(text), to_some);
        let to_all = "server -v: --token=ARGKEY (ARGKEY, [redacted], [redacted]) is refused";
        assert_eq!(Secrets::stored(&program).redact(text), to_all);
        let url = "https://user:PASSKEY@h.example/s/PATHKEY/mcp?k=QUERYKEY";
        let hosted = upstream(Transport::Http { url: url.into() });
        let text = "nothing at /s/PATHKEY/mcp?k=QUERYKEY of h.example for PASSKEY";
        let shown = "nothing at /s/[redacted]/mcp?k=[redacted] of h.example for [redacted]";
        assert_eq!(Secrets::all(&hosted).redact(text), shown);
    }
}
