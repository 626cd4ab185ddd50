//! Tool restrictions and explicit denies.

use only1mcp_domain::command::RecordCommand;
use only1mcp_domain::model::{DenyRule, ToolRestriction};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::records::{delete_handler, list_handler};
use crate::wire;

/// Builds the restriction that a request describes.
pub(crate) fn restriction(
    call: &AdminCall,
    message: Option<m::ToolRestriction>,
) -> Result<ToolRestriction, AdminError> {
    let requested = message.map(|mut rule| {
        if rule.tenant.is_empty() {
            rule.tenant = call.identity.tenant.to_string();
        }
        rule
    });
    wire::record("restriction", requested)
}

/// Builds the deny that a request describes.
pub(crate) fn deny(call: &AdminCall, message: Option<m::DenyRule>) -> Result<DenyRule, AdminError> {
    let requested = message.map(|mut rule| {
        if rule.tenant.is_empty() {
            rule.tenant = call.identity.tenant.to_string();
        }
        rule
    });
    wire::record("deny", requested)
}

pub(crate) async fn put_restriction(
    core: &Core,
    call: &AdminCall,
    message: pb::PutRestrictionRequest,
) -> Result<pb::PutRestrictionResponse, AdminError> {
    let command = |rule, if_revision| RecordCommand::PutRestriction { rule, if_revision };
    let write = core.put_record(call, &message, message.restriction.clone(), restriction, command);
    Ok(pb::PutRestrictionResponse { result: write.await? })
}

list_handler! {
    list_restrictions(ListRestrictionsRequest) -> ListRestrictionsResponse, restrictions,
    |_, record| pb::RestrictionRecord { restriction: Some((&record.value).into()), revision: record.revision }
}

delete_handler! { delete_restriction(DeleteRestrictionRequest) -> DeleteRestrictionResponse, DeleteRestriction { rule } }

pub(crate) async fn put_deny(
    core: &Core,
    call: &AdminCall,
    message: pb::PutDenyRequest,
) -> Result<pb::PutDenyResponse, AdminError> {
    let command = |rule, if_revision| RecordCommand::PutDeny { rule, if_revision };
    Ok(pb::PutDenyResponse {
        result: core.put_record(call, &message, message.deny.clone(), deny, command).await?,
    })
}

list_handler! {
    list_denies(ListDeniesRequest) -> ListDeniesResponse, denies,
    |_, record| pb::DenyRecord { deny: Some((&record.value).into()), revision: record.revision }
}

delete_handler! { delete_deny(DeleteDenyRequest) -> DeleteDenyResponse, DeleteDeny { rule } }
