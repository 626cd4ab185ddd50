//! A role's tools and models, as checkboxes by upstream.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use only1mcp_design::{Card, format};
use only1mcp_domain::decide::split_item;
use only1mcp_domain::model::Permission;
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_text::visible;

use super::role_form::Checkboxes;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::tools::{survey, unavailable};

pub(super) const FIELD: &str = "tool";
/// With more tools than this, upstreams are folded.
const UNFOLDED_TOOLS: usize = 60;
/// With more than this, only those that the role names have a checkbox.
const LISTED_TOOLS: usize = 1_000;

pub(super) async fn card(ctx: &Context, role: &m::Role) -> Card {
    // The rest of the page is needed most when upstreams fail.
    let content = Box::pin(load(ctx, role)).await.unwrap_or_else(|error| error.callout());
    Card::new("Tools and models").body(content)
}

async fn load(ctx: &Context, role: &m::Role) -> Result<Markup, ConsoleError> {
    let request =
        |role: &str| pb::SurveyToolsRequest { names_only: true, role: role.to_owned(), ..Default::default() };
    let (all, callable) = match role.id.as_str() {
        "" => (survey(ctx, request("")).await?, Default::default()),
        id => tokio::try_join!(survey(ctx, request("")), survey(ctx, request(id)))?,
    };
    let held = role.permissions.iter().filter_map(|text| match Permission::parse(text)? {
        Permission::ToolExecute(pattern) | Permission::ModelUse(pattern) => Some(pattern.as_str().to_owned()),
        _ => None,
    });
    let (held, is_long): (BTreeSet<String>, _) = (held.collect(), all.total as usize > LISTED_TOOLS);
    let mut by_upstream: BTreeMap<&str, Vec<&str>> =
        all.upstreams.iter().map(|id| (id.as_str(), Vec::new())).collect();
    for name in all.names.iter().filter(|name| !name.contains('*')) {
        by_upstream.entry(split_item(name).unwrap_or_default().0).or_default().push(name);
    }
    let (boxes, callable) = (Checkboxes::new(ctx, FIELD, &held), BTreeSet::from_iter(callable.names));
    let remark = |name: &str| match (held.contains(name), callable.contains(name)) {
        (true, false) => "Refused by a rule",
        (false, true) => "Already allowed",
        _ => "",
    };
    Ok(html! {
        (unavailable(ctx, &all))
        @if by_upstream.is_empty() { p.muted { "There are none yet. " (ctx.anchor("add-server", "Add an upstream")) " first." } }
        @for (upstream, names) in &by_upstream {
            @let allowed = names.iter().filter(|name| callable.contains(**name)).count();
            @let (one, many) = if all.model_providers.iter().any(|id| id == upstream) { ("model", "models") } else { ("tool", "tools") };
            details.upstream-tools open[all.names.len() <= UNFOLDED_TOOLS || (allowed > 0 && names.len() <= UNFOLDED_TOOLS)] {
                summary {
                    strong { (upstream) } " · " (format::quantity(names.len() as u64, one, many))
                    @if allowed > 0 { ", " (format::count(allowed)) " allowed" }
                }
                div.checkboxes role="group" aria-label={ "The " (many) " of " (upstream) } {
                    (boxes.render(&format!("{upstream}__*"), &format!("All {many} of {upstream}, including future ones"), ""))
                    @for name in names.iter().filter(|name| !is_long || held.contains(**name)) { (boxes.render(name, &visible(name), remark(name))) }
                }
            }
        }
        @if is_long { p.muted { "To add single tools, find them under " (ctx.anchor("tools", "Tools and models")) "." } }
    })
}
