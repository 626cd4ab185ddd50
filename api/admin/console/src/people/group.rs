//! One group: its tools, models, roles, budget and members. One form saves them together.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_design::Card;
use only1mcp_domain::model::Role;
use only1mcp_proto::{admin as pb, model as m};
use pb::plan_tool_change_request::Change;

use super::role_form::{Checkboxes, changes};
use super::{group_members, groups, role_tools};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::GroupBudgets;
use crate::page::Page;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::task::{self, Step, Task};
use crate::tools::{Plan, group_name, role_choices};

pub(super) const PATH: &str = "group";
pub(super) const DELETE_PATH: &str = "group/delete";
const ROLE_FIELD: &str = "group_role";

pub(crate) fn link(ctx: &Context, provider: &str, name: &str) -> Markup {
    let text = html! { bdi { (group_name(name)) } };
    match ctx.link(PATH, &[("name", name), ("provider", provider)]) {
        Some(url) => html! { a href=(url) { (text) } },
        None => text,
    }
}

/// Returns the group that the URL or the form names.
fn named(ctx: &Context) -> pb::ProviderGroup {
    let [name, provider] = ["name", "provider"].map(|name| match ctx.form.raw(&format!("of_{name}")) {
        "" => ctx.query.get(name).to_owned(),
        posted => posted.to_owned(),
    });
    pb::ProviderGroup { provider, name }
}

fn name_fields(ctx: &Context) -> Markup {
    let pb::ProviderGroup { provider, name } = named(ctx);
    html! { input type="hidden" name="of_name" value=(name); input type="hidden" name="of_provider" value=(provider); }
}

/// A form that changes the group. Empty if the caller may not.
pub(super) fn form(ctx: &Context, content: Markup) -> Markup {
    ctx.post_form(PATH, html! { (name_fields(ctx)) (content) })
}

async fn find(ctx: &Context) -> Result<Option<pb::GroupInfo>, ConsoleError> {
    let pb::ProviderGroup { provider, name } = named(ctx);
    if name.is_empty() {
        return Err(ConsoleError::NotFound);
    }
    let found = groups::list(ctx, pb::ListGroupsRequest { name, ..Default::default() }).await?;
    Ok(found.groups.into_iter().find(|one| provider.is_empty() || one.provider == provider))
}

/// Returns the role that the identity provider maps the group to; an empty one if there is none.
async fn mapped_role(ctx: &Context, group: &pb::GroupInfo) -> Result<m::Role, ConsoleError> {
    let Some(id) = group.roles.first() else { return Ok(m::Role::default()) };
    let request = pb::GetRoleRequest { tenant: ctx.tenant.clone(), role: id.clone(), ..Default::default() };
    match ctx.admin.call_once(request).await {
        Err(status) if status.code() == tonic::Code::NotFound => Ok(m::Role::default()),
        found => Ok(found?.record.and_then(|record| record.role).unwrap_or_default()),
    }
}

async fn roles_card(ctx: &Context, mapped: &m::Role) -> Result<Card, ConsoleError> {
    let is_generated =
        |id: &str| [Role::GROUP_PREFIX, Role::PERSONAL_PREFIX].iter().any(|start| id.starts_with(start));
    let held: BTreeSet<String> = match is_generated(&mapped.id) {
        true => mapped.inherits_from.iter().cloned().collect(),
        false => BTreeSet::from([mapped.id.clone()]),
    };
    let mut roles = Box::pin(role_choices(ctx)).await?;
    roles.retain(|(id, _)| !is_generated(id) || held.contains(id));
    let boxes = Checkboxes::new(ctx, ROLE_FIELD, &held);
    Ok(Card::new("Roles")
        .note("Members also get all that these roles allow, such as administration.")
        .body(html! { div.checkboxes { @for (id, name) in &roles { (boxes.render(id, name, "")) } } }))
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    Box::pin(page(ctx, &Rejection::default())).await
}

