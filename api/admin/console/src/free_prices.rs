//! "Treat as free": saves a change together with a price of zero for the unpriced tools that it would stop.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_domain::hex;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use sha2::{Digest as _, Sha256};

use crate::context::Context;
use crate::task::slug;

/// In the query of the button's address.
const CHOSEN: &str = "free";
/// The patterns that the person was offered, separated by spaces.
const TOOLS_FIELD: &str = "_unpriced";

fn unpriced<'r>(ctx: &Context, dry_run: &'r pb::ApplyResponse) -> BTreeSet<&'r str> {
    let own = dry_run.outages.iter().filter(|outage| outage.tenant == ctx.tenant);
    own.flat_map(|outage| &outage.unpriced_tools).map(String::as_str).collect()
}

fn covers(patterns: &BTreeSet<&str>, item: &str) -> bool {
    patterns.contains(item)
        || item.split_once("__").is_some_and(|(id, _)| patterns.contains(format!("{id}__*").as_str()))
}

fn covered_by_both<'p>(one: &BTreeSet<&'p str>, other: &BTreeSet<&'p str>) -> Vec<&'p str> {
    one.union(other).copied().filter(|tools| covers(one, tools) && covers(other, tools)).collect()
}

pub(crate) fn is_chosen(ctx: &Context) -> bool {
    !ctx.query.get(CHOSEN).is_empty()
}

/// Returns the button, or nothing if no tool lacks a price. It has the `name` and `value` of the form's own Save button.
pub(crate) fn offer(ctx: &Context, dry_run: &pb::ApplyResponse, (name, value): (&str, &str)) -> Markup {
    let patterns = unpriced(ctx, dry_run);
    let only_deletes =
        dry_run.differences.iter().all(|one| one.action() == pb::record_difference::Action::Delete);
    html! {
        @if !patterns.is_empty() && ctx.may(&pb::prices_methods::PUT_PRICE) {
            input type="hidden" name=(TOOLS_FIELD) value=(Vec::from_iter(patterns).join(" "));
            button.button.primary name=(name) value=(value) formaction=(ctx.url_with(&ctx.path, &[(CHOSEN, "1")])) {
                @if only_deletes { "Treat as free and delete" } @else { "Treat as free and save" }
            }
        }
    }
}

/// Lists the tools and models that the change stops, and says which of them the button keeps working.
pub(crate) fn affected(ctx: &Context, dry_run: &pb::ApplyResponse) -> Markup {
    let own = dry_run.outages.iter().filter(|outage| outage.tenant == ctx.tenant);
    let items: BTreeSet<&String> = own.flat_map(|outage| &outage.items).collect();
    let patterns = unpriced(ctx, dry_run);
    let is_freed = |item: &str| covers(&patterns, item);
    let is_offered = !patterns.is_empty() && ctx.may(&pb::prices_methods::PUT_PRICE);
    let left = items.iter().filter(|item| !is_freed(item)).count();
    html! {
        @if !items.is_empty() {
            details open[is_offered && left > 0] {
                summary { "Affected tools and models" }
                ul { @for item in &items { li {
                    @if let Some(id) = item.strip_suffix("__*") { "The tools of " code { (id) } ", which it has not listed yet" }
                    @else { code { (visible(item)) } }
                    @if is_offered && !is_freed(item) { " (cannot be treated as free)" }
                } } }
            }
        }
        @if is_offered {
            p.field-hint {
                "“Treat as free” gives the unpriced tools a price of zero, so they keep working and do not count toward cost budgets. "
                @if patterns.iter().any(|tools| tools.ends_with("__*")) { "Where it covers a whole upstream, that includes future tools. " }
                "These prices override any that operators set later, also on shared upstreams. "
                "You can set real prices later."
            }
        }
    }
}

/// Adds the prices to the request if the button was pressed. They cover what was offered and is still unpriced in `dry_run`.
pub(crate) fn add(ctx: &Context, dry_run: &pb::ApplyResponse, request: &mut pb::ApplyRequest) {
    if !is_chosen(ctx) {
        return;
    }
    let offered = ctx.form.get(TOOLS_FIELD).split_whitespace().collect();
    for tools in covered_by_both(&offered, &unpriced(ctx, dry_run)) {
        let digest = hex::prefix(&Sha256::digest(tools), 3);
        let price = pb::Price {
            tenant: ctx.tenant.clone(),
            id: format!("free-{}-{digest}", slug(tools.trim_end_matches("__*"), "tools")),
            subject: Some(pb::price::Subject::Tools(tools.to_owned())),
            free: vec!["call".to_owned()],
            ..Default::default()
        };
        if request.if_revisions.len() == request.records.len() + request.delete.len() {
            request.if_revisions.insert(request.records.len(), 0);
        }
        let record = Some(pb::Record { kind: Some(pb::record::Kind::Price(price)) });
        request.records.push(pb::WantedRecord {
            record,
            only_if_missing: request.if_revisions.is_empty(),
            ..Default::default()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_offered_tools_that_are_still_unpriced_become_free() {
        let offered = BTreeSet::from(["a__*", "b__priced", "c__one", "d__*"]);
        let unpriced = BTreeSet::from(["a__rest", "b__new", "c__*", "d__*"]);
        assert_eq!(covered_by_both(&offered, &unpriced), ["a__rest", "c__one", "d__*"]);
    }
}
