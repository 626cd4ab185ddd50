//! The results that need no request: pages by their words, and the pages of ids that are made of numbers.

use only1mcp_design::{format, icons};
use only1mcp_domain::decide::Reason;
use only1mcp_proto::admin as pb;

use super::results::Hit;
use crate::context::Context;
use crate::menu::{self, Entry, Section};
use crate::params::segment;
use crate::records::kind_title;

/// Words of a query that do not tell pages apart.
const FILLER: &str =
    "a an the to for of with in on up how do i add new create set change edit configure manage enable";

/// Returns whether each word of `query` occurs in `text`, in any case, as the API's searches do.
pub(super) fn has_words(text: &str, query: &str) -> bool {
    let text = text.to_lowercase();
    query.split_whitespace().all(|word| text.contains(&word.to_lowercase()))
}

/// Returns whether each significant word of `query`, or its singular, begins a word of `text`.
fn describes(text: &str, query: &str) -> bool {
    let words = |text: &str| -> Vec<String> {
        text.split(|letter: char| !letter.is_alphanumeric())
            .filter(|word| !word.is_empty())
            .map(str::to_lowercase)
            .collect()
    };
    let (known, mut wanted) = (words(text), words(query));
    let is_significant = |word: &String| !FILLER.split(' ').any(|filler| filler == word);
    if wanted.iter().any(is_significant) {
        wanted.retain(is_significant);
    }
    let is_known = |word: &String| {
        let stem = word.strip_suffix('s').filter(|stem| stem.len() > 2).unwrap_or(word);
        known.iter().any(|known| known.starts_with(stem))
    };
    !wanted.is_empty() && wanted.iter().all(is_known)
}

/// Those that match by their label come first.
fn entries(query: &str) -> Vec<(&'static Section, &'static Entry)> {
    let matches = |(_, entry): &(_, &Entry)| {
        describes(&format!("{} {} {}", entry.label, entry.path, entry.keywords), query)
    };
    let mut found: Vec<_> = menu::all().filter(matches).collect();
    found.sort_by_key(|(_, entry)| !describes(entry.label, query));
    found
}

pub(super) fn pages(ctx: &Context, query: &str) -> Vec<Hit> {
    let entries = entries(query);
    let page = |(section, entry): &(&Section, &Entry)| {
        Some(Hit::new(ctx.link(entry.path, &[])?, section.icon, entry.label, ""))
    };
    let list = |kind: &pb::list_kinds_response::Kind| {
        let (title, path) = (kind_title(&kind.name), format!("records/{}", segment(&kind.name)));
        if !describes(&format!("{title} {}", kind.name), query)
            || entries.iter().any(|(_, entry)| entry.path == path)
        {
            return None;
        }
        let note = format!("Advanced, {}", format::quantity(kind.count, "record", "records"));
        Some(Hit::new(ctx.link(&path, &[])?, icons::LuFileText, &title, &note))
    };
    entries.iter().filter_map(page).chain(ctx.kinds.iter().filter_map(list)).collect()
}

/// Returns the page of an event index, a cost record, a month or a node, or the refusals with a reason code.
pub(super) fn shortcuts(ctx: &Context, id: &str) -> Vec<Hit> {
    let page = numbered(id).and_then(|(path, title)| Some((ctx.link(&path, &[])?, title)));
    let reason =
        Reason::ALL.iter().find(|reason| reason.code().eq_ignore_ascii_case(id)).and_then(|reason| {
            Some((
                ctx.link("audit", &[("reason", reason.code())])?,
                format!("Refusals with the reason {}", reason.code()),
            ))
        });
    page.into_iter()
        .chain(reason)
        .map(|(url, title)| Hit::new(url, icons::LuArrowRight, &title, ""))
        .collect()
}

fn numbered(id: &str) -> Option<(String, String)> {
    if let Some(node) = id.to_lowercase().strip_prefix("node") {
        let node: u64 = node.trim_start_matches([' ', '-', ':']).parse().ok()?;
        return Some((format!("cluster/nodes/{node}"), format!("Open node {node}")));
    }
    let numbers: Option<Vec<u64>> =
        id.trim_start_matches('#').split('-').map(|part| part.parse().ok()).collect();
    match *numbers?.as_slice() {
        [index @ 1..=u64::MAX] => {
            Some((format!("audit/events/{index}"), format!("Open audit event {index}")))
        }
        [year @ 2000..=9999, month @ 1..=12] => Some((
            format!("statements/{year}-{month:02}"),
            format!("Open the statements of {year}-{month:02}"),
        )),
        // A cost record is `TIME-INDEX` or `TIME-INDEX-PART`.
        [time_ms, index] | [time_ms, index, _] if time_ms > u64::from(u32::MAX) => {
            Some((format!("audit/events/{index}"), format!("Open the event of cost record {id}")))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_words_find_their_page_first() {
        for (query, path) in [
            ("SSO", "sso"),
            ("set up OIDC", "sso"),
            ("Okta", "sso"),
            ("Slack", "notify"),
            ("MCP servers", "upstreams"),
            ("own keys", "keys"),
            ("invite a user", "invite"),
            ("rate-limits", "records/restriction"),
            ("2FA", "records/login_policy"),
            ("create API key", "keys"),
            ("add", "add-server"),
        ] {
            assert_eq!(entries(query).first().map(|(_, entry)| entry.path), Some(path), "{query}");
        }
        assert!(entries("zebra").is_empty() && entries("?").is_empty());
    }

    #[test]
    fn numeric_ids_have_a_page() {
        let path = |id| numbered(id).unwrap_or_default().0;
        assert_eq!(["#42", "1798000000000-42", "1798000000000-42-1"].map(path), ["audit/events/42"; 3]);
        assert_eq!(["2026-3", "Node 2"].map(path), ["statements/2026-03", "cluster/nodes/2"]);
        assert_eq!(["0", "2026-12-01", "nodes"].map(path), [""; 3]);
    }
}
