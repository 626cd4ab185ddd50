//! Lists approvals, and opens the arguments of one for those who may see them.

use std::ops::Bound;

use imbl::OrdMap;
use only1mcp_domain::ids::{CommandId, PrincipalId, RecordId, TenantId};
use only1mcp_domain::model::{Approval, ApprovalStatus, ApprovalSubject, SlotPart};
use only1mcp_proto::admin as pb;

use super::describe;
use super::visibility::Visibility;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::Listing;
use crate::ports::{Consistency, Opened};
use crate::wire;

pub(super) fn texts<T: ToString>(all: &[T]) -> Vec<String> {
    all.iter().map(ToString::to_string).collect()
}

fn info(visibility: &Visibility<'_>, approval: &Approval) -> pb::ApprovalInfo {
    let state = &visibility.view.state;
    let approvers = state.approvers_of(approval).cloned().unwrap_or_default();
    let digest = match &approval.wanted {
        ApprovalSubject::Call { digest, .. } => digest.0.to_vec(),
        ApprovalSubject::Role(_)
        | ApprovalSubject::Tool(_)
        | ApprovalSubject::BreakGlass(_)
        | ApprovalSubject::Budget(_) => Vec::new(),
    };
    let decider = approval.decided_by.split_once('/').filter(|(home, _)| *home == approval.tenant.as_str());
    let decider = decider.and_then(|(_, id)| PrincipalId::new(id).ok());
    let sees_names = visibility.sees_names(approval);
    let named = [&approval.principal].into_iter().chain(&decider).chain(&approvers.principals);
    let requester = sees_names.then(|| visibility.person(&approval.principal)).flatten();
    let Approval { wanted, reason, answer, .. } =
        crate::subjects::open_approval(visibility.core, state, approval);
    let agent = approval.agent.as_ref().map(ToString::to_string).unwrap_or_default();
    let mut names = describe::names(visibility, named.filter(|_| sees_names));
    let reveal = |name: &str| visibility.core.ports.personal.reveal(state, &approval.tenant, name);
    let mut keys = state.keys_of(&approval.tenant, &approval.principal).filter(|_| sees_names);
    names.extend(keys.find_map(|key| Some((agent.clone(), key.name_of_agent(&agent, reveal)?))));
    pb::ApprovalInfo {
        may_end: visibility.may_end(approval),
        names,
        principal_email: requester.map(|person| person.email).unwrap_or_default(),
        tenant: approval.tenant.to_string(),
        id: approval.id.to_string(),
        principal: approval.principal.to_string(),
        agent,
        kind: approval.wanted.kind().to_owned(),
        wanted: wanted.name().to_owned(),
        arguments_digest: digest.into(),
        rule: approval.rule.to_string(),
        status: approval.status.name().to_owned(),
        reason,
        for_ms: approval.for_ms,
        asked_at_ms: approval.asked_at.0,
        ends_at_ms: approval.ends_at.0,
        decided_by: approval.decided_by.clone(),
        answer,
        grant: approval.grant.as_ref().map(ToString::to_string).unwrap_or_default(),
        approver_roles: texts(&approvers.roles),
        approver_principals: texts(&approvers.principals),
        may_decide: visibility.may_decide(approval),
        link: state.approval_link(&approval.tenant, &approval.id).unwrap_or_default(),
    }
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListApprovalsRequest,
) -> Result<pb::ListApprovalsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let newest = core.view(call, message.consistency).await?;
    let visibility = match call.is_public {
        true => Visibility::of_named(core, call, &newest, &tenant)?,
        false => Visibility::of(core, call, &newest, &tenant)?,
    };
    let pb::ListApprovalsRequest { status, principal, to_decide, decided, newest_first, .. } = &message;
    if !status.is_empty() && !ApprovalStatus::ALL.iter().any(|known| known.name() == status) {
        return Err(AdminError::invalid("status", "is not one of waiting, approved, refused and granted"));
    }
    let mut filters = vec![tenant.as_str(), status, principal, if *to_decide { "to decide" } else { "" }];
    filters.extend(decided.then_some("decided").into_iter().chain(newest_first.then_some("newest first")));
    let list =
        Listing::start(&core.pins, call, newest.clone(), message.page_size, &message.page_token, &filters)?;
    // Chosen before the page is cut, because its token names the last key that was looked at.
    let chosen = list.view.state.approvals(&tenant).filter(|approval| {
        (status.is_empty() || approval.status.name() == status)
            && (!decided || approval.status != ApprovalStatus::Waiting)
            && (principal.is_empty() || approval.principal.as_str() == principal)
            && (!to_decide || visibility.may_decide(approval))
            && visibility.knows(approval)
    });
    let key = |approval: &Approval| match newest_first {
        true => format!("{:020}/{}", !approval.asked_at.0, approval.id),
        false => approval.id.to_string(),
    };
    let chosen: OrdMap<String, &Approval> = chosen.map(|approval| (key(approval), approval)).collect();
    let start = list.after.clone().map_or(Bound::Unbounded, Bound::Excluded);
    let (rows, next_page_token) =
        list.take(&core.pins, &chosen, start, |_| true, |_| true, ToString::to_string);
    let approvals = rows.into_iter().map(|approval| info(&visibility, approval)).collect();
    Ok(pb::ListApprovalsResponse {
        read: core.read_info(&list.view),
        approvals,
        next_page_token,
        total: chosen.len() as u64,
    })
}

