//! Turns a change of the settings of tools into ordinary records.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{RoleId, UpstreamId};
use only1mcp_domain::model::{Approval, Glob, Role};
use only1mcp_domain::price::Meter;
use only1mcp_proto::admin as pb;
use pb::plan_tool_change_request::Change;

use super::access::Grantee;
use super::draft::{Draft, Plan};
use super::error::{SettingsError, in_field};
use super::groups::GroupEditor;
use super::scope::{Scope, Tool};
use super::{approval, price};

/// Plans `change` for the tools `names`. `known` has the tools that the caller may know of.
pub fn plan_change(
    scope: &Scope,
    known: &BTreeMap<String, Tool>,
    names: &[String],
    change: Option<Change>,
) -> Result<Plan, SettingsError> {
    let mut draft = Draft::new(scope);
    let tools = if matches!(change, Some(Change::EditRole(_) | Change::EditGroup(_))) {
        Vec::new()
    } else {
        resolve(&mut draft, known, names)
    };
    match change {
        None | Some(Change::DropApproval(false)) => {
            return Err(SettingsError::invalid("change", "is missing"));
        }
        Some(Change::GiveAccess(grantee)) => Grantee::find(&mut draft, &grantee)?.give(&mut draft, tools),
        Some(Change::RemoveAccess(grantee)) => Grantee::find(&mut draft, &grantee)?.remove(&mut draft, tools),
        Some(Change::RequireApproval(role)) => approval::require(
            &mut draft,
            &tools,
            in_field("require_approval", (!role.is_empty()).then(|| RoleId::new(&role)).transpose())?,
        ),
        Some(Change::DropApproval(true)) => approval::stop_requiring(&mut draft, &tools),
        Some(Change::SetPrice(amount)) => {
            price::set(&mut draft, &tools, &[("set_price", Meter::Call, &amount)])
        }
        Some(Change::SetTokenPrices(pb::TokenPrices { input, output, cached_input })) => {
            let mut amounts =
                vec![("input", Meter::UncachedInput, &*input), ("output", Meter::Output, &output)];
            amounts.extend((!cached_input.is_empty()).then_some((
                "cached_input",
                Meter::CacheRead,
                &*cached_input,
            )));
            price::set(&mut draft, &tools, &amounts)
        }
        Some(Change::EditGroup(edit)) => edit_group(&mut draft, known, &edit),
        Some(Change::EditRole(edit)) => edit_role(&mut draft, known, &edit),
    }?;
    Ok(draft.finish())
}

pub(super) fn pattern(tool: &Tool) -> Result<Glob, SettingsError> {
    Glob::new(tool.name()).map_err(|error| SettingsError::invalid("tools", error))
}

/// Returns the tools that exist and that a record can name exactly. The others get an obstacle.
fn resolve(draft: &mut Draft<'_>, known: &BTreeMap<String, Tool>, names: &[String]) -> Vec<Tool> {
    let mut tools = Vec::new();
    for name in BTreeSet::from_iter(names) {
        match known.get(name) {
            Some(tool) if pattern(tool).is_ok_and(|pattern| pattern.is_exact()) => tools.push(tool.clone()),
            Some(tool) => draft.obstruct(
                tool,
                "A rule with this name would also match other tools. Rename the tool at its upstream.",
            ),
            None => draft.obstruct(&Tool::unlisted(name), "No upstream has this tool or model."),
        }
    }
    tools
}

fn edit_role(
    draft: &mut Draft<'_>,
    known: &BTreeMap<String, Tool>,
    edit: &pb::RoleEdit,
) -> Result<(), SettingsError> {
    let role = if !edit.role.is_empty() {
        draft.role(&in_field("role", RoleId::new(&edit.role))?)?
    } else if edit.name.is_empty() {
        return Err(SettingsError::invalid("name", "enter a name for the role"));
    } else {
        let id = draft.free_id("role", "", &edit.name);
        let is_reserved = [Role::GROUP_PREFIX, Role::PERSONAL_PREFIX, Approval::MADE_ID_PREFIX]
            .iter()
            .any(|prefix| id.starts_with(prefix));
        let id = if is_reserved { draft.free_id("role", "role-", &edit.name) } else { id };
        let role = draft.new_role(&id, &edit.name, &edit.description)?;
        draft.put(role.clone());
        role
    };
    edit_tools(draft, known, &Grantee::Role(role.id.clone()), &edit.add_tools, &edit.remove_tools)?;
    for group in &edit.remove_groups {
        GroupEditor::find(draft, group)?.remove_role(draft, &role.id)?;
    }
    for group in &edit.add_groups {
        GroupEditor::find(draft, group)?.add_role(draft, &role.id)?;
    }
    draft.response.role = role.id.to_string();
    Ok(())
}

fn edit_group(
    draft: &mut Draft<'_>,
    known: &BTreeMap<String, Tool>,
    edit: &pb::GroupEdit,
) -> Result<(), SettingsError> {
    let wanted = edit.group.clone().unwrap_or_default();
    let group = GroupEditor::find_or_new(draft, &wanted, !edit.without_provider)?;
    let only_takes =
        !(edit.remove_tools.is_empty() && edit.remove_roles.is_empty() && edit.remove_members.is_empty())
            && (edit.add_tools.is_empty() && edit.add_roles.is_empty() && edit.add_members.is_empty());
    if group.is_known && edit.create {
        return Err(SettingsError::invalid("group", format!("{} already exists", wanted.name)));
    } else if !group.is_known && (only_takes || !edit.rename.is_empty()) {
        return Err(SettingsError::NotFound { kind: "group", id: wanted.name });
    } else if !group.is_known {
        group.own_role_or_new(draft)?;
    }
    if !edit.rename.is_empty() {
        group.rename(draft, &edit.rename);
    }
    for id in &edit.remove_roles {
        group.remove_role(draft, &in_field("role", RoleId::new(id))?)?;
    }
    for id in &edit.add_roles {
        let role = draft.role(&in_field("role", RoleId::new(id))?)?;
        group.add_role(draft, &role.id)?;
    }
    edit.remove_members.iter().try_for_each(|id| group.remove_member(draft, id))?;
    edit.add_members.iter().try_for_each(|id| group.add_member(draft, id))?;
    edit_tools(draft, known, &Grantee::Group(group), &edit.add_tools, &edit.remove_tools)
}

/// `add` can also name all tools or models of an upstream.
fn edit_tools(
    draft: &mut Draft<'_>,
    known: &BTreeMap<String, Tool>,
    grantee: &Grantee,
    add: &[String],
    remove: &[String],
) -> Result<(), SettingsError> {
    let is_whole_upstream =
        |name: &String| name.strip_suffix("__*").is_some_and(|id| UpstreamId::new(id).is_ok());
    let (whole, single): (Vec<_>, Vec<_>) = add.iter().cloned().partition(is_whole_upstream);
    let mut add = resolve(draft, known, &single);
    add.extend(whole.iter().map(|name| Tool::unlisted(name)));
    let remove = remove.iter().map(|name| known.get(name).cloned().unwrap_or_else(|| Tool::unlisted(name)));
    grantee.change(draft, add, remove.collect())
}
