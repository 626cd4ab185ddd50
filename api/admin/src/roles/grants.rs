//! Grants, which give a role to a principal, optionally under conditions and for a limited time.

use std::ops::Bound;

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{GrantId, PrincipalId, RoleId};
use only1mcp_domain::model::{Grant, Permission};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{hex, limits};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::Listing;
use crate::records::{RecordContext, delete_handler};
use crate::wire;

/// Placeholder for an id that the server generates. It is replaced before the command is built.
const PLACEHOLDER_ID: &str = "unnamed";

/// Builds the grant that a request describes.
pub(crate) fn from_wire(call: &AdminCall, message: Option<m::Grant>) -> Result<Grant, AdminError> {
    let requested = message.map(|mut grant| {
        if grant.tenant.is_empty() {
            grant.tenant = call.identity.tenant.to_string();
        }
        if grant.id.is_empty() {
            PLACEHOLDER_ID.clone_into(&mut grant.id);
        }
        grant.conditions.get_or_insert_default();
        grant
    });
    wire::record("grant", requested)
}

pub(crate) async fn create(
    core: &Core,
    call: &AdminCall,
    message: pb::CreateGrantRequest,
) -> Result<pb::CreateGrantResponse, AdminError> {
    let unnamed = message.grant.as_ref().is_some_and(|grant| grant.id.is_empty());
    let mut grant = from_wire(call, message.grant.clone())?;
    let tenant = grant.tenant.clone();
    let named = (!unnamed).then(|| grant.id.to_string());
    let write = core.write(call, &message, tenant.clone(), |draft, view| {
        if unnamed {
            grant.id = wire::id("grant.id", &draft.generated_id('g'))?;
        }
        let grant = RecordContext { core, call, view }.complete_new(grant)?;
        Ok(Command::Record(RecordCommand::CreateGrant(grant)))
    });
    let result = write.await?;
    // A generated id is derived from the command's, so a retry returns the same one.
    let generated = || result.as_ref().map(|r| hex::encode(&r.command_id)).unwrap_or_default();
    let grant_id = named.unwrap_or_else(|| format!("g{}", generated()));
    Ok(pb::CreateGrantResponse { grant_id, result })
}

pub(crate) fn usage(state: &State, grant: &Grant) -> pb::GrantUsage {
    let usage = state.grant_usage(grant);
    let named = usage.unused_permissions.iter().take(limits::UNUSED_PERMISSIONS_NAMED_MAX);
    pb::GrantUsage {
        recorded: usage.is_recorded,
        recorded_since_ms: usage.recorded_since.map_or(0, |at| at.0),
        last_used_at_ms: usage.last_used_at.map_or(0, |at| at.0),
        unused_permissions: named.map(Permission::text).collect(),
        unused_permission_count: usage.unused_permissions.len() as u64,
    }
}

fn to_wire(state: &State, record: &Versioned<Grant>, now: TimestampMs) -> pb::GrantRecord {
    let grant = &record.value;
    pb::GrantRecord {
        grant: Some(grant.into()),
        revision: record.revision,
        expired: grant.expires_at.is_some_and(|at| at <= now),
        usage: Some(usage(state, grant)),
    }
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListGrantsRequest,
) -> Result<pb::ListGrantsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let filters = [tenant.as_str(), &message.principal, &message.role];
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &filters)?;
    let matches = |_: &GrantId, record: &Versioned<Grant>| {
        let grant = &record.value;
        (message.principal.is_empty() || grant.principal.as_str() == message.principal)
            && (message.role.is_empty() || grant.role.as_str() == message.role)
    };
    let state = &list.view.state;
    let (principal, role) = (PrincipalId::new(&message.principal), RoleId::new(&message.role));
    let ids: Box<dyn Iterator<Item = &GrantId>> = match (&principal, &role) {
        (Ok(principal), _) => Box::new(state.lookup.grants_of(&tenant, principal)),
        (_, Ok(role)) => Box::new(state.lookup.grants_to(&tenant, role)),
        _ => {
            let all = state
                .grants
                .range((wire::start::<GrantId>(&tenant, list.after.as_deref())?, Bound::Unbounded));
            Box::new(all.take_while(|((of, _), _)| *of == tenant).map(|((_, id), _)| id))
        }
    };
    let left = ids.skip_while(|id| Some(id.as_str()) <= list.after.as_deref());
    let left = left.filter_map(|id| Some((id, state.grants.get(&(tenant.clone(), id.clone()))?)));
    let (rows, next_page_token) = list.take_from(&core.pins, left, matches, ToString::to_string);
    let records = rows.into_iter().map(|(_, record)| to_wire(state, record, list.view.now)).collect();
    Ok(pb::ListGrantsResponse { read: core.read_info(&list.view), records, next_page_token })
}

delete_handler! { revoke(RevokeGrantRequest) -> RevokeGrantResponse, RevokeGrant { grant } }
