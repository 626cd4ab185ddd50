//! Consumes and expires approvals, at the same log index on every node.

use only1mcp_domain::activity::Admission;
use only1mcp_domain::audit::{AuditEvent, EventKind, EventResource, Severity};
use only1mcp_domain::ids::Revision;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Approval, ApprovalStatus, ApprovalSubject};
use only1mcp_domain::records::{Keyed as _, Record as _};
use only1mcp_domain::state::State;

use crate::activity_event::{detail, erasable_detail, event_by_node};
use crate::approvals::step::details;
use crate::approvals::{Dependencies, grants};
use crate::change::Change;
use crate::records::Kind as _;
use crate::stops;

/// Whether all approvals that the admission names are for this exact call and still unused, and nobody has refused it.
pub(crate) fn are_open(state: &State, admission: &Admission) -> bool {
    let Admission { tenant, caller, item, argument_digest, rules, .. } = admission;
    let requester = (caller.agent.as_ref(), caller.key.as_ref());
    let is_refused = || {
        let mut of_call =
            state.approvals_of_call((tenant, &caller.principal), requester, item, *argument_digest);
        *tenant == caller.tenant
            && of_call.any(|one| one.status == ApprovalStatus::Refused && one.ends_at > state.log_time)
    };
    // INVARIANT: P12
    if !state.plain.approvals.is_empty() && stops::is_supported(state) && is_refused() {
        return false;
    }
    rules.approvals.iter().all(|id| {
        state.approval(tenant, id).is_some_and(|approval| {
            approval.status == ApprovalStatus::Approved
                && approval.ends_at > state.log_time
                && (tenant, &approval.principal) == (&caller.tenant, &caller.principal)
                && state.is_about(approval, requester)
                && approval.is_of_call(item, *argument_digest)
        })
    })
}

/// Deletes the admission's approvals, including the arguments; its event names them. A standing approval is kept, and
/// only its arguments are deleted.
pub(crate) fn use_up(change: &mut Change<'_>, admission: &Admission) {
    let Admission { tenant, caller, item, argument_digest, rules, .. } = admission;
    for id in &rules.approvals {
        change.remove::<Approval>(&(tenant.clone(), id.clone()));
    }
    if change.state.plain.approvals.is_empty() || *tenant != caller.tenant {
        return;
    }
    let of_call = change.state.approvals_of_call(
        (tenant, &caller.principal),
        (caller.agent.as_ref(), caller.key.as_ref()),
        item,
        *argument_digest,
    );
    let standing =
        of_call.filter(|one| one.status == ApprovalStatus::Granted && one.secrets.size_bytes() > 0);
    for approval in standing.cloned().collect::<Vec<_>>() {
        change.put(Approval { secrets: Default::default(), ..approval });
    }
}

pub(super) fn remove(change: &mut Change<'_>, approval: &Approval, at_once: bool) {
    change.remove::<Approval>(&approval.key());
    grants::take_back(change, approval, at_once);
}

/// Runs after every entry; there is at least one per second. INVARIANT: P4
pub(crate) fn expire_due(change: &mut Change<'_>, before: Option<&Dependencies>) {
    if change.state.plain.approvals.is_empty() {
        return;
    }
    let state = &*change.state;
    let suspect = match before {
        Some(before) => before.affected(state),
        None if state.policy_revision == Revision(change.log_index) => {
            state.plain.approvals.values().map(|record| &record.value).collect()
        }
        None => Vec::new(),
    };
    let void: Vec<_> =
        suspect.into_iter().filter_map(|one| Some((why_void(state, one)?, one.clone()))).collect();
    void.iter().for_each(|(why, approval)| end(change, approval, why));
    for _ in 0..limits::FORGET_PER_ENTRY_MAX {
        let next = change.state.lookup.approvals_by_end.get_min().filter(|(at, _)| *at <= change.now());
        let Some(approval) = next.and_then(|(_, (tenant, id))| change.state.approval(tenant, id)).cloned()
        else {
            break;
        };
        end(change, &approval, "expired");
    }
}

fn why_void(state: &State, approval: &Approval) -> Option<&'static str> {
    let tenant = &approval.tenant;
    if !state.principals.contains_key(&(tenant.clone(), approval.principal.clone())) {
        return Some("principal_deleted");
    }
    if approval.grant.as_ref().is_some_and(|id| !state.grants.contains_key(&(tenant.clone(), id.clone()))) {
        return Some("grant_revoked");
    }
    let has_changed =
        || state.rule_of(approval).is_none_or(|(_, revision)| revision != approval.rule_revision);
    let is_void = match (approval.status, &approval.wanted) {
        (ApprovalStatus::Granted, _) if !stops::is_supported(state) => false,
        // INVARIANT: P12
        (ApprovalStatus::Refused, ApprovalSubject::Call { .. }) if stops::is_supported(state) => false,
        (ApprovalStatus::Granted, ApprovalSubject::Call { .. } | ApprovalSubject::Budget(_)) => has_changed(),
        // People who are at work keep their access while it is offered.
        (ApprovalStatus::Granted, wanted) => {
            let offer = state.plain.access_offers.get(&(tenant.clone(), (&approval.rule).into()));
            !offer.is_some_and(|offer| offer.value.offers(wanted))
        }
        _ => has_changed(),
    };
    is_void.then_some("rule_changed")
}

fn end(change: &mut Change<'_>, approval: &Approval, why: &str) {
    let event = AuditEvent {
        kind: EventKind::PermissionChanged,
        severity: Severity::Notice,
        tenant: approval.tenant.clone(),
        action: "approval.end".to_owned(),
        resource: EventResource { kind: Approval::NAME.to_owned(), id: approval.id.to_string() },
        reason: why.to_owned(),
        before_state: Some(approval.describe(change.state.feature_level())),
        details: details(approval)
            .map(|(name, value)| match approval.encrypted_item {
                Some(_) => erasable_detail(change, name, value),
                None => detail(name, value),
            })
            .into(),
        ..event_by_node(change, change.node(), change.now())
    };
    remove(change, approval, why == "rule_changed");
    change.seal(&event);
}
