//! Credentials, framing and routing belong to the gateway: these are the names that a caller never sets.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::document::{at, cut, follow, members, text};

const HEADERS: &str = "accept accept-encoding authorization connection content-encoding content-length content-type \
    cookie expect forwarded host http2-settings keep-alive te trailer transfer-encoding upgrade via x-host \
    x-method-override x-real-ip x-rewrite-url";
const HEADER_PREFIXES: [&str; 4] = ["proxy-", "x-forwarded-", "x-http-method", "x-original-"];
pub(crate) const OVERRIDES_METHOD: &str = "leave out the field that overrides the method";
const METHOD_FIELDS: [&str; 4] = ["-method", "-httpmethod", "$httpmethod", "x-http-method-override"];

/// The names of a document's security schemes.
#[derive(Debug, Default)]
pub(crate) struct Reserved {
    headers: BTreeSet<String>,
    query: BTreeSet<String>,
}

impl Reserved {
    pub fn read(root: &Value) -> Self {
        let mut reserved = Self::default();
        let schemes = members(at(at(root, "components"), "securitySchemes"))
            .chain(members(at(root, "securityDefinitions")));
        for scheme in schemes.filter_map(|(_, scheme)| follow(root, scheme).ok()) {
            match (text(scheme, "in"), text(scheme, "type")) {
                ("header", _) => reserved.headers.insert(fold(text(scheme, "name"))),
                ("query", _) => reserved.query.insert(fold(text(scheme, "name"))),
                // A bearer token may come in the query too.
                (_, "http" | "oauth2" | "openIdConnect") => reserved.query.insert(fold("access_token")),
                _ => continue,
            };
        }
        reserved
    }

    pub fn header(&self, name: &str) -> bool {
        let name = fold(name);
        self.headers.contains(&name)
            || HEADERS.split(' ').any(|header| header == name)
            || HEADER_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
    }

    pub fn is_credential_header(&self, name: &str) -> bool {
        self.headers.contains(&fold(name))
    }

    pub fn is_credential_query(&self, name: &str) -> bool {
        among(&self.query, name)
    }

    pub fn query(&self, name: &str) -> bool {
        overrides_method(name) || self.is_credential_query(name)
    }
}

pub(crate) fn overrides_method(name: &str) -> bool {
    METHOD_FIELDS.contains(&fold(name).as_str())
}

/// Whether `name` is one of the folded names, or a member of one, as `key[0]` is of `key`.
pub(crate) fn among(names: &BTreeSet<String>, name: &str) -> bool {
    let name = fold(name);
    names.contains(&name) || name.split_once('[').is_some_and(|(stem, _)| names.contains(stem))
}

/// One spelling for all that some servers take for the same name.
pub(crate) fn fold(name: &str) -> String {
    cut(name.trim(), 256).to_ascii_lowercase().replace(['_', '.', ' '], "-")
}
