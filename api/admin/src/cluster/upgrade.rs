//! Raises the cluster's feature level. Every member must support the new level, because one that does not would have to
//! stop.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::ClusterSettings;
use only1mcp_domain::outcome::Rejection;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::{Consistency, MemberObservation};

const FIELD: &str = "feature_level";

/// Raises the feature level to the highest that all members support. Repeating it changes nothing.
pub(crate) async fn finish(
    core: &Core,
    call: &AdminCall,
    message: pb::FinishUpgradeRequest,
) -> Result<pb::FinishUpgradeResponse, AdminError> {
    let view = core.ports.cluster.consistent(Consistency::Linearizable, call.deadline).await?;
    core.authorize(call, &view, &TenantId::system())?;
    let formed = view.state.cluster.as_ref().ok_or(AdminError::Rejected(Rejection::NotFormed {}))?;
    let (settings, revision) = (formed.settings.value.clone(), formed.settings.revision);
    let members = core.ports.cluster.status(call.deadline).await.members;
    let supported = members.iter().map(supported_level).collect::<Result<Vec<_>, _>>()?;
    let feature_level = supported.into_iter().min().unwrap_or(0).max(settings.feature_level);
    let settings = ClusterSettings { feature_level, ..settings };
    let write = core.write(call, &message, TenantId::system(), |_, _| {
        Ok(Command::SetSettings { settings, if_revision: Some(revision) })
    });
    Ok(pb::FinishUpgradeResponse { result: write.await?, feature_level })
}

/// Checks that every member supports `level`, if it is above the level in force.
/// Errors: a member that does not support it, or does not answer.
pub(super) async fn check_members_support(
    core: &Core,
    call: &AdminCall,
    level: u32,
) -> Result<(), AdminError> {
    let view = core.ports.cluster.view();
    let current = view.state.feature_level();
    if level <= current {
        return Ok(());
    }
    core.authorize(call, &view, &TenantId::system())?;
    for member in core.ports.cluster.status(call.deadline).await.members {
        let supported = supported_level(&member)?;
        if supported < level {
            let problem = format!("node {} knows levels up to {supported}: upgrade it first", member.node);
            return Err(AdminError::invalid(FIELD, problem));
        }
    }
    Ok(())
}

/// Errors: the member did not answer.
fn supported_level(member: &MemberObservation) -> Result<u32, AdminError> {
    let problem = || format!("node {} does not answer: start it or remove it first", member.node);
    member.feature_level_max.ok_or_else(|| AdminError::invalid(FIELD, problem()))
}