async fn page(ctx: &Context, rejection: &Rejection) -> Outcome {
    let (name, known) = (named(ctx).name, find(ctx).await?);
    let description = match &known {
        Some(group) => format!("A group of the identity provider {}.", group.provider),
        None => "This group is new. Choose what it gets, and save it.".to_owned(),
    };
    let group = pb::GroupInfo { name, ..known.unwrap_or_default() };
    let role = mapped_role(ctx, &group).await?;
    let (tools, roles, budgets) = tokio::join!(
        Box::pin(role_tools::card(ctx, &role)),
        Box::pin(roles_card(ctx, &role)),
        Box::pin(GroupBudgets::load(ctx, &group.name))
    );
    let (roles, budgets) = (roles?, budgets?);
    let members = Box::pin(group_members::card(ctx, &group, &budgets, rejection)).await?;
    let cards = html! { (tools) (budgets.card(ctx, rejection)) (roles) };
    let settings = form(ctx, html! { (cards) div.actions { button.button.primary { "Save group" } } });
    let effect = html! {
        (name_fields(ctx))
        p { "Its members lose its tools, models and roles, and its monthly budget is deleted. The group stays at your identity provider." }
    };
    let delete = ctx.confirm(DELETE_PATH, "danger", "Delete group", "Delete this group?", effect);
    Page::new(&group_name(&group.name))
        .action(html! { @if !group.roles.is_empty() { (delete) } })
        .menu("groups")
        .status(rejection.status)
        .parent("Groups", ctx.url("groups"))
        .description(description)
        .add(&rejection.callout)
        .add(budgets.figures(ctx))
        .add(html! { div.columns {
            @if settings.0.is_empty() { fieldset.stack.plain disabled { (cards) } } @else { (settings) }
            (members)
        } })
        .reply()
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let group = named(ctx);
    let back = ctx.url_with(PATH, &[("name", &group.name), ("provider", &group.provider)]);
    let [add_tools, remove_tools] = changes(ctx, role_tools::FIELD).map(Vec::from_iter);
    let [add_roles, remove_roles] = changes(ctx, ROLE_FIELD).map(Vec::from_iter);
    let [add_members, remove_members] = [group_members::ADD, group_members::REMOVE]
        .map(|name| ctx.form.all(name).filter(|id| !id.is_empty()).map(str::to_owned).collect());
    let (mut plan, name) = (Plan::default(), group.name.clone());
    let edit = pb::GroupEdit {
        group: Some(group),
        add_tools,
        remove_tools,
        add_roles,
        remove_roles,
        add_members,
        remove_members,
    };
    plan.add(ctx, Vec::new(), Change::EditGroup(edit)).await?;
    match Box::pin(GroupBudgets::entered(ctx, &name)).await? {
        Ok(write) => plan.planned.writes.extend(write),
        Err(rejection) => return Box::pin(page(ctx, &rejection)).await,
    }
    match plan.save(ctx, "Save the group?").await? {
        Step::Saved(saved) => saved.redirect(back, plan.notice("The group was saved.")),
        Step::Confirm(page) => page.reply(),
        Step::Rejected(rejection) => Box::pin(page(ctx, &rejection)).await,
    }
}

pub(super) async fn delete(ctx: &Context) -> Outcome {
    let group = find(ctx).await?.ok_or(ConsoleError::NotFound)?;
    let mut providers = crate::sso::providers(ctx).await?.into_iter();
    let (mut provider, revision) =
        providers.find(|(one, _)| one.id == group.provider).ok_or(ConsoleError::NotFound)?;
    let mut task = Task::new(ctx, "Delete the group?");
    for role in &group.roles {
        // A role of this kind belongs to one group, whichever of its names the mapping has.
        let is_own = role.starts_with(Role::GROUP_PREFIX);
        provider.roles.retain(|name, mapped| {
            *name != group.name && !group.former_names.contains(name) && !(is_own && mapped == role)
        });
        if let Some(known) = task::get(ctx, "role", role).await?.filter(|_| is_own) {
            let request = pb::ListGrantsRequest {
                tenant: ctx.tenant.clone(),
                role: role.clone(),
                ..Default::default()
            };
            for record in ctx.admin.list_all(request).await? {
                // The other grants end with the mapping.
                let added = record.grant.filter(|grant| {
                    !["provider ", "scim "].iter().any(|by| grant.created_by.starts_with(by))
                });
                added.into_iter().for_each(|grant| task.delete("grant", &grant.id, record.revision));
            }
            task.delete("role", role, known.revision);
        }
    }
    task.put(crate::sso::record(provider), revision);
    Box::pin(GroupBudgets::delete(ctx, &group.name, &mut task)).await?;
    task.save(&[]).await?.or_page(ctx, "groups", "The group was deleted.")
}
