//! One group: its tools, models, roles, budget and members. One form saves them together.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_design::{Card, Field};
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
/// In place of a provider's id: all members of a new group are added by hand.
pub(super) const NO_PROVIDER: &str = "-";
const ROLE_FIELD: &str = "group_role";
const NAME_FIELD: &str = "label";
/// What [`NAME_FIELD`] showed.
const SHOWN_NAME_FIELD: &str = "had_label";

/// Returns the parameters of a group's page: the id, or for a group without a record its name and provider.
fn params(group: &pb::ProviderGroup) -> Vec<(&'static str, &str)> {
    match group.id.as_str() {
        "" => vec![("name", &group.name), ("provider", &group.provider)],
        id => vec![("id", id)],
    }
}

pub(crate) fn link(ctx: &Context, group: &pb::ProviderGroup) -> Markup {
    let text = html! { bdi { (group_name(&group.name)) } };
    match ctx.link(PATH, &params(group)) {
        Some(url) => html! { a href=(url) { (text) } },
        None => text,
    }
}

pub(super) fn reference(group: &pb::GroupInfo) -> pb::ProviderGroup {
    pb::ProviderGroup { provider: group.provider.clone(), name: group.name.clone(), id: group.id.clone() }
}

/// Returns the group that the URL or the form names.
fn named(ctx: &Context) -> pb::ProviderGroup {
    let [id, name, provider] =
        ["id", "name", "provider"].map(|name| match ctx.form.raw(&format!("of_{name}")) {
            "" => ctx.query.get(name).to_owned(),
            posted => posted.to_owned(),
        });
    pb::ProviderGroup { provider, name, id }
}

fn name_fields(ctx: &Context) -> Markup {
    html! { @for (name, value) in params(&named(ctx)) { input type="hidden" name={ "of_" (name) } value=(value); } }
}

/// A form that changes the group. Empty if the caller may not.
pub(super) fn form(ctx: &Context, content: Markup) -> Markup {
    ctx.post_form(PATH, html! { (name_fields(ctx)) (content) })
}

/// Returns the group; without an id if it has no record yet.
async fn find(ctx: &Context) -> Result<pb::GroupInfo, ConsoleError> {
    let pb::ProviderGroup { provider, name, id } = named(ctx);
    if name.is_empty() && id.is_empty() {
        return Err(ConsoleError::NotFound);
    }
    let found =
        groups::list(ctx, pb::ListGroupsRequest { id, name: name.clone(), ..Default::default() }).await?;
    let wanted = if provider == NO_PROVIDER { "" } else { &provider };
    let mut found: Vec<_> =
        found.groups.into_iter().filter(|one| provider.is_empty() || one.provider == wanted).collect();
    found.sort_by_key(|one| one.name == name);
    let new = (!name.is_empty()).then(|| pb::GroupInfo { name, provider, ..Default::default() });
    found.pop().or(new).ok_or(ConsoleError::NotFound)
}

/// Returns the role that the group owns; an empty one if it has none yet.
async fn own_role(ctx: &Context, group: &pb::GroupInfo) -> Result<m::Role, ConsoleError> {
    let Some(id) = Some(&group.own_role).filter(|id| !id.is_empty()) else { return Ok(m::Role::default()) };
    let request = pb::GetRoleRequest { tenant: ctx.tenant.clone(), role: id.clone(), ..Default::default() };
    match ctx.admin.call_once(request).await {
        Err(status) if status.code() == tonic::Code::NotFound => Ok(m::Role::default()),
        found => Ok(found?.record.and_then(|record| record.role).unwrap_or_default()),
    }
}

async fn roles_card(ctx: &Context, group: &pb::GroupInfo, own: &m::Role) -> Result<Card, ConsoleError> {
    let is_generated =
        |id: &str| [Role::GROUP_PREFIX, Role::PERSONAL_PREFIX].iter().any(|start| id.starts_with(start));
    let held: BTreeSet<String> = group.roles.iter().chain(&own.inherits_from).cloned().collect();
    let mut roles = Box::pin(role_choices(ctx)).await?;
    roles.retain(|(id, _)| *id != own.id && (!is_generated(id) || held.contains(id)));
    let boxes = Checkboxes::new(ctx, ROLE_FIELD, &held);
    Ok(Card::new("Roles")
        .note("Members also get all that these roles allow, such as administration.")
        .body(html! { div.checkboxes { @for (id, name) in &roles { (boxes.render(id, name, "")) } } }))
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    Box::pin(page(ctx, &Rejection::default())).await
}

