//! The groups of identity providers, with the roles and projects that they give.

use maud::{Markup, html};
use only1mcp_design::{Empty, Field, Table, format, icons};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::{list, roles};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::params::segment;
use crate::reply::Outcome;
use crate::widgets::{PAGE_PARAM, panel};

/// Returns one page of the tenant's groups that match `filter`.
pub(super) async fn list(
    ctx: &Context,
    filter: pb::ListGroupsRequest,
) -> Result<pb::ListGroupsResponse, ConsoleError> {
    let request = pb::ListGroupsRequest { tenant: ctx.tenant.clone(), page_size: WINDOW_ROWS, ..filter };
    Ok(ctx.admin.call_once(request).await?)
}

pub(super) fn name(group: &pb::GroupInfo) -> String {
    if group.id.is_empty() && group.name == "*" {
        "Everybody who logs in".to_owned()
    } else {
        visible(&group.name)
    }
}

/// The group's name, linked to its members if they are stored.
fn link(ctx: &Context, group: &pb::GroupInfo) -> Markup {
    html! {
        @if group.id.is_empty() { bdi { (name(group)) } }
        @else { a href=(ctx.url_with("people", &[("group", &group.id)])) { bdi { (name(group)) } } }
    }
}

/// The first page of some groups, separated by commas.
pub(super) fn links(ctx: &Context, found: &pb::ListGroupsResponse) -> Markup {
    let more = found.total.saturating_sub(found.groups.len() as u64);
    html! {
        @for (position, group) in found.groups.iter().enumerate() { @if position > 0 { ", " } (link(ctx, group)) }
        @if more > 0 { " and " (format::count(more)) " more" }
    }
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let search = ctx.query.get("q");
    let filter = pb::ListGroupsRequest {
        search: search.to_owned(),
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        ..Default::default()
    };
    let found = list(ctx, filter).await?;
    let empty = match search.is_empty() {
        true => Empty::new(
            icons::LuUsersRound,
            "No groups yet",
            "Groups come from your identity provider. Map their names to roles in the provider's record, or provision them with SCIM.",
        )
        .action(ctx.link_button("records/provider", "", "Identity providers")),
        false => Empty::new(icons::LuSearchX, "No group matches", "Check the spelling, or reset the search."),
    };
    let mut table = Table::new("Groups")
        .column("Group")
        .column("Provider")
        .column("Roles")
        .column("Projects")
        .column("Members")
        .actions()
        .empty(empty);
    for group in &found.groups {
        let provider = format!("records/provider/{}", segment(&group.provider));
        table.push([
            link(ctx, group),
            ctx.anchor(&provider, &group.provider),
            html! { @if group.roles.is_empty() { span.muted { "None" } } (roles::links(ctx, &group.roles)) },
            html! { (group.projects.join(", ")) },
            html! { @if group.id.is_empty() { span.muted { "Known only at login" } } @else { (format::count(group.members)) } },
            ctx.link_button(&format!("{provider}/edit"), "small", "Edit mapping"),
        ]);
    }
    let mut page = list::frame(ctx);
    if found.total > 0 || !search.is_empty() {
        page = page
            .add(ctx.filters(Field::input("search", "q", "Search").value(search).placeholder("Group name")));
    }
    page.add(panel(
        ctx.list(table).nouns("group", "groups").total(Some(found.total)).next(&found.next_page_token),
    ))
    .reply()
}
