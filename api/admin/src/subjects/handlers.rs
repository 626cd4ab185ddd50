//! Erasure of personal data, legal holds, and renewal of the key generation.

use only1mcp_domain::Rejection;
use only1mcp_domain::command::Command;
use only1mcp_domain::erasable;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::Permission;
use only1mcp_proto::admin as pb;

use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

pub(crate) async fn erase_subject(
    core: &Core,
    call: &AdminCall,
    message: pb::EraseSubjectRequest,
) -> Result<pb::EraseSubjectResponse, AdminError> {
    let tenant: TenantId = call.tenant(&message.tenant)?;
    let principal: PrincipalId = wire::id("principal", &message.principal)?;
    let write = core.write(call, &message, tenant.clone(), |_, _| {
        Ok(Command::EraseSubject { tenant: tenant.clone(), principal })
    });
    let mut result = write.await;
    if let Err(AdminError::Rejected(Rejection::InUse { by, .. })) = &mut result {
        // Like `GetSubject`, it shows the reason of a hold only with this permission.
        let view = core.ports.cluster.view();
        *by = if core.may(call, &view, &tenant, &RequiredAuthority::InTenant(Permission::GlobalRead)) {
            core.ports.personal.reveal(&view.state, &tenant, by)
        } else {
            erasable::replace(by, |_| "[withheld]".to_owned())
        };
    }
    Ok(pb::EraseSubjectResponse { result: result? })
}

pub(crate) async fn hold_subject(
    core: &Core,
    call: &AdminCall,
    message: pb::HoldSubjectRequest,
) -> Result<pb::HoldSubjectResponse, AdminError> {
    let tenant: TenantId = call.tenant(&message.tenant)?;
    let principal: PrincipalId = wire::id("principal", &message.principal)?;
    let hold = message.hold.clone();
    let write = core
        .write(call, &message, tenant.clone(), |_, _| Ok(Command::HoldSubject { tenant, principal, hold }));
    Ok(pb::HoldSubjectResponse { result: write.await? })
}

pub(crate) async fn renew_erasure(
    core: &Core,
    call: &AdminCall,
    message: pb::RenewErasureRequest,
) -> Result<pb::RenewErasureResponse, AdminError> {
    let write = core.write(call, &message, TenantId::system(), |_, _| Ok(Command::WantGeneration));
    Ok(pb::RenewErasureResponse { result: write.await? })
}
