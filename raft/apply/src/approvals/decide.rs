//! Approves, denies or withdraws an approval request.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    Approval, ApprovalChange, ApprovalStatus, ApprovalSubject, Approvers, Confidential, Permission,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::{self, Holdings};
use only1mcp_domain::standing::CallerId;
use only1mcp_domain::state::State;

use crate::approvals::step::{forbidden, is_asker, report, store};
use crate::approvals::{expiry, grants};
use crate::audit::Report;
use crate::change::Change;
use crate::kinds::tenant::not_found;
use crate::validate::{Check, ensure, erasable_text};

fn find(change: &Change<'_>, request: &ApprovalChange) -> Result<Approval, Rejection> {
    let found =
        change.state.approval(&request.tenant, &request.id).filter(|found| found.ends_at > change.now());
    found.cloned().ok_or_else(|| not_found("approval", request.id.as_str()))
}

/// If the rule was deleted, anyone who may assign roles is an approver, so that the grant can still be revoked.
/// No evaluator has judged an approver whose decision `is_relayed`, so their lapsed roles are left out here.
fn check_approver(
    state: &State,
    approval: &Approval,
    (home, principal): (&TenantId, &PrincipalId),
    is_relayed: bool,
) -> Check {
    let (tenant, unnamed) = (&approval.tenant, Approvers::default());
    let approvers = state.approvers_of(approval).unwrap_or(&unnamed);
    let held = holdings::grants(state, home, principal, state.log_time);
    let held = held.filter(|grant| !(is_relayed && state.has_lapsed(grant, None)));
    let roles: Vec<_> = held.flat_map(|grant| holdings::reachable_roles(state, home, &grant.role)).collect();
    let holds = |permission| Holdings::of_roles(state, home, &roles).has(&permission);
    let is_named = match (approvers.names_nobody(), home == tenant) {
        (true, true) => holds(approval.wanted.deciding_permission().clone()),
        (true, false) => home.is_system() && holds(Permission::GlobalAdmin),
        (false, true) => {
            approvers.principals.contains(principal)
                || roles.iter().any(|role| approvers.roles.contains(role))
        }
        (false, false) => false,
    };
    let is_good = state.check_caller(CallerId { tenant: home, principal, key: None }, state.log_time).is_ok();
    if is_named && is_good { Ok(()) } else { Err(forbidden(format!("of an approver of {}", approval.rule))) }
}

pub(super) fn decide(
    change: &mut Change<'_>,
    request: &ApprovalChange,
    (approves, reason): (bool, &str),
    standing_ms: u64,
    on_behalf_of: Option<&PrincipalId>,
) -> Result<Report, Rejection> {
    let (old, actor) = (find(change, request)?, change.actor());
    let is_at_home = actor.tenant == old.tenant;
    let is_relay =
        change.state.approvers_of(&old).is_some_and(|named| named.relays.contains(&actor.principal));
    if on_behalf_of.is_some() && !(is_at_home && is_relay) {
        return Err(forbidden(format!("of a relay of {}", old.rule)));
    }
    let approver = on_behalf_of.unwrap_or(&actor.principal);
    if is_at_home && [approver, &actor.principal].contains(&&old.principal) {
        return Err(forbidden("of somebody other than who asked".to_owned()));
    }
    check_approver(change.state, &old, (&actor.tenant, approver), on_behalf_of.is_some())?;
    ensure(old.status == ApprovalStatus::Waiting, "approval", &format!("is {} already", old.status.name()))?;
    erasable_text(change.state, "reason", reason, limits::APPROVAL_REASON_BYTES_MAX)?;
    ensure(approves || !reason.is_empty(), "reason", "is empty: say why it is refused")?;
    let is_call = matches!(old.wanted, ApprovalSubject::Call { .. });
    let offer = change.state.plain.access_offers.get(&(old.tenant.clone(), (&old.rule).into()));
    let is_offered = is_call
        || old.wanted.increase().is_some()
        || offer.is_some_and(|offer| is_asker(change.state, &offer.value, &old.principal));
    ensure(is_offered || !approves, "approval", "is of somebody who may no longer ask for it: refuse it")?;
    let longest = if is_call { limits::APPROVED_GRANT_MS_MAX } else { old.for_ms };
    ensure(standing_ms <= longest, "standing_ms", &format!("is more than {longest}"))?;
    let decided_by = format!("{}/{approver}", actor.tenant);
    let mut new = Approval { decided_by: decided_by.clone(), answer: reason.to_owned(), ..old.clone() };
    match (approves, Some(standing_ms).filter(|ms| *ms > 0)) {
        (false, _) => (new.status, new.secrets) = (ApprovalStatus::Refused, Confidential::default()),
        (true, None) if is_call => new.status = ApprovalStatus::Approved,
        (true, lasts_ms) => grants::give(change, &mut new, lasts_ms.unwrap_or(old.for_ms))?,
    }
    Ok(store(change, Some(&old), new)?.detail("approver", decided_by).detail("why", reason))
}

pub(super) fn end(
    change: &mut Change<'_>,
    request: &ApprovalChange,
    is_own_key: bool,
) -> Result<Report, Rejection> {
    let (old, actor) = (find(change, request)?, change.actor());
    if actor.tenant == old.tenant && actor.principal == old.principal {
        ensure(
            old.status != ApprovalStatus::Refused,
            "approval",
            "is refused: only an approver can take that back",
        )?;
    } else if is_own_key {
        check_approver(change.state, &old, (&actor.tenant, &actor.principal), false)?;
    } else {
        return Err(forbidden(format!("of an approver of {}", old.rule)));
    }
    expiry::remove(change, &old, true);
    Ok(report(change, Some(&old), None))
}
