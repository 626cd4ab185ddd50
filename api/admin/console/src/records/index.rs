//! The kinds of records that the caller may read, in groups.

use maud::{Markup, html};
use only1mcp_design::{Card, format};

use super::catalog::GROUPS;
use super::kind::RecordKind;
use crate::page::Page;
use crate::reply::Outcome;
use crate::text::with_code;
use crate::visit::Visit;

pub(super) fn show(visit: &Visit) -> Outcome {
    let readable = visit.kinds.iter().filter(|kind| kind.may_read);
    let readable: Vec<(RecordKind, u64)> =
        readable.filter_map(|kind| Some((RecordKind::named(&kind.name)?, kind.count))).collect();
    // The entry of a kind that the catalog lacks has an empty name.
    let rows = |name: &str| -> Vec<Markup> {
        let found = readable.iter().filter(|(kind, _)| kind.entry.kind == name);
        found.map(|(kind, count)| row(visit, *kind, *count)).collect()
    };
    let groups = GROUPS
        .iter()
        .map(|(title, entries)| (*title, entries.iter().flat_map(|entry| rows(entry.kind)).collect()));
    let groups: Vec<(&str, Vec<Markup>)> = groups.chain([("Other", rows(""))]).collect();
    let cards = html! {
        div.record-groups {
            @for (title, rows) in groups.iter().filter(|(_, rows)| !rows.is_empty()) {
                (Card::new(title).flush(html! { ul.record-kinds { @for row in rows { (row) } } }))
            }
        }
    };
    Page::new("Configuration")
        .description("Every record of this tenant. A change shows its diff and its effect on past calls before it is saved.")
        .add(cards)
        .reply()
}

fn row(visit: &Visit, kind: RecordKind, count: u64) -> Markup {
    html! {
        li { a href=(visit.url(&kind.list_path())) {
            span { strong { (kind.plural()) } span.subtext { (with_code(&kind.summary())) } }
            span.muted { (format::count(count)) span.visually-hidden { " records" } }
        } }
    }
}
