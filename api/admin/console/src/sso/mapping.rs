//! The form that gives roles to a provider's groups. Only the boxes that the person changed are saved, so the changes of
//! colleagues stay.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use only1mcp_design::{Card, Field, format};
use only1mcp_domain::limits::ROLE_PARENTS_MAX;
use only1mcp_proto::admin::records_methods::TRY_PROVIDER;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::detail;
use super::group_roles::{EVERYONE, Roles, group_name};
use super::providers::{load, path, record};
use super::test_login::{REPORT_PARAM, encrypted_report};
use crate::context::Context;
use crate::params::segment;
use crate::people::role_name;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::task::{Step, Task};

/// More groups are found by a search.
const GROUPS_SHOWN: usize = 25;
/// More roles are in a drop-down list.
const ROLE_BOXES: usize = 12;
/// These are followed by a group's name: its ticked roles, and those that it had when the form was opened. The empty name
/// stands for the group in [`NEW_GROUP`].
const TICKED: &str = "role:";
const HAD: &str = "had:";
const NEW_GROUP: &str = "group";

#[derive(Default)]
struct Edit<'f> {
    had: BTreeSet<&'f str>,
    ticked: BTreeSet<&'f str>,
}

impl Edit<'_> {
    fn applied_to(&self, mut roles: BTreeSet<String>) -> BTreeSet<String> {
        roles.retain(|id| !self.had.contains(id.as_str()) || self.ticked.contains(id.as_str()));
        roles.extend(self.ticked.difference(&self.had).map(|id| (*id).to_owned()));
        roles
    }
}

/// Returns the groups whose boxes were changed.
fn edits(ctx: &Context) -> BTreeMap<&str, Edit<'_>> {
    let mut edits: BTreeMap<&str, Edit<'_>> = BTreeMap::new();
    for (name, role) in ctx.form.iter().filter(|(_, role)| !role.is_empty()) {
        if let Some(group) = name.strip_prefix(TICKED) {
            edits.entry(group).or_default().ticked.insert(role);
        } else if let Some(group) = name.strip_prefix(HAD) {
            edits.entry(group).or_default().had.insert(role);
        }
    }
    edits.retain(|_, edit| edit.had != edit.ticked);
    edits
}

fn boxes(roles: &Roles, group: &str, had: &BTreeSet<String>, edit: Option<&Edit<'_>>) -> Markup {
    let ticked = edit.map_or_else(|| had.clone(), |edit| edit.applied_to(had.clone()));
    let (choices, name) = (roles.choices(), format!("{TICKED}{group}"));
    let first: Vec<&String> = choices.iter().take(ROLE_BOXES).map(|role| &role.id).collect();
    let shown = first.iter().copied().chain(had.union(&ticked).filter(|id| !first.contains(id)));
    let more = choices.iter().skip(ROLE_BOXES).map(|role| (role.id.clone(), role_name(role)));
    html! {
        div.sso-roles role="group" aria-label={ "Roles of " (if group.is_empty() { "another group" } else { group_name(group) }) } {
            @for id in had { input type="hidden" name={ (HAD) (group) } value=(id); }
            @for id in shown {
                label title=(id) { input type="checkbox" name=(name) value=(id) checked[ticked.contains(id)]; bdi { (roles.name(id)) } }
            }
            @if choices.len() > ROLE_BOXES {
                (Field::select(&name, "Another role", [(String::new(), "Another role…".to_owned())].into_iter().chain(more)).hide_label())
            }
        }
    }
}

