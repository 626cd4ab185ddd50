//! Returns the head of the audit chain.

use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;

pub(crate) async fn get_audit_head(
    core: &Core,
    call: &AdminCall,
    message: pb::GetAuditHeadRequest,
) -> Result<pb::GetAuditHeadResponse, AdminError> {
    let view = core.read(call, message.consistency, &call.identity.tenant).await?;
    let chain = view.state.chain;
    Ok(pb::GetAuditHeadResponse {
        read: core.read_info(&view),
        index: chain.index.0,
        hash: chain.hash.0.to_vec().into(),
    })
}
