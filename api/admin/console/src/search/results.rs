//! The page of search results.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Field, Icon, Table, icon, icons};
use only1mcp_domain::limits::LABEL_BYTES_MAX;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::{events, pages, pasted, records, sources};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::redaction::{PLACEHOLDER, redact};
use crate::reply::{Outcome, Reply};
use crate::session::CSRF_FIELD;
use crate::widgets::{deferred, panel};

/// The characters of a description that are shown.
const NOTE_CHARS_MAX: usize = 200;
/// Holds a submitted query, encrypted, because a pasted password cannot be recognized. Links can use `q`.
const ENCRYPTED_PARAM: &str = "_q";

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

fn nothing_found(ctx: &Context, query: &str) -> Markup {
    let text = "Check the spelling, or try fewer words. The search covers only what your roles let you see.";
    let audit = ctx.link("audit", &[("show", "all")]);
    let further = html! {
        @if let Some(url) = audit { a.button href=(url) { "Open the audit trail" } }
        @else if pasted::is_generated(query) { (ctx.link_button("me/calls", "", "Look in my recent calls")) }
    };
    html! { (panel(Empty::new(icons::LuSearchX, "No results", text).action(further))) }
}

async fn find(ctx: &Context, query: &str) -> Result<Markup, ConsoleError> {
    let (people, roles, upstreams, keys, records) = tokio::try_join!(
        Box::pin(sources::people(ctx, query)),
        Box::pin(sources::roles(ctx, query)),
        Box::pin(sources::upstreams(ctx, query)),
        Box::pin(sources::keys(ctx, query)),
        Box::pin(records::find(ctx, query)),
    )?;
    let pages = pages::shortcuts(ctx, query).into_iter().chain(pages::pages(ctx, query)).collect();
    let mut groups = [
        ("Pages", Hits { list: pages, more: None }),
        ("People and service accounts", people),
        ("Roles", roles),
        ("Upstreams", upstreams),
        ("API keys", keys),
        ("Records", records),
    ];
    let mut seen = BTreeSet::new();
    for (_, hits) in &mut groups {
        hits.list.retain(|hit| seen.insert((hit.url.clone(), hit.title.clone())));
    }
    let cards = html! { @for (title, hits) in &groups { (hits.card(title)) } };
    // Only the last part to arrive knows whether there are no results at all.
    let alone = if cards.0.is_empty() { "true" } else { "" };
    Ok(match ctx.link("search/tools", &[(ENCRYPTED_PARAM, &encrypted(ctx, query)), ("alone", alone)]) {
        Some(url) => html! { (cards) (deferred("more results", &url)) },
        None if cards.0.is_empty() => nothing_found(ctx, query),
        None => cards,
    })
}

fn encrypted(ctx: &Context, query: &str) -> String {
    ctx.cipher.encrypt(&query).unwrap_or_default()
}

fn normalized(ctx: &Context, text: &str) -> String {
    let mut query = pasted::id_in(redact(text), &ctx.tenant);
    // The audit trail takes the shortest query of all sources.
    query.truncate(query.floor_char_boundary(LABEL_BYTES_MAX));
    query
}

fn query_of(ctx: &Context) -> String {
    ctx.cipher.decrypt(ctx.query.get(ENCRYPTED_PARAM)).unwrap_or_else(|| normalized(ctx, ctx.query.get("q")))
}

pub(super) fn submit(ctx: &Context) -> Outcome {
    let query = encrypted(ctx, &normalized(ctx, ctx.form.get("q")));
    Reply::redirect(ctx.url_with("search", &[(ENCRYPTED_PARAM, &query)]), "")
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let query = query_of(ctx);
    let results = match query.as_str() {
        "" => {
            let text = "Find pages, people, keys, tools and records by name, or paste any ID, refusal or receipt. Press / on \
                        any page to start.";
            html! { (panel(Empty::new(icons::LuSearch, "Search the console", text))) }
        }
        PLACEHOLDER => {
            let text = "It was discarded. Stored secrets cannot be searched; look for the name of the record instead.";
            html! { (panel(Empty::new(icons::LuKeyRound, "That looks like a secret", text))) }
        }
        query => find(ctx, query).await?,
    };
    let form = html! {
        form.filters.search-form method="post" action=(ctx.url("search")) autocomplete="off" data-no-draft {
            input type="hidden" name=(CSRF_FIELD) value=(ctx.session.csrf_token());
            (Field::input("search", "q", "Search for").value(&query))
            button.button.primary { "Search" }
        }
    };
    Page::new("Search").add(html! { div.stack.narrow { (form) (results) } }).reply()
}

/// The results that can take seconds: tools and audit events.
pub(super) async fn slow_part(ctx: &Context) -> Outcome {
    let query = query_of(ctx);
    let events = async {
        // The trail records what it is searched for, and other text could be a password.
        match ctx.may(&pb::audit_methods::QUERY_AUDIT) && pasted::is_generated(&query) {
            true => events::card(ctx, &query).await,
            false => Ok(Markup::default()),
        }
    };
    let (tools, events) = tokio::join!(Box::pin(sources::tools(ctx, &query)), Box::pin(events));
    let parts = [tools.map(|tools| tools.card("Tools")).map_err(ConsoleError::from), events];
    let cards = html! { @for part in parts { (part.unwrap_or_else(|error| error.callout())) } };
    let is_alone = !ctx.query.get("alone").is_empty();
    Ok(Reply::Fragment(if cards.0.is_empty() && is_alone { nothing_found(ctx, &query) } else { cards }))
}
