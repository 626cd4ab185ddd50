//! Saves a role's tools and groups, and creates roles. Only the checkboxes that the person changed are sent on, so other
//! permissions and a colleague's edits stay.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_design::{Card, Field};
use only1mcp_proto::{admin as pb, model as m};
use pb::plan_tool_change_request::Change;

use super::{role, role_groups, role_tools, roles};
use crate::context::Context;
use crate::page::Page;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::task::Step;
use crate::tools::{GroupChoices, Plan};

pub(super) const NEW_PATH: &str = "roles/-/new";

/// Checkboxes of one name. Each that is stored as checked has a hidden twin.
pub(super) struct Checkboxes<'a> {
    name: &'static str,
    stored: &'a BTreeSet<String>,
    added: BTreeSet<String>,
    removed: BTreeSet<String>,
}

/// Returns the values that the person checked, and those that they unchecked.
pub(super) fn changes(ctx: &Context, name: &str) -> [BTreeSet<String>; 2] {
    let values = |name: &str| ctx.form.all(name).map(str::to_owned).collect::<BTreeSet<_>>();
    let (now, before) = (values(name), values(&format!("had_{name}")));
    [&now - &before, &before - &now]
}

impl<'a> Checkboxes<'a> {
    pub(super) fn new(ctx: &Context, name: &'static str, stored: &'a BTreeSet<String>) -> Self {
        let [added, removed] = changes(ctx, name);
        Self { name, stored, added, removed }
    }

    pub(super) fn render(&self, value: &str, label: &str, remark: &str) -> Markup {
        let is_stored = self.stored.contains(value);
        let is_checked = self.added.contains(value) || (is_stored && !self.removed.contains(value));
        html! {
            div {
                label { input type="checkbox" name=(self.name) value=(value) checked[is_checked]; bdi { (label) } }
                @if is_stored { input type="hidden" name={ "had_" (self.name) } value=(value); }
                @if !remark.is_empty() { span.subtext { (remark) } }
            }
        }
    }
}

pub(super) async fn show_new(ctx: &Context) -> Outcome {
    Box::pin(new_page(ctx, &Rejection::default())).await
}

async fn new_page(ctx: &Context, rejection: &Rejection) -> Outcome {
    let tools = role_tools::card(ctx, &m::Role::default()).await;
    let groups = role_groups::card(ctx, "", rejection).await?;
    let field = |name, label| Field::text(name, label).value(ctx.form.get(name)).error(rejection.error(name));
    let content = html! {
        (rejection.callout)
        (Card::new("").body(html! { (field("name", "Name").required()) (field("description", "Description")) }))
        (tools) (groups)
        div.actions { button.button.primary { "Create role" } a.button href=(ctx.url("roles")) { "Cancel" } }
    };
    Page::new("Create role")
        .parent("Roles", ctx.url("roles"))
        .status(rejection.status)
        .description(html! { "Administrative permissions and conditions are under " (ctx.anchor("records/role", "Advanced")) "." })
        .add(html! { div.narrow { (ctx.post_form(NEW_PATH, content)) } })
        .reply()
}

fn entered(ctx: &Context) -> pb::RoleEdit {
    let [add_tools, remove_tools] = changes(ctx, role_tools::FIELD).map(Vec::from_iter);
    let [mut add_groups, remove_groups] = changes(ctx, role_groups::FIELD)
        .map(|values| values.iter().map(|value| role_groups::parse(value)).collect::<Vec<_>>());
    add_groups.extend(GroupChoices::entered(ctx));
    let [name, description] = ["name", "description"].map(|name| ctx.form.get(name).to_owned());
    pb::RoleEdit {
        role: ctx.params.get("id").to_owned(),
        name,
        description,
        add_tools,
        remove_tools,
        add_groups,
        remove_groups,
    }
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let (mut plan, is_new) = (Plan::default(), ctx.path == NEW_PATH);
    plan.add(ctx, Vec::new(), Change::EditRole(entered(ctx))).await?;
    match plan.save(ctx, "Save the role?").await? {
        Step::Saved(saved) => {
            saved.redirect(ctx.url(&roles::path(&plan.planned.role)), plan.notice("The role was saved."))
        }
        Step::Confirm(page) => page.reply(),
        Step::Rejected(rejection) if is_new => Box::pin(new_page(ctx, &rejection)).await,
        Step::Rejected(rejection) => Box::pin(role::page(ctx, &rejection)).await,
    }
}
