//! What all approval steps share: the check of the actor, and the event details.

use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{AccessOffer, Approval, ApprovalChange, ApprovalStep, ApprovalSubject};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::{grants, reachable_roles};
use only1mcp_domain::standing::CallerId;
use only1mcp_domain::state::State;

use crate::approvals::{ask, decide};
use crate::audit::Report;
use crate::change::Change;
use crate::kinds::tenant::ensure_open;
use crate::records::{Kind as _, fits_row};
use crate::validate::ensure;

pub(crate) fn take_step(change: &mut Change<'_>, request: &ApprovalChange) -> Result<Report, Rejection> {
    let (state, actor) = (&*change.state, change.actor());
    ensure(state.feature_level() >= limits::RELEASE_17, "approval", "needs feature level 17")?;
    ensure_open(state, &request.tenant)?;
    // INVARIANT: P4 (a node has verified the actor, perhaps on an older state)
    let caller = CallerId { tenant: &actor.tenant, principal: &actor.principal, key: actor.key.as_ref() };
    state
        .check_caller(caller, state.log_time)
        .map_err(|_| forbidden(format!("member of {}", request.tenant)))?;
    let key = actor.key.as_ref().and_then(|id| state.api_keys.get(id)).map(|record| &record.value);
    let is_own_key = key.is_none_or(|key| key.run_as.is_none() && key.tools.is_empty());
    let needs_own_key = matches!(request.step, ApprovalStep::Ask { .. } | ApprovalStep::Decide { .. });
    if needs_own_key && !is_own_key {
        return Err(forbidden("of a key that is neither run-as nor limited to tools".to_owned()));
    }
    let is_self_service = key.is_some_and(|key| key.self_service.is_some());
    if needs_own_key && is_self_service {
        return Err(forbidden("of a login, or of a key that is not self-service".to_owned()));
    }
    // An impersonator could otherwise approve its own call.
    if matches!(request.step, ApprovalStep::Park { .. }) && key.is_some_and(|key| key.run_as.is_some()) {
        return Err(forbidden("of a key that is not run-as".to_owned()));
    }
    match &request.step {
        ApprovalStep::Park { item, digest, rule, secrets, agent } => {
            ask::park(change, request, (item, *digest), rule, secrets, agent.as_ref())
        }
        ApprovalStep::Ask { wanted, for_ms, reason } => ask::ask(change, request, wanted, *for_ms, reason),
        ApprovalStep::Decide { approves, reason, standing_ms, on_behalf_of } => {
            decide::decide(change, request, (*approves, reason), *standing_ms, on_behalf_of.as_ref())
        }
        ApprovalStep::End => decide::end(change, request, is_own_key && !is_self_service),
    }
}

pub(super) fn forbidden(permission: String) -> Rejection {
    Rejection::Forbidden { permission }
}

/// Whether the principal may use the offer. A role obtained by break-glass does not count, or it could renew itself.
pub(super) fn is_asker(state: &State, offer: &AccessOffer, principal: &PrincipalId) -> bool {
    let (tenant, askers) = (&offer.tenant, &offer.askers);
    let taken = state
        .approvals_of(tenant, principal)
        .filter(|one| matches!(one.wanted, ApprovalSubject::BreakGlass(_)));
    let taken: Vec<_> = taken.filter_map(|one| one.grant.as_ref()).collect();
    askers.is_empty()
        || grants(state, tenant, principal, state.log_time)
            .filter(|grant| !taken.contains(&&grant.id))
            .any(|grant| reachable_roles(state, tenant, &grant.role).iter().any(|role| askers.contains(role)))
}

/// The details that make each event of an approval self-contained.
pub(super) fn details(approval: &Approval) -> [(&'static str, &str); 4] {
    let Approval { principal, wanted, rule, .. } = approval;
    [
        ("principal", principal.as_str()),
        ("wanted", wanted.kind()),
        ("name", approval.recorded_name()),
        ("rule", rule.as_str()),
    ]
}

pub(super) fn report(change: &Change<'_>, old: Option<&Approval>, new: Option<&Approval>) -> Report {
    let describe = |approval: &Approval| approval.describe(change.state.feature_level());
    let details = new.or(old).into_iter().flat_map(details);
    details.fold(Report::changed(old.map(describe), new.map(describe)), |report, (name, value)| {
        report.detail(name, value)
    })
}

pub(super) fn store(
    change: &mut Change<'_>,
    old: Option<&Approval>,
    new: Approval,
) -> Result<Report, Rejection> {
    fits_row(&new)?;
    let report = report(change, old, Some(&new));
    change.put(new);
    Ok(report)
}
