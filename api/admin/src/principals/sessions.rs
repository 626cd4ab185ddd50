//! Ends the sessions of a principal that have no key to revoke.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::PrincipalId;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

pub(crate) async fn end(
    core: &Core,
    call: &AdminCall,
    message: pb::EndSessionsRequest,
) -> Result<pb::EndSessionsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let principal: PrincipalId = wire::id("principal", &message.principal)?;
    let write =
        core.write(call, &message, tenant.clone(), |_, _| Ok(Command::EndSessions { tenant, principal }));
    Ok(pb::EndSessionsResponse { result: write.await? })
}