/// `reported` are the groups of a test login.
pub(super) fn card(
    ctx: &Context,
    provider: &m::Provider,
    roles: &Roles,
    reported: &[String],
    rejection: &Rejection,
) -> Card {
    let (edits, search, may_change) = (edits(ctx), ctx.query.get("q").to_lowercase(), ctx.may(&TRY_PROVIDER));
    let known =
        reported.iter().chain(provider.roles.keys()).map(String::as_str).filter(|group| *group != EVERYONE);
    let mut seen = BTreeSet::from([""]);
    let all = edits.keys().copied().chain(known).chain([EVERYONE]);
    let groups: Vec<&str> = all
        .filter(|group| group_name(group).to_lowercase().contains(&search) && seen.insert(*group))
        .collect();
    let rows = html! {
        @for group in groups.iter().copied().take(GROUPS_SHOWN) {
            @let had = roles.chosen(provider, group);
            div.sso-group {
                div {
                    strong { bdi { (visible(group_name(group))) } }
                    @if group == EVERYONE { span.subtext { "Anyone who can log in there" } }
                    @else if reported.iter().any(|name| name == group) { span.subtext { "In the test login" } }
                    @if let Some((role, _)) = roles.own(provider, group).filter(|(role, _)| !role.permissions.is_empty()) {
                        span.subtext { (ctx.anchor(&format!("roles/{}", segment(&role.id)), "Also has its own permissions")) }
                    }
                }
                @if may_change { (boxes(roles, group, &had, edits.get(group))) }
                @else { p { @if had.is_empty() { "No role" } (roles.links(ctx, &had)) } }
            }
        }
    };
    let report = html! { input type="hidden" name=(REPORT_PARAM) value=(encrypted_report(ctx)); };
    let form = html! {
        (report) (rows)
        div.sso-group {
            (Field::text(NEW_GROUP, "Another group").value(ctx.form.get(NEW_GROUP)).error(rejection.error(NEW_GROUP)))
            (boxes(roles, "", &BTreeSet::new(), edits.get("")))
        }
        div.actions { button.button.primary { "Save roles" } }
    };
    Card::new("Groups and roles").note("People get the roles of all their groups. A test login lists the groups' exact names.").body(html! {
        @if groups.len() > GROUPS_SHOWN || !search.is_empty() {
            (ctx.filters(html! { (report) (Field::input("search", "q", "Find a group").value(ctx.query.get("q"))) }))
            p.muted { (groups.len().min(GROUPS_SHOWN)) " of " (format::quantity(groups.len() as u64, "group", "groups")) }
        }
        @if may_change { (ctx.post_form(&path(&provider.id), form)) } @else { (rows) }
    })
}

/// Returns the new roles of each group that changes.
fn read_form<'v>(
    ctx: &'v Context,
    provider: &m::Provider,
    roles: &Roles,
) -> Result<BTreeMap<&'v str, BTreeSet<String>>, Rejection> {
    let (edits, new_group) = (edits(ctx), ctx.form.get(NEW_GROUP));
    if edits.contains_key("") == new_group.is_empty() {
        return Err(Rejection::at(NEW_GROUP, "Enter the group's name, and tick at least one role."));
    }
    let mut changes = BTreeMap::new();
    for (group, edit) in edits {
        let group = if group.is_empty() { new_group } else { group };
        let chosen = edit.applied_to(changes.remove(group).unwrap_or_else(|| roles.chosen(provider, group)));
        if chosen.len() > ROLE_PARENTS_MAX || changes.len() > GROUPS_SHOWN {
            let problem = format!(
                "Choose at most {ROLE_PARENTS_MAX} roles for a group, and change at most {GROUPS_SHOWN} groups at once."
            );
            return Err(Rejection::at(NEW_GROUP, problem));
        }
        changes.insert(group, chosen);
    }
    changes.retain(|group, chosen| *chosen != roles.chosen(provider, group));
    Ok(changes)
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let (mut provider, revision) = load(ctx).await?;
    let roles = Roles::load(ctx).await?;
    let back = ctx.url_with(&path(&provider.id), &[(REPORT_PARAM, encrypted_report(ctx))]);
    let changes = match read_form(ctx, &provider, &roles) {
        Ok(changes) if changes.is_empty() => {
            return Reply::redirect(back, "The groups already have these roles.");
        }
        Ok(changes) => changes,
        Err(rejection) => return Box::pin(detail::page(ctx, &rejection)).await,
    };
    let (mut task, before) = (Task::new(ctx, "Save the roles?"), provider.roles.clone());
    for (group, chosen) in changes {
        let is_public =
            ["github", "google"].contains(&provider.preset.as_str()) && !provider.known_people_only;
        if group == EVERYONE && is_public && !chosen.is_empty() {
            task.warn("Anyone can open an account at this provider. Unless it admits only your company, strangers get these roles.");
        }
        Box::pin(roles.assign((ctx, &mut task), &mut provider, group, chosen)).await?;
    }
    let notice = match provider.roles.iter().any(|(group, role)| before.get(group) != Some(role)) {
        true => "The roles were saved. Members who do not have them yet get them at their next login.",
        false => "The roles were saved.",
    };
    if provider.roles != before {
        task.put(record(provider), revision);
    }
    match task.save(&[("name", NEW_GROUP)]).await? {
        Step::Saved(saved) => saved.redirect(back, notice),
        Step::Confirm(page) => page.reply(),
        Step::Rejected(rejection) => Box::pin(detail::page(ctx, &rejection)).await,
    }
}
