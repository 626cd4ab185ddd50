//! Ends the sessions of a principal that have no key to revoke.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::limits;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::{Consistency, View};
use crate::wire;

pub(crate) async fn end(
    core: &Core,
    call: &AdminCall,
    message: pb::EndSessionsRequest,
) -> Result<pb::EndSessionsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let principal: PrincipalId = wire::id("principal", &message.principal)?;
    let check_level =
        |view: &View| wire::check_level("ending sessions", limits::FEATURE_LEVEL_SUCCESSION, view);
    if (&call.identity.tenant, &call.identity.principal) == (&tenant, &principal) {
        // The write would give this reason only to a caller with `UserModify`.
        check_level(&core.ports.cluster.consistent(Consistency::Linearizable, call.deadline).await?)?;
    }
    let write = core.write(call, &message, tenant.clone(), |_, view| {
        check_level(view)?;
        Ok(Command::EndSessions { tenant, principal })
    });
    Ok(pb::EndSessionsResponse { result: write.await? })
}
