//! The kinds of records that the caller may read, in groups.

use std::collections::BTreeMap;

use maud::{Markup, html};
use only1mcp_design::{Card, format};
use only1mcp_domain::model::KindGroup;

use super::kind::RecordKind;
use crate::context::Context;
use crate::page::Page;
use crate::reply::Outcome;
use crate::text::with_code;

pub(super) fn show(ctx: &Context) -> Outcome {
    let readable = ctx.kinds.iter().filter(|kind| kind.may_read);
    let mut readable: Vec<(RecordKind, u64)> =
        readable.filter_map(|kind| Some((RecordKind::named(&kind.name)?, kind.count))).collect();
    readable.sort_by_key(|(kind, _)| kind.info.position);
    let mut groups: BTreeMap<KindGroup, Vec<Markup>> = BTreeMap::new();
    for (kind, count) in readable {
        groups.entry(kind.info.group).or_default().push(row(ctx, kind, count));
    }
    let cards = html! {
        div.record-groups {
            @for (group, rows) in &groups {
                (Card::new(group.title()).flush(html! { ul.record-kinds { @for row in rows { (row) } } }))
            }
        }
    };
    Page::new("Advanced")
        .description("Every setting of this tenant, as the records that ctl apply takes. A change shows its diff and its effect on past calls before it is saved.")
        .action(ctx.link_button("secrets", "", "Secret references"))
        .add(cards)
        .reply()
}

fn row(ctx: &Context, kind: RecordKind, count: u64) -> Markup {
    html! {
        li { a href=(ctx.url(&kind.list_path())) {
            span { strong { (kind.plural()) } span.subtext { (with_code(&kind.summary())) } }
            span.muted { (format::count(count)) span.visually-hidden { " records" } }
        } }
    }
}
