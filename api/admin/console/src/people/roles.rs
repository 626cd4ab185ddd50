//! The list of roles.

use maud::{Markup, html};
use only1mcp_design::{Empty, Field, Table, Tone, badge, format, icon, icons};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::permissions;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::names::Names;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::widgets::{PAGE_PARAM, panel};

const PERMISSIONS_PER_ROW: usize = 2;
/// Precedes the id of an account in the name of its own role.
const PERSONAL_NAME_PREFIX: &str = "Tools of ";

pub(crate) fn role_name(role: &m::Role) -> String {
    visible(if role.name.is_empty() { &role.id } else { &role.name })
}

pub(super) fn path(id: &str) -> String {
    format!("roles/{}", segment(id))
}

/// Links to roles, separated by commas.
pub(super) fn links<'a>(ctx: &Context, ids: impl IntoIterator<Item = &'a String>) -> Markup {
    html! { @for (position, id) in ids.into_iter().enumerate() { @if position > 0 { ", " } (ctx.anchor(&path(id), id)) } }
}

/// Returns one page of the roles that people defined, and the built-in ones. Their names are for display.
pub(crate) async fn list(
    ctx: &Context,
    search: &str,
    page_size: u32,
    page_token: &str,
) -> Result<pb::ListRolesResponse, ConsoleError> {
    let request = pb::ListRolesRequest {
        tenant: ctx.tenant.clone(),
        page_size,
        page_token: page_token.to_owned(),
        search: search.to_owned(),
        skip_generated: true,
        ..Default::default()
    };
    let mut found = ctx.admin.call_once(request).await?;
    let roles = found.records.iter_mut().filter_map(|record| record.role.as_mut()).collect();
    name_owners(ctx, roles).await;
    Ok(found)
}

/// Names personal roles after their owners, for display only.
pub(super) async fn name_owners(ctx: &Context, roles: Vec<&mut m::Role>) {
    let owners = roles.iter().filter_map(|role| owner(role)).collect();
    let names = Box::pin(Names::load(ctx, owners)).await;
    for role in roles {
        if let Some(id) = owner(role) {
            role.name = format!("{PERSONAL_NAME_PREFIX}{}", names.text(&id));
        }
    }
}

/// Returns the account of a personal role. The role stores only its id, because a name must be erasable.
fn owner(role: &m::Role) -> Option<String> {
    role.name
        .strip_prefix(PERSONAL_NAME_PREFIX)
        .filter(|_| role.id.starts_with("tools-of-"))
        .map(str::to_owned)
}

fn row(ctx: &Context, record: &pb::RoleRecord, role: &m::Role) -> [Markup; 5] {
    let more = role.permissions.len().saturating_sub(PERMISSIONS_PER_ROW);
    [
        html! {
            a href=(ctx.url(&path(&role.id))) { (role_name(role)) }
            @if record.built_in { " " (badge(Tone::Neutral, "Built-in")) }
            span.subtext.clamp { (visible(&role.description)) }
        },
        html! { code { (role.id) } },
        html! {
            @if role.permissions.is_empty() { span.muted { "None of its own" } }
            @for (position, permission) in role.permissions.iter().take(PERMISSIONS_PER_ROW).enumerate() {
                @if position > 0 { " · " } (permissions::describe(permission))
            }
            @if more > 0 { span.muted { " and " (more) " more" } }
        },
        links(ctx, &role.inherits_from),
        html! { (format::count(record.grants)) },
    ]
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let search = ctx.query.get("q");
    let found = list(ctx, search, WINDOW_ROWS, ctx.query.get(PAGE_PARAM)).await?;
    let empty = match found.next_page_token.is_empty() {
        true => Empty::new(icons::LuSearchX, "No role matches", "Check the spelling, or reset the search."),
        false => {
            Empty::new(icons::LuSearch, "No match so far", "There are more roles to search. Select Next.")
        }
    };
    let mut table = Table::new("Roles")
        .column("Role")
        .column("ID")
        .column("Permissions")
        .column("Inherits from")
        .number("Grants")
        .empty(empty);
    for record in &found.records {
        if let Some(role) = &record.role {
            table.push(row(ctx, record, role));
        }
    }
    let create =
        ctx.link_button(super::role_form::NEW_PATH, "primary", html! { (icon(icons::LuPlus)) "Create role" });
    Page::new("Roles")
        .description("A role is a set of permissions. A grant gives it to a person or a service account.")
        .action(create)
        .add(ctx.filters(
            Field::input("search", "q", "Search").value(search).placeholder("Name, ID or description"),
        ))
        .add(panel(ctx.list(table).nouns("role", "roles").next(&found.next_page_token)))
        .reply()
}
