//! Keeps pasted secrets out of URLs, and so out of browser histories, proxies' logs and the audit trail.
//!
//! The script posts a filter form to [`submit`], which leads to the filtered page. A URL that has a secret nevertheless is
//! redirected before anything reads it.

use std::sync::LazyLock;

use only1mcp_detectors::DetectorSet;
use only1mcp_domain::model::Detector;
use only1mcp_domain::secret::without_secret;
use url::form_urlencoded;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::params::Params;
use crate::reply::{Outcome, Reply};
use crate::sso::REPORT_PARAM;
use crate::widgets::PAGE_PARAM;

/// Replaces a secret. An empty filter would match everything.
pub(crate) const PLACEHOLDER: &str = "[secret removed]";
/// The parameters that take free words. Others take ids, and those of an identity provider can look random.
const FREE_TEXT: [&str; 2] = ["q", "key"];
/// No secret that can be recognized is shorter.
const SECRET_BYTES_MIN: usize = 16;
/// A shorter word does not show whether it is random.
const RANDOM_BYTES_MIN: usize = 24;

static DETECTORS: LazyLock<Option<DetectorSet>> = LazyLock::new(|| {
    use Detector::{AuthorizationHeader, GatewayKey, Jwt, PrivateKey, UrlPassword, VendorKey};
    DetectorSet::new(&[VendorKey, PrivateKey, GatewayKey, Jwt, UrlPassword, AuthorizationHeader], &[], &[])
        .ok()
});

/// Returns the id of a pasted API key, [`PLACEHOLDER`] for a secret of another known format, or else `text`.
pub(crate) fn redact(text: &str) -> &str {
    let text = without_secret(text);
    let is_secret = text.len() >= SECRET_BYTES_MIN
        && (["o1j_", "whsec_", "secret=", "PRIVATE KEY"].iter().any(|mark| text.contains(mark))
            || DETECTORS.as_ref().is_none_or(|detectors| !detectors.find(text).is_empty()));
    if is_secret { PLACEHOLDER } else { text }
}

/// Returns whether `text` has a long word that changes between digits, upper and lower case more often than names do.
fn looks_random(text: &str) -> bool {
    text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"+/-_~.".contains(letter)).any(|word| {
        let letters: Vec<u8> = word.bytes().filter(u8::is_ascii_alphanumeric).collect();
        let is_change = |(a, b): &(&u8, &u8)| {
            a.is_ascii_digit() != b.is_ascii_digit() || (a.is_ascii_lowercase() && b.is_ascii_uppercase())
        };
        let changes = letters.iter().zip(letters.iter().skip(1)).filter(is_change).count();
        letters.len() >= RANDOM_BYTES_MIN
            && letters.iter().any(u8::is_ascii_uppercase)
            && letters.iter().any(u8::is_ascii_lowercase)
            && changes * 4 > letters.len()
    })
}

fn redact_param<'p>((name, value): (&'p str, &'p str)) -> (&'p str, &'p str) {
    // The console's own tokens.
    if [PAGE_PARAM, REPORT_PARAM].contains(&name) || name.starts_with('_') {
        return (name, value);
    }
    let value = redact(value);
    (name, if FREE_TEXT.contains(&name) && looks_random(value) { PLACEHOLDER } else { value })
}

fn redacted_url(path: &str, query: &Params) -> String {
    match form_urlencoded::Serializer::new(String::new())
        .extend_pairs(query.iter().map(redact_param))
        .finish()
    {
        query if query.is_empty() => path.to_owned(),
        query => format!("{path}?{query}"),
    }
}

/// Returns the URL without its secrets, if it has any.
pub(crate) fn replacement(path: &str, query: &Params) -> Option<String> {
    query.iter().any(|param| redact_param(param) != param).then(|| redacted_url(path, query))
}

/// Leads to the page `to` with `query`.
pub(crate) fn submit(ctx: &Context) -> Outcome {
    let path = ctx.form.get("to").strip_prefix(&ctx.url("")).and_then(|path| ctx.return_url(path));
    let query = Params::parse(ctx.form.raw("query").as_bytes());
    Reply::redirect(redacted_url(&path.ok_or(ConsoleError::NotFound)?, &query), "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_replaced_and_a_key_becomes_its_id() {
        let random = "x7Qp2LmZ9vB4tK1sW8dR3nYc6HjF0gUa5EoT";
        for secret in [
            random.to_owned(),
            format!("Authorization: Bearer {random}"),
            format!("ghp_{random}"),
            format!("whsec_{}", "a".repeat(43)),
            format!("https://gateway.example/t/acme/invitation?person=p&secret={}", "a".repeat(43)),
            "postgres://app:Tr0ub4dor3x@db.internal/app".to_owned(),
        ] {
            assert_eq!(redact_param(("q", &secret)).1, PLACEHOLDER, "{secret}");
        }
        let query = Params::parse(format!("status=&item=o1_k0123456789abcdef_{random}").as_bytes());
        assert_eq!(replacement("/a", &query).unwrap(), "/a?status=&item=k0123456789abcdef");
        assert_eq!(
            replacement("/a", &Params::parse(format!("page={random}&principal={random}").as_bytes())),
            None
        );
    }

    #[test]
    fn names_and_ids_stay() {
        for text in [
            "atlassian__getJiraIssueRemoteIssueLinksByIdV2",
            "meta-llama/Llama-3.1-70B-Instruct-Turbo",
            "person-0a1b2c3d4e5f6a7b8c9d0e1f2a3b4c5d",
            "3F2B8C1E-1A1B-4C2D-8E3F-0A1B2C3D4E5F",
            "Zoë.Müller-Lüdenscheidt@Example.com",
            PLACEHOLDER,
        ] {
            assert_eq!(redact_param(("q", text)).1, text);
        }
    }
}
