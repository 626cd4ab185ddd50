//! Decides an approval, or withdraws it before it expires.

use only1mcp_domain::command::Command;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{PrincipalId, RecordId};
use only1mcp_domain::model::{Approval, ApprovalChange, ApprovalStep};
use only1mcp_proto::admin as pb;
use pb::decide_approval_request::Verdict;

use super::read::{after_write, texts};
use super::visibility::Visibility;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

pub(crate) async fn decide(
    core: &Core,
    call: &AdminCall,
    message: pb::DecideApprovalRequest,
) -> Result<pb::DecideApprovalResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let id: RecordId = wire::id("id", &message.id)?;
    let on_behalf_of: Option<PrincipalId> = wire::optional_id("on_behalf_of", &message.on_behalf_of)?;
    let approves = match message.verdict() {
        Verdict::Approve => true,
        Verdict::Refuse if message.standing_ms == 0 => false,
        Verdict::Refuse => return Err(AdminError::invalid("standing_ms", "does not apply to a refusal")),
        Verdict::Unspecified => return Err(AdminError::invalid("verdict", "is neither APPROVE nor REFUSE")),
    };
    let write = core.write(call, &message, tenant.clone(), |_, view| {
        let visibility = Visibility::of(core, call, view, &tenant)?;
        let approval = find(&visibility, &id)?;
        if visibility.has_asked(approval) {
            return Err(refused(
                &visibility,
                Reason::NoPermission,
                "you cannot decide your own request".to_owned(),
            ));
        }
        if on_behalf_of.is_none() {
            check_approver(&visibility, approval)?;
        } else if !visibility.is_relay(approval) {
            let detail = format!("only a relay of {} can decide on behalf of others", approval.rule);
            return Err(refused(&visibility, Reason::NoPermission, detail));
        }
        let (reason, standing_ms) = (message.reason.trim().to_owned(), message.standing_ms);
        Ok(command(approval, ApprovalStep::Decide { approves, reason, standing_ms, on_behalf_of }))
    });
    let result = write.await?;
    let approval = after_write(core, call, (&tenant, &id), result.as_ref()).await?;
    Ok(pb::DecideApprovalResponse { result, approval })
}

pub(crate) async fn end(
    core: &Core,
    call: &AdminCall,
    message: pb::EndApprovalRequest,
) -> Result<pb::EndApprovalResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let id: RecordId = wire::id("id", &message.id)?;
    let write = core.write(call, &message, tenant.clone(), |_, view| {
        let visibility = Visibility::of(core, call, view, &tenant)?;
        let approval = find(&visibility, &id)?;
        if !visibility.has_asked(approval) {
            check_approver(&visibility, approval)?;
        }
        Ok(command(approval, ApprovalStep::End))
    });
    Ok(pb::EndApprovalResponse { result: write.await? })
}

fn command(approval: &Approval, step: ApprovalStep) -> Command {
    Command::Approval(Box::new(ApprovalChange {
        tenant: approval.tenant.clone(),
        id: approval.id.clone(),
        encrypted_item: None,
        step,
    }))
}

/// The attempt is recorded whether the approval is hidden or missing, so the audit trail does not distinguish them.
fn find<'a>(visibility: &Visibility<'a>, id: &RecordId) -> Result<&'a Approval, AdminError> {
    visibility.find(id).inspect_err(|_| {
        visibility.record_refusal(Reason::NoPermission);
    })
}

fn check_approver(visibility: &Visibility<'_>, approval: &Approval) -> Result<(), AdminError> {
    let Err(reason) = visibility.may_approve(approval) else { return Ok(()) };
    let named = visibility.view.state.approvers_of(approval).filter(|named| !named.names_nobody());
    let who = named.map_or_else(
        || format!("anyone with {}", approval.wanted.deciding_permission().name()),
        |named| {
            let roles = named.roles.iter().map(|role| format!("role {role}"));
            roles.chain(texts(&named.principals)).collect::<Vec<_>>().join(", ")
        },
    );
    let detail = format!(
        "you are not an approver of {}, or your role requires another network, another time or a second factor; the approvers are: {who}",
        approval.rule
    );
    Err(refused(visibility, reason, detail))
}

fn refused(visibility: &Visibility<'_>, reason: Reason, detail: String) -> AdminError {
    AdminError::NotEntitled { code: "NOT_APPROVER", detail, decision: visibility.record_refusal(reason) }
}
