//! The list of groups.

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Field, Table, format, icons};
use only1mcp_proto::admin as pb;

use super::{group, roles};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::page::Page;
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

/// The first page of some groups, separated by commas.
pub(super) fn links(ctx: &Context, found: &pb::ListGroupsResponse) -> Markup {
    let more = found.total.saturating_sub(found.groups.len() as u64);
    html! {
        @for (position, one) in found.groups.iter().enumerate() {
            @if position > 0 { ", " } (group::link(ctx, &group::reference(one)))
        }
        @if more > 0 { " and " (format::count(more)) " more" }
    }
}

/// Opens the page of a group, which is stored when something is saved there.
async fn add_form(ctx: &Context) -> Result<Markup, ConsoleError> {
    let mut providers = crate::sso::providers(ctx).await?;
    if !crate::tools::may_change_access(ctx) {
        return Ok(Markup::default());
    }
    providers.retain(|(one, _)| crate::sso::is_single_sign_on(one));
    let choices = providers.iter().map(|(one, _)| (one.id.clone(), crate::sso::title(one)));
    let choices = choices.chain([(group::NO_PROVIDER.to_owned(), "None: add members by hand".to_owned())]);
    let hint = "As your identity provider spells it. The name * stands for everybody who logs in.";
    let form = html! {
        form.filters method="get" action=(ctx.url(group::PATH)) {
            (Field::text("name", "Name of the group").hint(hint).required())
            @if !providers.is_empty() { (Field::select("provider", "Identity provider", choices)) }
            button.button.primary { "Add group" }
        }
    };
    Ok(html! { (Card::new("Add a group").body(form)) })
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let search = ctx.query.get("q");
    let filter = pb::ListGroupsRequest {
        search: search.to_owned(),
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        ..Default::default()
    };
    let (found, add) = tokio::try_join!(Box::pin(list(ctx, filter)), Box::pin(add_form(ctx)))?;
    let empty = match search.is_empty() {
        true => Empty::new(
            icons::LuUsersRound,
            "No groups yet",
            "A test login lists the groups that your identity provider reports.",
        )
        .action(ctx.link_button("sso", "", "Single sign-on")),
        false => Empty::new(icons::LuSearchX, "No group matches", "Check the spelling, or reset the search."),
    };
    let mut table = Table::new("Groups")
        .column("Group")
        .column("Identity provider")
        .column("Role")
        .column("Projects")
        .empty(empty);
    for one in &found.groups {
        table.push([
            group::link(ctx, &group::reference(one)),
            html! { @if one.provider.is_empty() { span.muted { "None" } } (one.provider) },
            html! { @if one.roles.is_empty() { span.muted { "None" } } (roles::links(ctx, &one.roles)) },
            html! { (one.projects.join(", ")) },
        ]);
    }
    let mut page =
        Page::new("Groups").description("Open a group to choose its tools, models and budget.").add(add);
    if found.total > 0 || !search.is_empty() {
        page = page
            .add(ctx.filters(Field::input("search", "q", "Search").value(search).placeholder("Group name")));
    }
    page.add(panel(
        ctx.list(table).nouns("group", "groups").total(Some(found.total)).next(&found.next_page_token),
    ))
    .reply()
}