pub(crate) async fn get(
    core: &Core,
    call: &AdminCall,
    message: pb::GetApprovalRequest,
) -> Result<pb::GetApprovalResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.view(call, message.consistency).await?;
    let visibility = Visibility::of_named(core, call, &view, &tenant)?;
    let approval = visibility.find(&wire::id("id", &message.id)?)?;
    let (arguments, arguments_status) = match open_arguments(core, &visibility, approval) {
        Ok(arguments) => (arguments, "open".to_owned()),
        Err(status) => (String::new(), status),
    };
    let role = match &approval.wanted {
        ApprovalSubject::Role(role) | ApprovalSubject::BreakGlass(role) => {
            describe::role(&view.state, &tenant, role)
        }
        ApprovalSubject::Call { .. } | ApprovalSubject::Tool(_) | ApprovalSubject::Budget(_) => None,
    };
    let calls = crate::subjects::open_calls(core, &view.state, &tenant, &approval.exposed_by);
    // A relay learns nothing about the requester's other calls.
    let exposed_by = calls.iter().filter(|_| visibility.sees_names(approval));
    Ok(pb::GetApprovalResponse {
        read: core.read_info(&view),
        approval: Some(info(&visibility, approval)),
        arguments,
        arguments_status,
        rule_description: describe::rule(&view.state, approval).unwrap_or_default(),
        role,
        exposed_by: exposed_by.map(Into::into).collect(),
    })
}

/// Errors: why they are not shown, as the API names it.
fn open_arguments(core: &Core, visibility: &Visibility<'_>, approval: &Approval) -> Result<String, String> {
    let secrets = &approval.secrets;
    if secrets.slot.is_none() && secrets.text.is_empty() {
        return Err("none".to_owned());
    }
    if !visibility.sees_arguments(approval) {
        return Err("withheld".to_owned());
    }
    let Some(slot) = &secrets.slot else { return Ok(secrets.text.clone()) };
    match core.ports.personal.open(&visibility.view.state, SlotPart::Secrets, slot) {
        Opened::Open { fields, .. } => {
            Ok(fields.into_iter().next().map(|(_, text)| text).unwrap_or_default())
        }
        closed @ (Opened::Erased | Opened::Elsewhere(_) | Opened::Sealed) => {
            Err(closed.status().into_owned())
        }
    }
}

pub(super) fn command_id(result: Option<&pb::WriteResult>) -> CommandId {
    CommandId(result.and_then(|result| result.command_id.as_ref().try_into().ok()).unwrap_or_default())
}

/// Returns the approval as it is once this node has applied the write; `None` if it is gone.
/// Errors: `OutcomeUnknown`, so that the caller asks again and never takes the write for failed. INVARIANT: P8
pub(super) async fn after_write(
    core: &Core,
    call: &AdminCall,
    (tenant, id): (&TenantId, &RecordId),
    result: Option<&pb::WriteResult>,
) -> Result<Option<pb::ApprovalInfo>, AdminError> {
    let mut view = core.ports.cluster.view();
    if result.is_some_and(|result| view.state.last_applied < result.log_index) {
        let newest = core.ports.cluster.consistent(Consistency::Linearizable, call.deadline).await;
        view = newest.map_err(|_| AdminError::OutcomeUnknown { command_id: command_id(result) })?;
    }
    let Ok(visibility) = Visibility::of(core, call, &view, tenant) else { return Ok(None) };
    Ok(visibility.find(id).ok().map(|approval| info(&visibility, approval)))
}
