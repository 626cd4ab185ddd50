//! Principals: create, get, update, delete.

use std::collections::BTreeSet;

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::RoleId;
use only1mcp_domain::model::{AnyRecord, Principal};
use only1mcp_domain::state::Versioned;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::records::{RecordContext, delete_handler, get_handler};
use crate::subjects::open_principal;
use crate::wire;

pub(crate) fn to_wire(core: &Core, view: &View, record: &Versioned<Principal>) -> pb::PrincipalRecord {
    let principal = Some(open_principal(core, &view.state, &record.value));
    let roles: BTreeSet<_> = roles_in_force(view, &record.value).map(ToString::to_string).collect();
    pb::PrincipalRecord { principal, revision: record.revision, roles: roles.into_iter().collect() }
}

/// Returns the role of each of the principal's grants that is in force.
fn roles_in_force<'v>(view: &'v View, principal: &'v Principal) -> impl Iterator<Item = &'v RoleId> {
    let Principal { tenant, id, .. } = principal;
    let ids = view.state.lookup.grants_of(tenant, id);
    let grants = ids.filter_map(|id| view.state.grants.get(&(tenant.clone(), id.clone())));
    grants.filter(|grant| grant.value.is_in_force(view.now)).map(|grant| &grant.value.role)
}

/// Builds the principal that a request describes, in the caller's own tenant if it names none.
pub(crate) fn from_wire(call: &AdminCall, principal: Option<m::Principal>) -> Result<Principal, AdminError> {
    let principal = principal.map(|mut principal| {
        if principal.tenant.is_empty() {
            principal.tenant = call.identity.tenant.to_string();
        }
        // The proposing node seals the personal data.
        principal.personal = None;
        principal
    });
    wire::record("principal", principal)
}

pub(crate) async fn create_principal(
    core: &Core,
    call: &AdminCall,
    message: pb::CreatePrincipalRequest,
) -> Result<pb::CreatePrincipalResponse, AdminError> {
    let principal = Principal { enabled: true, ..from_wire(call, message.principal.clone())? };
    let id = principal.id.to_string();
    let write = core.write(call, &message, principal.tenant.clone(), |_, view| {
        let context = RecordContext { core, call, view };
        context.check_no_new_twin(&[&principal], &Default::default())?;
        let principal = context.complete_new(principal)?;
        Ok(Command::Record(RecordCommand::CreatePrincipal(principal)))
    });
    Ok(pb::CreatePrincipalResponse { result: write.await?, principal: id })
}

get_handler! {
    get_principal(GetPrincipalRequest) -> GetPrincipalResponse, principal in principals,
    |context, record| to_wire(context.core, context.view, record)
}

pub(crate) async fn update_principal(
    core: &Core,
    call: &AdminCall,
    message: pb::UpdatePrincipalRequest,
) -> Result<pb::UpdatePrincipalResponse, AdminError> {
    let name = AnyRecord::from(from_wire(call, message.principal.clone())?).name();
    let write =
        core.replace_record(call, &message, (name, message.principal.clone()), |context, given, draft| {
            let principal = from_wire(call, given)?;
            let key = (principal.tenant.clone(), principal.id.clone());
            if !context.view.state.principals.contains_key(&key) {
                return Err(AdminError::not_found_in("principal", (&key.0, &key.1)));
            }
            context.check_address(&principal)?;
            context.check_no_new_twin(&[&principal], &Default::default())?;
            let principal = context.complete(principal)?;
            Ok(RecordCommand::UpdatePrincipal { principal, if_revision: draft.if_revision })
        });
    Ok(pb::UpdatePrincipalResponse { result: write.await? })
}

delete_handler! {
    delete_principal(DeletePrincipalRequest) -> DeletePrincipalResponse, DeletePrincipal { principal, if_revision }
}
