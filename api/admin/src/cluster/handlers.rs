//! Membership changes, leader transfer and cluster settings.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::model::{ClusterSettings, NodeRole};
use only1mcp_domain::outcome::Rejection;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::cluster::upgrade;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::{Consistency, MembershipError, ProposeError};
use crate::wire;
use crate::write::WriteRoute;

async fn transfer(core: &Core, call: &AdminCall, to: NodeId) -> Result<(), AdminError> {
    let cluster = &core.ports.cluster;
    let view = cluster.consistent(Consistency::Linearizable, call.deadline).await?;
    core.authorize(call, &view, &TenantId::system())?;
    cluster.transfer_leader(to, call.deadline).await.map_err(|error| match error {
        MembershipError::Propose(ProposeError::Unknown { .. }) => AdminError::TransferUnknown,
        MembershipError::Propose(ProposeError::Stopped { .. }) => AdminError::Stopped,
        MembershipError::Propose(_) => AdminError::Unavailable,
        MembershipError::Refused { detail } => AdminError::MembershipRefused { detail },
    })
}

pub(crate) async fn remove_node(
    core: &Core,
    call: &AdminCall,
    message: pb::RemoveNodeRequest,
) -> Result<pb::RemoveNodeResponse, AdminError> {
    let command =
        Command::RemoveNode { node: NodeId(message.node), lose_journal: message.lose_journal, voters: 0 };
    let write = core.write_by(WriteRoute::RemoveNode, call, &message, TenantId::system(), |_, _| Ok(command));
    Ok(pb::RemoveNodeResponse { result: write.await? })
}

pub(crate) async fn transfer_leader(
    core: &Core,
    call: &AdminCall,
    message: pb::TransferLeaderRequest,
) -> Result<pb::TransferLeaderResponse, AdminError> {
    transfer(core, call, NodeId(message.node)).await?;
    Ok(pb::TransferLeaderResponse { leader: message.node })
}

pub(crate) async fn get_settings(
    core: &Core,
    call: &AdminCall,
    message: pb::GetSettingsRequest,
) -> Result<pb::GetSettingsResponse, AdminError> {
    let view = core.read(call, message.consistency, &TenantId::system()).await?;
    let formed = view.state.cluster.as_ref().ok_or(AdminError::Rejected(Rejection::NotFormed {}))?;
    Ok(pb::GetSettingsResponse {
        read: core.read_info(&view),
        settings: Some((&formed.settings.value).into()),
        revision: formed.settings.revision,
    })
}

pub(crate) async fn set_settings(
    core: &Core,
    call: &AdminCall,
    message: pb::SetSettingsRequest,
) -> Result<pb::SetSettingsResponse, AdminError> {
    let settings: ClusterSettings = wire::record("settings", message.settings.clone())?;
    upgrade::check_members_support(core, call, settings.feature_level).await?;
    let write = core.write(call, &message, TenantId::system(), |draft, _| {
        Ok(Command::SetSettings { settings, if_revision: draft.if_revision })
    });
    Ok(pb::SetSettingsResponse { result: write.await? })
}

pub(crate) async fn promote_node(
    core: &Core,
    call: &AdminCall,
    message: pb::PromoteNodeRequest,
) -> Result<pb::PromoteNodeResponse, AdminError> {
    let command = Command::SetNodeRole { node: NodeId(message.node), role: NodeRole::Voter };
    let write =
        core.write_by(WriteRoute::PromoteNode, call, &message, TenantId::system(), |_, _| Ok(command));
    Ok(pb::PromoteNodeResponse { result: write.await? })
}
