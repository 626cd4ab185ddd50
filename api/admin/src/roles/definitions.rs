//! Roles: the four built-in ones, and those that a tenant defines.

use std::collections::{BTreeSet, VecDeque};

use only1mcp_domain::command::RecordCommand;
use only1mcp_domain::ids::{RoleId, TenantId};
use only1mcp_domain::model::{Approval, BUILT_IN_ROLES, Role, built_in_roles};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::Listing;
use crate::records::delete_handler;
use crate::search::Search;
use crate::{permission_names, wire};

const HEIRS_MAX: usize = 100;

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

/// Returns the role, followed by all roles that it inherits from, nearest first. Empty if there is no such role.
pub(crate) fn with_ancestors(state: &State, tenant: &TenantId, role: &RoleId) -> Vec<Role> {
    let roles = visible_roles(state, tenant);
    let (mut found, mut queue) = (Vec::new(), VecDeque::from([role]));
    let mut seen = BTreeSet::from([role]);
    while let Some(id) = queue.pop_front() {
        let Some(record) = roles.get(&(tenant.clone(), id.clone())) else { continue };
        queue.extend(record.value.inherits_from.iter().filter(|parent| seen.insert(*parent)));
        found.push(record.value.clone());
    }
    found
}

fn to_wire(state: &State, tenant: &TenantId, record: &Versioned<Role>) -> pb::RoleRecord {
    pb::RoleRecord {
        grants: state.lookup.grant_count(tenant, &record.value.id) as u64,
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
    let command = |role, if_revision| RecordCommand::PutRole { role, if_revision };
    Ok(pb::PutRoleResponse {
        result: core.put_record(call, &message, message.role.clone(), from_wire, command).await?,
    })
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
    let (state, (tenant, role)) = (&view.state, &key);
    Ok(pb::GetRoleResponse {
        read: core.read_info(&view),
        record: Some(to_wire(state, tenant, record)),
        ancestors: with_ancestors(state, tenant, role).iter().skip(1).map(Into::into).collect(),
        heirs: state.lookup.heirs(tenant, role).take(HEIRS_MAX).map(ToString::to_string).collect(),
    })
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListRolesRequest,
) -> Result<pb::ListRolesResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let search = Search::parse(&message.search)?;
    let mut filters = vec![tenant.as_str()];
    // Nodes of 0.36 must compute the same digest.
    if !message.search.is_empty() || message.skip_generated {
        filters.extend([message.search.as_str(), if message.skip_generated { "defined" } else { "" }]);
    }
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &filters)?;
    let start = wire::start(&tenant, list.after.as_deref())?;
    let roles = visible_roles(&list.view.state, &tenant);
    let matches = |Versioned { value: role, .. }: &Versioned<Role>| {
        !(message.skip_generated && role.id.as_str().starts_with(Approval::MADE_ID_PREFIX))
            && search.matches(&[role.id.as_str(), &role.name, &role.description])
    };
    let (rows, next_page_token) =
        list.take(&core.pins, &roles, start, |(t, _)| *t == tenant, matches, |(_, id)| id.to_string());
    let records = rows.into_iter().map(|record| to_wire(&list.view.state, &tenant, record)).collect();
    Ok(pb::ListRolesResponse { read: core.read_info(&list.view), records, next_page_token })
}

delete_handler! { delete(DeleteRoleRequest) -> DeleteRoleResponse, DeleteRole { role, if_revision } }
