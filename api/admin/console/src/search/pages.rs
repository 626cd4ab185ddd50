//! The results that need no request: pages and kinds of records by their name, and audit events by their index or call id.

use only1mcp_design::{Icon, format, icons};
use only1mcp_domain::ids::CallId;
use only1mcp_proto::admin as pb;

use super::results::Hit;
use crate::layout;
use crate::params::segment;
use crate::records::kind_title;
use crate::visit::Visit;

/// The pages that are not in the menu, as path, title and icon.
static OTHER_PAGES: [(&str, &str, Icon); 13] = [
    ("me/access", "Request access", icons::LuHand),
    ("me/connect", "Connect a client", icons::LuPlug),
    ("me/keys", "My keys", icons::LuKeyRound),
    ("me/logins", "My logins", icons::LuLogIn),
    ("me/spend", "My spend", icons::LuCoins),
    ("me/calls", "My calls", icons::LuHistory),
    ("approvals/history", "History of approvals", icons::LuHistory),
    ("people/-/new", "Add a person or service account", icons::LuUserPlus),
    ("models/-/new", "Add a model provider", icons::LuPlus),
    ("groups", "Groups", icons::LuUsersRound),
    ("playground", "Playground", icons::LuPlay),
    ("audit/live", "Live audit events", icons::LuScrollText),
    ("dashboards", "Dashboards", icons::LuChartColumn),
];

/// Returns whether each word of `query` occurs in `text`, in any case, as the API's searches do.
pub(super) fn has_words(text: &str, query: &str) -> bool {
    let text = text.to_lowercase();
    query.split_whitespace().all(|word| text.contains(&word.to_lowercase()))
}

pub(super) fn pages(visit: &Visit, query: &str) -> Vec<Hit> {
    let menu: Vec<_> =
        layout::menu(visit).into_iter().map(|(path, entry)| (path, entry.label, entry.icon)).collect();
    let others = OTHER_PAGES.iter().filter(|(path, ..)| menu.iter().all(|(listed, ..)| listed != path));
    let found =
        menu.iter().chain(others).filter(|(path, title, _)| has_words(&format!("{title} {path}"), query));
    found.filter_map(|(path, title, icon)| Some(Hit::new(visit.link(path, &[])?, icon, title, ""))).collect()
}

pub(super) fn kinds(visit: &Visit, query: &str) -> Vec<Hit> {
    let hit = |kind: &pb::list_kinds_response::Kind| {
        let (title, url) =
            (kind_title(&kind.name), visit.link(&format!("records/{}", segment(&kind.name)), &[])?);
        let count = format::quantity(kind.count, "record", "records");
        has_words(&format!("{title} {}", kind.name), query)
            .then(|| Hit::new(url, icons::LuFileText, &title, &count))
    };
    visit.kinds.iter().filter_map(hit).collect()
}

pub(super) fn audit(visit: &Visit, query: &str) -> Vec<Hit> {
    let index = query.trim_start_matches('#').parse::<u64>().ok().filter(|index| *index > 0);
    let event = index.map(|index| (format!("audit/events/{index}"), format!("Open audit event {index}")));
    let call = CallId::parse_hex(&query.to_lowercase())
        .map(|id| (format!("audit/calls/{id}"), format!("Open call {id}")));
    let hit = |(path, title): (String, String)| {
        Some(Hit::new(visit.link(&path, &[])?, icons::LuScrollText, &title, ""))
    };
    call.or(event).and_then(hit).into_iter().collect()
}
