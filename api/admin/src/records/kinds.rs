//! Lists the kinds of records, with what the caller may do with each.

use only1mcp_apply::kind_summaries;
use only1mcp_proto::admin as pb;

use super::access::needed_to_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListKindsRequest,
) -> Result<pb::ListKindsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &call.identity.tenant).await?;
    let kinds = kind_summaries(&view.state, &tenant).into_iter().map(|kind| {
        let may_read = core.may(call, &view, &tenant, &needed_to_read(kind.name));
        // Operators see every tenant in the list of tenants.
        let count =
            if kind.name == "tenant" && tenant.is_system() { view.state.tenants.len() } else { kind.count };
        pb::list_kinds_response::Kind {
            name: kind.name.to_owned(),
            may_read,
            may_create: core.has_required(call, &view, kind.needed_to_create),
            count: if may_read { u64::try_from(count).unwrap_or(u64::MAX) } else { 0 },
        }
    });
    Ok(pb::ListKindsResponse { read: core.read_info(&view), kinds: kinds.collect() })
}