async fn page(ctx: &Context, rejection: &Rejection) -> Outcome {
    let group = find(ctx).await?;
    let description = match (group.id.as_str(), group.provider.as_str()) {
        ("", _) => "This group is new. Choose what it gets, and save it.".to_owned(),
        (id, "") => format!("The group {id}. Its members are added here."),
        (id, provider) => format!("The group {id} of the identity provider {provider}."),
    };
    let role = own_role(ctx, &group).await?;
    let (tools, roles, budgets) = tokio::join!(
        Box::pin(role_tools::card(ctx, &role)),
        Box::pin(roles_card(ctx, &group, &role)),
        Box::pin(GroupBudgets::load(ctx, &group))
    );
    let (roles, budgets) = (roles?, budgets?);
    let members = Box::pin(group_members::card(ctx, &group, &budgets, rejection)).await?;
    let name = Field::text(NAME_FIELD, "Name")
        .value(ctx.form.all(NAME_FIELD).next().unwrap_or(&group.name))
        .with_hidden(SHOWN_NAME_FIELD, &group.name)
        .hint("Only a label. Its members, access and budgets stay.");
    let cards = html! {
        (tools) (budgets.card(ctx, rejection)) (roles)
        @if !group.id.is_empty() { (Card::new("Name").body(html! { (name) })) }
    };
    let settings = form(ctx, html! { (cards) div.actions { button.button.primary { "Save group" } } });
    let effect = html! {
        (name_fields(ctx))
        p { "Its members lose its tools, models and roles, and its budgets are deleted. The group stays at your identity provider." }
    };
    let delete = ctx.confirm(DELETE_PATH, "danger", "Delete group", "Delete this group?", effect);
    Page::new(&group_name(&group.name))
        .action(html! { @if !group.id.is_empty() { (ctx.advanced("group", &group.id)) (delete) } })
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
    let group = find(ctx).await?;
    let (mut wanted, without_provider) = (reference(&group), group.provider == NO_PROVIDER);
    let back = ctx.url_with(PATH, &params(&wanted));
    if without_provider {
        wanted.provider.clear();
    }
    let rename = Some(ctx.form.get(NAME_FIELD)).filter(|name| *name != ctx.form.get(SHOWN_NAME_FIELD));
    let [add_tools, remove_tools] = changes(ctx, role_tools::FIELD).map(Vec::from_iter);
    let [add_roles, remove_roles] = changes(ctx, ROLE_FIELD).map(Vec::from_iter);
    let [add_members, remove_members] = [group_members::ADD, group_members::REMOVE]
        .map(|name| ctx.form.all(name).filter(|id| !id.is_empty()).map(str::to_owned).collect());
    let mut plan = Plan::default();
    let edit = pb::GroupEdit {
        group: Some(wanted),
        rename: rename.unwrap_or_default().to_owned(),
        create: false,
        without_provider,
        add_tools,
        remove_tools,
        add_roles,
        remove_roles,
        add_members,
        remove_members,
    };
    plan.add(ctx, Vec::new(), Change::EditGroup(edit)).await?;
    let mut names = plan.planned.writes.iter().filter_map(|write| write.name.as_ref());
    let id = names.find(|name| name.kind == "group").map_or(group.id.clone(), |name| name.name.clone());
    match Box::pin(GroupBudgets::entered(ctx, &pb::GroupInfo { id, ..group })).await? {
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
    let id = find(ctx).await?.id;
    let known = task::get(ctx, "group", &id).await?.ok_or(ConsoleError::NotFound)?;
    let mut task = Task::new(ctx, "Delete the group?");
    task.delete("group", &id, known.revision);
    task.save(&[]).await?.or_page(ctx, "groups", "The group was deleted.")
}
