//! Roles: the four built-in ones, and those that a tenant defines.

use only1mcp_domain::command::RecordCommand;
use only1mcp_domain::ids::{RoleId, TenantId};
use only1mcp_domain::model::{BUILT_IN_ROLES, Role, built_in_roles};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::Listing;
use crate::records::delete_handler;
use crate::{permission_names, wire};

type Roles = imbl::OrdMap<(TenantId, RoleId), Versioned<Role>>;

/// Returns the tenant's own roles together with the built-in ones.
fn visible_roles(state: &State, tenant: &TenantId) -> Roles {
    let mut roles = state.roles.clone();
    for role in built_in_roles() {
        let stored = state.roles.get(&(role.tenant.clone(), role.id.clone())).cloned();
        let record = stored.unwrap_or(Versioned { revision: 0, value: role });
        roles.insert((tenant.clone(), record.value.id.clone()), record);
    }
    roles
}

fn to_wire(record: &Versioned<Role>) -> pb::RoleRecord {
    pb::RoleRecord {
        role: Some((&record.value).into()),
        revision: record.revision,
        built_in: BUILT_IN_ROLES.contains(&record.value.id.as_str()),
    }
}

/// Builds the role that a request describes.
pub(crate) fn from_wire(call: &AdminCall, message: Option<m::Role>) -> Result<Role, AdminError> {
    let requested = message.map(|mut role| {
        if role.tenant.is_empty() {
            role.tenant = call.identity.tenant.to_string();
        }
        role.constraints.get_or_insert_default();
        role
    });
    if let Some(role) = &requested {
        permission_names::check(&role.permissions)?;
    }
    let mut role: Role = wire::record("role", requested)?;
    role.permissions.sort();
    role.permissions.dedup();
    Ok(role)
}

pub(crate) async fn put(
    core: &Core,
    call: &AdminCall,
    message: pb::PutRoleRequest,
) -> Result<pb::PutRoleResponse, AdminError> {
    let role = from_wire(call, message.role.clone())?;
    let command = |role, if_revision| RecordCommand::PutRole { role, if_revision };
    Ok(pb::PutRoleResponse { result: core.put_record(call, &message, role, command).await? })
}

pub(crate) async fn get(
    core: &Core,
    call: &AdminCall,
    message: pb::GetRoleRequest,
) -> Result<pb::GetRoleResponse, AdminError> {
    let key = (call.tenant(&message.tenant)?, wire::id("role", &message.role)?);
    let view = core.read(call, message.consistency, &key.0).await?;
    let roles = visible_roles(&view.state, &key.0);
    let record = roles.get(&key).ok_or_else(|| AdminError::not_found_in("role", (&key.0, &key.1)))?;
    Ok(pb::GetRoleResponse { read: core.read_info(&view), record: Some(to_wire(record)) })
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListRolesRequest,
) -> Result<pb::ListRolesResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let filters = [tenant.as_str()];
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &filters)?;
    let start = wire::start(&tenant, list.after.as_deref())?;
    let roles = visible_roles(&list.view.state, &tenant);
    let (rows, next_page_token) =
        list.take(&core.pins, &roles, start, |(t, _)| *t == tenant, |_| true, |(_, id)| id.to_string());
    let records = rows.into_iter().map(to_wire).collect();
    Ok(pb::ListRolesResponse { read: core.read_info(&list.view), records, next_page_token })
}

delete_handler! { delete(DeleteRoleRequest) -> DeleteRoleResponse, DeleteRole { role, if_revision } }
