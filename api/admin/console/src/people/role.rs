//! One role: its tools, groups, permissions, inheritance, conditions and holders.

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Table, Tone, badge, copyable, facts, format, icons};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::grants::{Grants, Side};
use super::{conditions, groups, permissions, role_groups, role_tools, roles};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::rejection::Rejection;
use crate::reply::Outcome;

async fn load(ctx: &Context) -> Result<pb::GetRoleResponse, ConsoleError> {
    let request = pb::GetRoleRequest {
        tenant: ctx.tenant.clone(),
        role: ctx.params.get("id").to_owned(),
        ..Default::default()
    };
    Ok(ctx.admin.call_once(request).await?)
}

fn permissions_card(ctx: &Context, role: &m::Role, ancestors: &[m::Role]) -> Card {
    let empty = Empty::new(
        icons::LuIdCard,
        "No permissions",
        "Rules can still refer to this role, for example to name approvers.",
    );
    let mut table = Table::new("Permissions").column("Holders may").column("Permission").empty(empty);
    for source in [role].into_iter().chain(ancestors) {
        for permission in &source.permissions {
            table.push([
                html! {
                    (permissions::describe(permission))
                    @if source.id != role.id { span.subtext { "Inherited from " (source.id) } }
                },
                html! { code.muted { (visible(permission)) } },
            ]);
        }
    }
    Card::new("Permissions")
        .note("Denies and restrictions apply on top.")
        .action(ctx.link_button("access", "small", "Access explorer"))
        .flush(table)
}

fn conditions_card(role: &m::Role, ancestors: &[m::Role]) -> Card {
    let list = |role: &m::Role| -> Markup {
        let phrases = conditions::describe(role.constraints.as_ref());
        html! { @if !phrases.is_empty() { ul.bullets { @for phrase in &phrases { li { (phrase) } } } } }
    };
    let inherited: Vec<_> = ancestors
        .iter()
        .map(|ancestor| (ancestor, list(ancestor)))
        .filter(|(_, list)| !list.0.is_empty())
        .collect();
    let own = list(role);
    Card::new("Conditions").body(html! {
        @if own.0.is_empty() { p.muted { "None of its own. A grant can add conditions." } } @else { (own) }
        @for (ancestor, list) in &inherited { h3 { "On permissions from " (ancestor.id) } (list) }
    })
}

/// The tools and groups, or nothing if the caller may not change them.
async fn form(
    ctx: &Context,
    role: &m::Role,
    is_built_in: bool,
    rejection: &Rejection,
) -> Result<Markup, ConsoleError> {
    let path = roles::path(&role.id);
    if !ctx.may_request(&http::Method::POST, &path) {
        return Ok(Markup::default());
    }
    let tools = if is_built_in { None } else { Some(role_tools::card(ctx, role).await) };
    let groups = role_groups::card(ctx, &role.id, rejection).await?;
    let content = html! {
        (rejection.callout)
        @if let Some(tools) = tools { (tools) }
        (groups)
        div.actions { button.button.primary { "Save role" } }
    };
    Ok(ctx.post_form(&path, content))
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    Box::pin(page(ctx, &Rejection::default())).await
}

pub(super) async fn page(ctx: &Context, rejection: &Rejection) -> Outcome {
    let id = ctx.params.get("id");
    let filter = pb::ListGroupsRequest { role: id.to_owned(), ..Default::default() };
    let (found, grants, groups) = tokio::try_join!(
        Box::pin(load(ctx)),
        Box::pin(Grants::load(ctx, Side::OfRole(id))),
        Box::pin(groups::list(ctx, filter))
    )?;
    let record = found.record.as_ref().ok_or(ConsoleError::NotFound)?;
    let role = record.role.as_ref().ok_or(ConsoleError::NotFound)?;
    let form = Box::pin(form(ctx, role, record.built_in, rejection)).await?;
    let details = facts([
        ("ID", copyable(id)),
        ("Inherits from", roles::links(ctx, &role.inherits_from)),
        ("Inherited by", roles::links(ctx, &found.heirs)),
        ("Given to groups", html! { @if form.0.is_empty() { (groups::links(ctx, &groups)) } }),
        (
            "Created",
            html! { @if !record.built_in { (format::date(role.created_at_ms)) span.subtext { "by " (role.created_by) } } },
        ),
    ]);
    let mut holders = Card::new("Holders");
    if record.grants > 0 {
        let people = ctx.url_with("people", &[("role", id)]);
        holders = holders
            .note(&format::quantity(record.grants, "grant", "grants"))
            .action(html! { a.button.small href=(people) { "Search holders" } });
    }
    let content = html! {
        div.with-aside {
            div.stack { (form) (permissions_card(ctx, role, &found.ancestors)) (grants.card(ctx, holders)) }
            div.stack { (Card::new("Details").body(details)) (conditions_card(role, &found.ancestors)) }
        }
    };
    Page::new(&roles::role_name(role))
        .status(rejection.status)
        .parent("Roles", ctx.url("roles"))
        .description(visible(&role.description))
        .badge(html! { @if record.built_in { (badge(Tone::Neutral, "Built-in")) } })
        .action(html! { @if !record.built_in { (ctx.advanced("role", id)) } })
        .add(content)
        .reply()
}
