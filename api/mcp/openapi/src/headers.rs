//! Selects the response headers that a caller sees: those needed to continue, and never a credential.

use std::collections::BTreeSet;

use http::{HeaderMap, HeaderName, HeaderValue};
use serde_json::Value;

use crate::document::{at, follow, members};
use crate::errors::Reason;
use crate::path::query_key;
use crate::reserved::{Reserved, fold};
use crate::schema::Schemas;

const ALWAYS: &str = "allow content-disposition content-location content-range deprecation etag last-modified link \
    location operation-location retry-after sunset x-next-page x-total x-total-count x-total-pages";
const CREDENTIAL_WORDS: &str = "access-token api-key api-token apikey auth-token authenticat authorization cookie \
    csrf id-token jwt password private-token refresh-token secret security-token session-id session-token \
    subject-token xsrf";

/// The folded names of the headers that any response of the operation declares.
pub(crate) fn declared(
    root: &Value,
    operation: &Value,
    budget: &mut Schemas<'_>,
) -> Result<BTreeSet<String>, Reason> {
    let mut names = BTreeSet::new();
    for (_, response) in members(at(operation, "responses")) {
        budget.spend(0)?;
        for (name, _) in members(at(follow(root, response).unwrap_or(&Value::Null), "headers")) {
            budget.spend(name.len())?;
            names.insert(fold(name));
        }
    }
    Ok(names)
}

pub(crate) struct Selection<'a> {
    pub declared: Option<&'a BTreeSet<String>>,
    pub reserved: &'a Reserved,
    /// The headers that the upstream is configured to send.
    pub configured: &'a [(HeaderName, HeaderValue)],
}

impl Selection<'_> {
    /// One `name: value` for each header that is shown.
    pub fn lines(&self, headers: &HeaderMap) -> Vec<String> {
        let shown = headers.iter().filter(|(name, _)| self.shows(name));
        shown.map(|(name, value)| format!("{name}: {}", self.redact(&value_text(value)))).collect()
    }

    fn shows(&self, name: &HeaderName) -> bool {
        let folded = fold(name.as_str());
        let is_wanted = ALWAYS.split(' ').any(|always| always == folded)
            || self.declared.is_some_and(|declared| declared.contains(&folded));
        is_wanted
            && folded != "content-encoding"
            && !self.is_credential(&folded)
            && !self.configured.iter().any(|(own, _)| own == name)
    }

    fn is_credential(&self, folded: &str) -> bool {
        self.reserved.is_credential_header(folded)
            || CREDENTIAL_WORDS.split(' ').any(|word| folded.contains(word))
    }

    /// Servers build `Link` and `Location` from the request's URL, which may hold an API key.
    fn redact(&self, value: &str) -> String {
        let (mut redacted, mut in_query) = (String::new(), false);
        for piece in value.split_inclusive(['?', '&', '#', '>']) {
            match piece.split_once('=') {
                Some((key, rest)) if in_query && self.reserved.is_credential_query(&query_key(key)) => {
                    redacted += &format!("{key}=REDACTED");
                    redacted.extend(rest.chars().last().filter(|end| "&#>".contains(*end)));
                }
                _ => redacted += piece,
            }
            in_query = piece.ends_with(['?', '&', '#']);
        }
        redacted
    }
}

/// UTF-8 if it is valid, else Latin-1.
pub(crate) fn value_text(value: &HeaderValue) -> String {
    let bytes = value.as_bytes();
    str::from_utf8(bytes).map_or_else(|_| bytes.iter().copied().map(char::from).collect(), str::to_owned)
}
