//! The list of people and service accounts.

use http::Method;
use maud::{Markup, html};
use only1mcp_design::{Empty, Field, Selection, Table, format, icon, icons};
use only1mcp_domain::limits::PAGE_LOOKED_AT_MAX;
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_text::visible;

use super::{groups, person, roles};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::{SORT_PARAM, ServerOrder};
use crate::page::Page;
use crate::reply::Outcome;
use crate::widgets::{PAGE_PARAM, panel};

/// The roles in the filter. The page of any role links to its holders.
const ROLE_CHOICES: u32 = 200;
const ROLES_PER_ROW: usize = 3;
const BY_NAME: ServerOrder = ServerOrder {
    columns: &[("Name", "name"), ("Type", "kind"), ("Status", "status"), ("Added", "created")],
    default: "name",
};
const NEWEST_FIRST: ServerOrder = ServerOrder { default: "-created", ..BY_NAME };

/// To sort by name, the server decrypts every name. In a large tenant it does so only on request.
fn order(ctx: &Context) -> &'static ServerOrder {
    let is_large =
        ctx.kinds.iter().any(|kind| kind.name == "principal" && kind.count > PAGE_LOOKED_AT_MAX as u64);
    if is_large { &NEWEST_FIRST } else { &BY_NAME }
}

fn frame(ctx: &Context) -> Page {
    Page::new("People")
        .description("The people and service accounts that can call the gateway.")
        .action(ctx.link_button(super::import::PATH, "", "Import"))
        .action(ctx.link_button("people/-/new", "", "Add service account"))
        .action(ctx.link_button("invite", "primary", html! { (icon(icons::LuPlus)) "Invite a person" }))
        .add(crate::start_page::pointer(ctx))
}

async fn search(ctx: &Context) -> Result<pb::ListPrincipalsResponse, ConsoleError> {
    let query = &ctx.query;
    let kind = match query.get("kind") {
        "person" => m::PrincipalKind::Person,
        "service" => m::PrincipalKind::Service,
        _ => m::PrincipalKind::Unspecified,
    };
    let request = pb::ListPrincipalsRequest {
        tenant: ctx.tenant.clone(),
        page_size: ctx.page_rows(),
        page_token: query.get(PAGE_PARAM).to_owned(),
        search: query.get("q").to_owned(),
        kind: kind.into(),
        enabled: ["active", "disabled"]
            .contains(&query.get("status"))
            .then(|| query.get("status") == "active"),
        role: query.get("role").to_owned(),
        group: query.get("group").to_owned(),
        order_by: order(ctx).order_by(ctx),
        ..Default::default()
    };
    Ok(ctx.admin.call_once(request).await?)
}

/// Returns the name of the group in the URL.
async fn group_name(ctx: &Context) -> Result<Option<String>, ConsoleError> {
    let id = ctx.query.get("group");
    if id.is_empty() {
        return Ok(None);
    }
    let found = groups::list(ctx, pb::ListGroupsRequest { id: id.to_owned(), ..Default::default() }).await?;
    Ok(Some(found.groups.first().map_or_else(|| visible(id), |group| visible(&group.name))))
}

fn filters(ctx: &Context, roles: &[pb::RoleRecord], group: Option<String>) -> Markup {
    let value = |name| ctx.query.get(name);
    let mut ids: Vec<&str> =
        roles.iter().filter_map(|record| Some(record.role.as_ref()?.id.as_str())).collect();
    if !value("role").is_empty() && !ids.contains(&value("role")) {
        ids.push(value("role"));
    }
    let roles = [("", "Any")].into_iter().chain(ids.into_iter().map(|id| (id, id)));
    ctx.filters(html! {
        (Field::input("search", "q", "Search").value(value("q")).placeholder("Name, email address or ID"))
        (Field::select("kind", "Type", [("", "Any"), ("person", "People"), ("service", "Service accounts")]).value(value("kind")))
        (Field::select("role", "Role", roles).value(value("role")))
        (Field::select("status", "Status", [("", "Any"), ("active", "Active"), ("disabled", "Disabled")]).value(value("status")))
        @if let Some(name) = &group {
            (Field::select("group", "Group", [("", "Any"), (value("group"), name.as_str())]).value(value("group")))
        }
    })
}

fn row(ctx: &Context, principal: &m::Principal, roles: &[String]) -> [Markup; 6] {
    let more = roles.len().saturating_sub(ROLES_PER_ROW);
    [
        html! {
            a href=(ctx.url(&person::path(&principal.id))) { bdi { (person::name(principal)) } }
            span.subtext { (visible(if principal.email.is_empty() { &principal.id } else { &principal.email })) }
        },
        html! { (person::kind(principal)) },
        html! {
            @if roles.is_empty() { span.muted { "None" } }
            (roles::links(ctx, roles.iter().take(ROLES_PER_ROW)))
            @if more > 0 { span.muted { " and " (more) " more" } }
        },
        html! { (principal.projects.join(", ")) },
        person::status(principal),
        format::date(principal.created_at_ms),
    ]
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let (found, roles, group) = tokio::try_join!(
        Box::pin(search(ctx)),
        Box::pin(roles::list(ctx, "", ROLE_CHOICES, "")),
        Box::pin(group_name(ctx))
    )?;
    let empty = if ctx.query.iter().any(|(name, value)| name != SORT_PARAM && !value.is_empty()) {
        Empty::new(icons::LuSearchX, "Nobody matches", "Check the spelling, or reset the filters.")
    } else {
        Empty::new(
            icons::LuUsers,
            "No people yet",
            "People appear at their first login or through SCIM. You can also add them here.",
        )
    };
    let mut table = Table::new("People")
        .column("Name")
        .column("Type")
        .column("Roles")
        .column("Projects")
        .column("Status")
        .column("Added")
        .empty(empty);
    for record in &found.records {
        if let Some(principal) = &record.principal {
            let selection =
                Selection { value: &principal.id, label: &person::name(principal), is_checked: false };
            table.push_selectable(selection, row(ctx, principal, &record.roles));
        }
    }
    let actions = html! {
        button.button.small name="action" value="enable" { "Enable selected" }
        button.button.small.danger name="action" value="disable" { "Disable selected" }
        button.button.small.danger name="action" value="offboard" { "Offboard selected" }
        @if ctx.may_request(&Method::POST, "delete/principal") {
            button.button.small.danger formaction=(ctx.url("delete/principal")) { "Delete selected" }
        }
    };
    let list = ctx
        .list(table)
        .nouns("person", "people")
        .sorted_by_server(Some(order(ctx)))
        .total(found.total)
        .next(&found.next_page_token)
        .bulk("people/-/status", actions);
    frame(ctx).add(filters(ctx, &roles.records, group)).add(panel(list)).reply()
}
