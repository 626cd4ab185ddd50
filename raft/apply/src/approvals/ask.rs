//! Creates an approval request: for a call that a node has parked, or for a role or tool that a user requests.

use only1mcp_domain::agent::{AGENT_DETAIL, AgentId};
use only1mcp_domain::audit::Severity;
use only1mcp_domain::command::{Actor, Via};
use only1mcp_domain::decide::ItemClass;
use only1mcp_domain::ids::{Digest, RuleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::records_of_tenant;
use only1mcp_domain::model::{
    AccessOffer, Approval, ApprovalChange, ApprovalStatus, ApprovalSubject, Confidential, Glob,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::{State, Versioned};

use crate::activity::check_item;
use crate::approvals::step::{forbidden, is_asker, store};
use crate::approvals::{grants, increase};
use crate::audit::Report;
use crate::change::Change;
use crate::escalation::entitlement::follows_holders;
use crate::escalation::offers::check_usable;
use crate::kinds::role;
use crate::kinds::tenant::{already_exists, not_found};
use crate::records::Kind as _;
use crate::validate::{Check, at_most, ensure, invalid, stated_reason};

pub(super) fn park(
    change: &mut Change<'_>,
    request: &ApprovalChange,
    (item, digest): (&str, Digest),
    rule: &RuleId,
    secrets: &Confidential,
    agent: Option<&AgentId>,
) -> Result<Report, Rejection> {
    if !matches!(change.actor().via, Via::Node(_)) {
        return Err(forbidden("cluster member".to_owned()));
    }
    check_item(item)?;
    let agent = agent.filter(|_| change.state.records_agents());
    let found = change.state.call_rule(&request.tenant, rule);
    let matching = only1mcp_domain::decide::Matching::of(change.state);
    let found = found.filter(|found| found.requires_approval && matching.restricts(found.tools, item));
    let found = found.ok_or_else(|| not_found("restriction that asks for an approval", rule.as_str()))?;
    let lasts_ms = Some(found.approval_ms).filter(|ms| *ms > 0).unwrap_or(limits::APPROVAL_MS);
    let wanted = ApprovalSubject::Call { item: item.to_owned(), digest };
    let restriction = change.state.restrictions.get(&(request.tenant.clone(), rule.clone()));
    let when = restriction.and_then(|restriction| restriction.value.when.as_deref());
    let tests_exposure = when.is_some_and(|when| !when.exposed_to.is_empty());
    let key = change.actor().key.as_ref().filter(|_| tests_exposure);
    let exposed_by = key.into_iter().flat_map(|key| change.state.exposing_calls(&request.tenant, key));
    let new = Approval {
        exposed_by: exposed_by.cloned().collect(),
        ends_at: change.now().plus_ms(lasts_ms),
        secrets: secrets.clone(),
        agent: agent.cloned(),
        ..waiting(change, request, wanted, (rule.clone(), found.revision))
    };
    check_new(change, &new)?;
    Ok(agent
        .iter()
        .fold(store(change, None, new)?, |report, agent| report.detail(AGENT_DETAIL, agent.as_str())))
}

pub(super) fn ask(
    change: &mut Change<'_>,
    request: &ApprovalChange,
    wanted: &ApprovalSubject,
    for_ms: u64,
    reason: &str,
) -> Result<Report, Rejection> {
    let (state, tenant) = (&*change.state, &request.tenant);
    stated_reason(change.state, reason, limits::APPROVAL_REASON_BYTES_MAX)?;
    match wanted {
        ApprovalSubject::Role(id) | ApprovalSubject::BreakGlass(id) => role::known(state, tenant, id)?,
        ApprovalSubject::Tool(item) => {
            let is_one = Glob::new(item).is_ok_and(|glob| glob.is_exact()) && item.contains("__");
            ensure(is_one, "tool", "is not the name of one tool, as UPSTREAM__NAME")?;
        }
        ApprovalSubject::Call { .. } => {
            return Err(invalid("wanted", "is a call: make it, and it is parked"));
        }
        ApprovalSubject::Budget(wanted) => {
            let new = Approval { reason: reason.to_owned(), ..increase::request(change, request, wanted)? };
            check_new(change, &new)?;
            return Ok(store(change, None, new)?.detail("why", reason));
        }
    }
    let offer = offer_for(state, change.actor(), tenant, wanted, for_ms)?;
    if follows_holders(state) {
        check_usable(state, change.actor(), &offer.value, wanted, for_ms)?;
    }
    let mut new = Approval {
        reason: reason.to_owned(),
        for_ms,
        ..waiting(change, request, wanted.clone(), ((&offer.value.id).into(), offer.revision))
    };
    check_new(change, &new)?;
    let breaks_glass = matches!(wanted, ApprovalSubject::BreakGlass(_));
    if breaks_glass {
        grants::give(change, &mut new, for_ms)?;
    }
    let report = store(change, None, new)?.detail("why", reason);
    Ok(if breaks_glass { report.severity(Severity::Critical) } else { report })
}

/// Returns the offer under which the request is made: of those that fit, the usable one with the lowest id.
pub fn offer_for<'s>(
    state: &'s State,
    asker: &Actor,
    tenant: &'s TenantId,
    wanted: &ApprovalSubject,
    for_ms: u64,
) -> Result<&'s Versioned<AccessOffer>, Rejection> {
    if let ApprovalSubject::Tool(item) = wanted {
        let is_mcp = ItemClass::of(state, tenant, item) == ItemClass::Mcp;
        ensure(is_mcp, "tool", "belongs to a model provider: request a role that allows it")?;
    }
    let offers: Vec<_> = records_of_tenant(&state.plain.access_offers, tenant)
        .map(|(_, offer)| offer)
        .filter(|offer| offer.value.offers(wanted) && is_asker(state, &offer.value, &asker.principal))
        .collect();
    let longest = offers.iter().map(|offer| offer.value.for_ms_max).max();
    let name = match wanted {
        ApprovalSubject::Tool(item) => only1mcp_domain::free_text::recorded_item(state.feature_level(), item),
        _ => wanted.name(),
    };
    let longest = longest.ok_or_else(|| not_found("access offer to you for", name))?;
    let fitting = || offers.iter().copied().filter(|offer| (1..=offer.value.for_ms_max).contains(&for_ms));
    let check = |offer: &AccessOffer| {
        follows_holders(state).then(|| check_usable(state, asker, offer, wanted, for_ms))
    };
    // A void offer is refused, so it cannot stand in for one that is closed to the asker.
    let offer = fitting().min_by_key(|offer| match check(&offer.value) {
        Some(Ok(true)) => 0,
        Some(Err(_)) => 1,
        Some(Ok(false)) | None => 2,
    });
    offer.ok_or_else(|| invalid("for_ms", format!("is not between 1 and the {longest} that are offered")))
}

