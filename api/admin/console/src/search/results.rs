//! The page of search results.

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Field, Icon, Table, icon, icons};
use only1mcp_text::visible;

use super::{pages, sources};
use crate::error::ConsoleError;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::visit::Visit;
use crate::widgets::{deferred, panel};

/// The characters of a description that are shown.
const NOTE_CHARS_MAX: usize = 200;

pub(super) struct Hit {
    url: String,
    icon: Icon,
    title: String,
    note: String,
}

impl Hit {
    pub(super) fn new(url: String, icon: Icon, title: &str, note: &str) -> Self {
        let note: String = note.lines().next().unwrap_or_default().chars().take(NOTE_CHARS_MAX).collect();
        Self { url, icon, title: visible(title), note: visible(&note) }
    }
}

#[derive(Default)]
pub(super) struct Hits {
    pub(super) list: Vec<Hit>,
    /// The URL of the whole list, if there may be more.
    pub(super) more: Option<String>,
}

impl Hits {
    /// A table, so that the keys `j` and `k` move through the results. Nothing if there are none.
    fn card(&self, title: &str) -> Markup {
        if self.list.is_empty() && self.more.is_none() {
            return Markup::default();
        }
        let mut table = Table::new(title).column("Result");
        for hit in &self.list {
            table.push([html! {
                a href=(hit.url) { (icon(hit.icon)) span { bdi { (hit.title) } span.subtext.clamp { (hit.note) } } }
            }]);
        }
        let more = html! { @if let Some(url) = &self.more { a.button.small href=(url) aria-label={ "More " (title) } { "More" } } };
        html! { (Card::new(title).action(more).flush(html! { div.hits { (table) } })) }
    }
}

fn nothing_found() -> Markup {
    let text = "Check the spelling, or try fewer words. The search covers only what your roles let you see.";
    html! { (panel(Empty::new(icons::LuSearchX, "No results", text))) }
}

async fn find(visit: &Visit, query: &str) -> Result<Markup, ConsoleError> {
    let (people, roles, upstreams) = tokio::try_join!(
        Box::pin(sources::people(visit, query)),
        Box::pin(sources::roles(visit, query)),
        Box::pin(sources::upstreams(visit, query)),
    )?;
    let groups = [
        ("Audit log", Hits { list: pages::audit(visit, query), more: None }),
        ("Pages", Hits { list: pages::pages(visit, query), more: None }),
        ("People and service accounts", people),
        ("Roles", roles),
        ("Upstreams", upstreams),
        ("Configuration", Hits { list: pages::kinds(visit, query), more: None }),
    ];
    let cards = html! { @for (title, hits) in &groups { (hits.card(title)) } };
    // Only the last part to arrive knows whether there are no results at all.
    let alone = if cards.0.is_empty() { "true" } else { "" };
    Ok(match visit.link("search/tools", &[("q", query), ("alone", alone)]) {
        Some(url) => html! { (cards) (deferred("tools", &url)) },
        None if cards.0.is_empty() => nothing_found(),
        None => cards,
    })
}

pub(super) async fn show(visit: &Visit) -> Outcome {
    let query = visit.query.get("q");
    let results = if query.is_empty() {
        let text = "Find pages, people, roles, upstreams, tools and kinds of records, or open an audit event by its index or \
                    call ID. Press / on any page to start.";
        html! { (panel(Empty::new(icons::LuSearch, "Search the console", text))) }
    } else {
        find(visit, query).await?
    };
    let form = html! {
        form.filters.search-form method="get" action=(visit.url("search")) {
            (Field::input("search", "q", "Search for").value(query))
            button.button.primary { "Search" }
        }
    };
    Page::new("Search").add(html! { div.stack.narrow { (form) (results) } }).reply()
}

pub(super) async fn tools(visit: &Visit) -> Outcome {
    let card = sources::tools(visit, visit.query.get("q")).await?.card("Tools");
    let is_alone = !visit.query.get("alone").is_empty();
    Ok(Reply::Fragment(if card.0.is_empty() && is_alone { nothing_found() } else { card }))
}
