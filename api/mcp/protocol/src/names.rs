//! The names under which clients see the items of upstreams: `upstream__name` and `upstream+uri`.
//!
//! The changed URI must stay valid, so its scheme must begin with a letter (RFC 3986, 3.1). A URI of the scheme `ui`
//! keeps that scheme, since clients show nothing else as a user interface (MCP Apps). So there are these forms:
//!
//! | the upstream's own | as clients see it |
//! |---|---|
//! | `file:///a` of `files` | `files+file:///a` |
//! | `file:///a` of `7files` | `u.7files+file:///a` |
//! | `ui://board/a` of either | `ui://files+board/a`, `ui://7files+board/a` |
//! | `notes/a`, which is no valid URI | `files+:notes/a` |
//! | `https://example.com/a` in a link or a list | the same |
//!
//! The first form is accepted for every upstream and URI, because clients may have stored it.

use only1mcp_domain::ids::UpstreamId;
use url::Url;

/// Upstream ids can contain neither separator, so the first separator ends the id.
const NAME_SEPARATOR: &str = "__";
const URI_SEPARATOR: char = '+';
/// The prefix of an id that begins with a digit. Ids contain no dot, so the prefix cannot be part of one.
const LETTER_FIRST: &str = "u.";
const UI: &str = "ui://";

pub fn expose_name(upstream: &UpstreamId, own: &str) -> String {
    [upstream.as_str(), NAME_SEPARATOR, own].concat()
}

pub fn expose_uri(upstream: &UpstreamId, own: &str) -> String {
    if let Some(rest) = own.strip_prefix(UI) {
        return format!("{UI}{upstream}{URI_SEPARATOR}{rest}");
    }
    let first = if upstream.as_str().starts_with(|c: char| c.is_ascii_digit()) { LETTER_FIRST } else { "" };
    let exposed = format!("{first}{upstream}{URI_SEPARATOR}{own}");
    // Some clients reject a whole list for one URI that they cannot parse. They do not parse templates.
    if !own.starts_with(':') && (own.contains('{') || Url::parse(&exposed).is_ok()) {
        return exposed;
    }
    format!("{first}{upstream}{URI_SEPARATOR}:{own}")
}

/// Does the same for a URI that clients may also open or show by themselves.
pub fn expose_link(upstream: &UpstreamId, own: &str) -> String {
    if web_address(own).is_some() { own.to_owned() } else { expose_uri(upstream, own) }
}

/// Returns an `http` or `https` URI in the form to which clients normalize it. `None` for other URIs, and for a template
/// that leaves its host open.
pub fn web_address(uri: &str) -> Option<String> {
    uri.get(..4).filter(|start| start.eq_ignore_ascii_case("http"))?;
    let url = Url::parse(uri).ok()?;
    (matches!(url.scheme(), "http" | "https") && !url.authority().contains('{')).then(|| url.into())
}

/// Returns the upstream's id and its own name for the item. `None` if the name has no valid prefix.
pub fn split_name(exposed: &str) -> Option<(UpstreamId, &str)> {
    // An id contains no underscore.
    let (upstream, rest) = exposed.split_at_checked(exposed.bytes().position(|byte| byte == b'_')?)?;
    Some((UpstreamId::new(upstream).ok()?, rest.strip_prefix(NAME_SEPARATOR)?))
}

/// Returns the upstream's id and its own URI for a resource. Accepts every form with a prefix.
pub fn split_uri(exposed: &str) -> Option<(UpstreamId, String)> {
    let (scheme, rest) = match exposed.strip_prefix(UI) {
        Some(rest) => (UI, rest),
        None => ("", exposed.strip_prefix(LETTER_FIRST).unwrap_or(exposed)),
    };
    let (upstream, own) = rest.split_once(URI_SEPARATOR)?;
    let own = own.strip_prefix(':').filter(|_| scheme.is_empty()).unwrap_or(own);
    Some((UpstreamId::new(upstream).ok()?, format!("{scheme}{own}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exposed_names_can_be_split_again() {
        let id = UpstreamId::new("files-2").unwrap();
        for own in ["read", "a__b", "_x", "", "git+ssh"] {
            assert_eq!(split_name(&expose_name(&id, own)), Some((id.clone(), own)));
        }
        for id in ["files-2", "7files", "u", "ui", "42"].map(|id| UpstreamId::new(id).unwrap()) {
            for own in
                ["file:///a+b", "git+ssh://h/p", "x:{+path}", "ui://board/a+b", "ui://{id}", "u.a+b:c", "a"]
            {
                assert_eq!(
                    split_uri(&expose_uri(&id, own)),
                    Some((id.clone(), own.to_owned())),
                    "{id} {own}"
                );
                let stored = format!("{id}+{own}");
                assert_eq!(split_uri(&stored), Some((id.clone(), own.to_owned())), "{stored}");
            }
        }
    }

    #[test]
    fn names_without_a_valid_prefix_are_not_split() {
        for name in ["echo", "__echo", "Big__echo", "a b__c"] {
            assert_eq!(split_name(name), None, "{name}");
        }
        for uri in ["file:///x", "+file:///x", "file:///x+y", "Big+file:///x", "ui://board/a", "ui://a/b+c"] {
            assert_eq!(split_uri(uri), None, "{uri}");
        }
    }

    #[test]
    fn exposed_uris_are_valid_and_keep_ui_schemes() {
        let exposed = |id: &str, own: &str| expose_uri(&UpstreamId::new(id).unwrap(), own);
        assert_eq!(exposed("files", "file:///a"), "files+file:///a");
        assert_eq!(exposed("7files", "file:///a"), "u.7files+file:///a");
        assert_eq!(exposed("7files", "ui://board/a"), "ui://7files+board/a");
        for id in ["files", "7files", "0-a"] {
            for own in ["file:///a", "https://example.com/", "ui://a", "notes/a", "db://host:table/a", ":a"] {
                let uri = exposed(id, own);
                assert!(Url::parse(&uri).is_ok(), "{uri}");
                assert_eq!(split_uri(&uri).unwrap().1, own);
            }
        }
    }
}
