//! `PlanToolChange`. It authorizes only what its response reveals. `Records.Apply` authorizes the writes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_domain::decide::split_item;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_domain::model::{Approval, Glob, Permission};
use only1mcp_proto::admin as pb;
use pb::plan_tool_change_request::Change;

use super::access::{Grantee, PERSONAL_ROLE_PREFIX};
use super::catalog::{Scope, Tool};
use super::draft::Draft;
use super::groups::{GROUP_ROLE_PREFIX, Group};
use super::{approval, price};
use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

/// The tools, and the groups, of one change.
const PLANNED_NAMES_MAX: usize = 1_000;

pub(crate) async fn plan(
    core: &Arc<Core>,
    call: &AdminCall,
    request: pb::PlanToolChangeRequest,
) -> Result<pb::PlanToolChangeResponse, AdminError> {
    let scope = Scope::open(core, call, &request.tenant).await?;
    let is_price = matches!(request.change, Some(Change::SetPrice(_)));
    scope.require(if is_price { Permission::CostView } else { Permission::GlobalRead })?;
    let (names, groups) = match &request.change {
        Some(Change::EditRole(edit)) => (
            [edit.add_tools.as_slice(), edit.remove_tools.as_slice()].concat(),
            edit.add_groups.len() + edit.remove_groups.len(),
        ),
        _ => (request.tools, 0),
    };
    if names.len().max(groups) > PLANNED_NAMES_MAX {
        return Err(AdminError::invalid(
            "tools",
            format!("one change can name at most {PLANNED_NAMES_MAX} tools or groups"),
        ));
    }
    let upstreams: BTreeSet<_> =
        names.iter().filter_map(|name| UpstreamId::new(split_item(name)?.0).ok()).collect();
    let only = upstreams.first().filter(|_| upstreams.len() == 1).cloned();
    let (inventory, change) = (scope.inventory(only.clone()).await?, request.change);
    let work = move |_: &dyn Fn() -> bool| {
        let (mut draft, known) = (Draft::new(&scope), scope.tools(inventory, only.as_ref()));
        let tools = if matches!(change, Some(Change::EditRole(_))) {
            Vec::new()
        } else {
            resolve(&mut draft, &known, &names)
        };
        match change {
            None | Some(Change::DropApproval(false)) => {
                return Err(AdminError::invalid("change", "is missing"));
            }
            Some(Change::GiveAccess(grantee)) => Grantee::find(&mut draft, &grantee)?.give(&mut draft, tools),
            Some(Change::RemoveAccess(grantee)) => {
                Grantee::find(&mut draft, &grantee)?.remove(&mut draft, tools)
            }
            Some(Change::RequireApproval(role)) => {
                approval::require(&mut draft, &tools, wire::optional_id("require_approval", &role)?)
            }
            Some(Change::DropApproval(true)) => approval::stop_requiring(&mut draft, &tools),
            Some(Change::SetPrice(amount)) => price::set(&mut draft, &tools, &amount),
            Some(Change::EditRole(edit)) => edit_role(&mut draft, &known, &edit),
        }?;
        Ok(draft.finish())
    };
    in_background(call, work).await
}

pub(super) fn pattern(tool: &Tool) -> Result<Glob, AdminError> {
    Glob::new(tool.name()).map_err(|error| AdminError::invalid("tools", error))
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
            None => draft.obstruct(&Tool::unlisted(name), "No upstream lists this tool."),
        }
    }
    tools
}

fn edit_role(
    draft: &mut Draft<'_>,
    known: &BTreeMap<String, Tool>,
    edit: &pb::RoleEdit,
) -> Result<(), AdminError> {
    let role = if !edit.role.is_empty() {
        draft.role(&wire::id("role", &edit.role)?)?
    } else if edit.name.is_empty() {
        return Err(AdminError::invalid("name", "enter a name for the role"));
    } else {
        let id = draft.free_id("role", "", &edit.name);
        let is_reserved = [GROUP_ROLE_PREFIX, PERSONAL_ROLE_PREFIX, Approval::MADE_ID_PREFIX]
            .iter()
            .any(|prefix| id.starts_with(prefix));
        let id = if is_reserved { draft.free_id("role", "role-", &edit.name) } else { id };
        let role = draft.new_role(&id, &edit.name, &edit.description)?;
        draft.put(role.clone());
        role
    };
    let is_whole_upstream =
        |name: &String| name.strip_suffix("__*").is_some_and(|id| UpstreamId::new(id).is_ok());
    let (whole, single): (Vec<_>, Vec<_>) = edit.add_tools.iter().cloned().partition(is_whole_upstream);
    let mut add = resolve(draft, known, &single);
    add.extend(whole.iter().map(|name| Tool::unlisted(name)));
    let remove =
        edit.remove_tools.iter().map(|name| known.get(name).cloned().unwrap_or_else(|| Tool::unlisted(name)));
    Grantee::Role(role.id.clone()).change(draft, add, remove.collect())?;
    for group in &edit.remove_groups {
        Group::find(draft, group)?.remove_role(draft, &role.id)?;
    }
    for group in &edit.add_groups {
        Group::find(draft, group)?.add_role(draft, &role.id)?;
    }
    draft.response.role = role.id.to_string();
    Ok(())
}
