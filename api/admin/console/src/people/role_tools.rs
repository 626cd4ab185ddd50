//! A role's tools, as checkboxes by upstream.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use only1mcp_design::{Card, format};
use only1mcp_domain::decide::split_item;
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_text::visible;

use super::role_form::Checkboxes;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::tools::{survey, unavailable};

pub(super) const FIELD: &str = "tool";
/// With more tools than this, upstreams are folded.
const UNFOLDED_TOOLS: usize = 60;

pub(super) async fn card(ctx: &Context, role: &m::Role) -> Card {
    // The rest of the page is needed most when upstreams fail.
    let content = Box::pin(load(ctx, role)).await.unwrap_or_else(|error| error.callout());
    Card::new("Tools")
        .note("What holders may call. Other permissions of the role stay as they are.")
        .body(content)
}

async fn load(ctx: &Context, role: &m::Role) -> Result<Markup, ConsoleError> {
    let request =
        |role: &str| pb::SurveyToolsRequest { names_only: true, role: role.to_owned(), ..Default::default() };
    let (all, callable) = match role.id.as_str() {
        "" => (survey(ctx, request("")).await?, Default::default()),
        id => tokio::try_join!(survey(ctx, request("")), survey(ctx, request(id)))?,
    };
    let held =
        role.permissions.iter().filter_map(|text| text.strip_prefix("ToolExecute(")?.strip_suffix(')'));
    let held: BTreeSet<String> = held.map(str::to_owned).collect();
    let mut by_upstream: BTreeMap<&str, Vec<&str>> =
        all.upstreams.iter().map(|id| (id.as_str(), Vec::new())).collect();
    for name in all.names.iter().filter(|name| !name.contains('*')) {
        by_upstream.entry(split_item(name).unwrap_or_default().0).or_default().push(name);
    }
    let (boxes, callable) = (Checkboxes::new(ctx, FIELD, &held), BTreeSet::from_iter(callable.names));
    let remark = |name: &str| match (held.contains(name), callable.contains(name)) {
        (true, false) => "Refused by a rule",
        (false, true) => "Allowed by another permission",
        _ => "",
    };
    Ok(html! {
        (unavailable(ctx, &all))
        @if by_upstream.is_empty() { p.muted { "There are no tools yet. " (ctx.anchor("add-server", "Add a server")) " first." } }
        @for (upstream, names) in &by_upstream {
            @let allowed = names.iter().filter(|name| callable.contains(**name)).count();
            details.upstream-tools open[all.names.len() <= UNFOLDED_TOOLS || (allowed > 0 && names.len() <= UNFOLDED_TOOLS)] {
                summary {
                    strong { (upstream) } " · " (format::quantity(names.len() as u64, "tool", "tools"))
                    @if allowed > 0 { ", " (format::count(allowed)) " allowed" }
                }
                div.checkboxes role="group" aria-label={ "Tools of " (upstream) } {
                    (boxes.render(&format!("{upstream}__*"), &format!("All tools of {upstream}, including future ones"), ""))
                    @for name in names { (boxes.render(name, &visible(name), remark(name))) }
                }
            }
        }
        @if all.names.len() < all.total as usize { p.muted { "More tools are in the " (ctx.anchor("tools", "table of tools")) "." } }
    })
}