fn encrypted_item<'r>(state: &State, request: &'r ApprovalChange) -> Option<&'r String> {
    request.encrypted_item.as_ref().filter(|_| state.feature_level() >= limits::release_35::SUCCESSION)
}

pub(super) fn waiting(
    change: &Change<'_>,
    request: &ApprovalChange,
    wanted: ApprovalSubject,
    (rule, rule_revision): (RuleId, u64),
) -> Approval {
    Approval {
        tenant: request.tenant.clone(),
        id: request.id.clone(),
        principal: change.actor().principal.clone(),
        wanted,
        rule,
        rule_revision,
        status: ApprovalStatus::Waiting,
        reason: String::new(),
        for_ms: 0,
        asked_at: change.now(),
        ends_at: change.now().plus_ms(limits::APPROVAL_MS),
        decided_by: String::new(),
        answer: String::new(),
        grant: None,
        secrets: Confidential::default(),
        exposed_by: Vec::new(),
        encrypted_item: encrypted_item(change.state, request).cloned(),
        agent: None,
        issued_key: change.state.issued_key(change.actor().key.as_ref()).cloned(),
    }
}

fn check_new(change: &Change<'_>, new: &Approval) -> Check {
    let (state, tenant) = (&*change.state, &new.tenant);
    if change.actor().tenant != *tenant {
        return Err(forbidden(format!("member of {tenant}")));
    }
    let id = new.id.as_str();
    let is_plain = id.len() <= limits::SLUG_BYTES_MAX && id.bytes().all(|byte| byte.is_ascii_alphanumeric());
    ensure(is_plain, "id", "is part of an address: use letters and digits")?;
    let is_call = matches!(new.wanted, ApprovalSubject::Call { .. });
    // A denied call stays denied until its approval expires. Users may repeat an access request with a better reason.
    let is_equal = |old: &&Approval| {
        old.wanted == new.wanted
            && (&old.agent, &old.issued_key) == (&new.agent, &new.issued_key)
            && if is_call { old.rule == new.rule } else { old.status == ApprovalStatus::Waiting }
    };
    if let Some(old) =
        state.approval(tenant, &new.id).or(state.approvals_of(tenant, &new.principal).find(is_equal))
    {
        return Err(already_exists(Approval::NAME, old.id.as_str()));
    }
    // Agents that exhaust these limits must not block break-glass access, which the limit on grants bounds instead.
    if matches!(new.wanted, ApprovalSubject::BreakGlass(_)) {
        return Ok(());
    }
    let own = state.approvals_of(tenant, &new.principal).count();
    at_most(own.saturating_add(1), limits::APPROVALS_PER_PRINCIPAL_MAX, "approvals of one principal")?;
    Approval::check_bound(state, state.count_of::<Approval>(tenant).saturating_add(1))
}
