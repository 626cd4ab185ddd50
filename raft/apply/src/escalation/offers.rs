//! Access offers. Their author counts as the grantor, when the offer is written and again when it leads to a grant.

use only1mcp_domain::command::Actor;
use only1mcp_domain::limits;
use only1mcp_domain::model::{AccessOffer, ApiKey, Approval, ApprovalSubject, Grant, Issuer};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;

use super::entitlement::{Entitlement, Recipient, advise};
use super::own_rules;
use super::rights::Steps;
use super::terms::Terms;
use crate::change::Change;
use crate::escalation::issuer::{is_issuer, issuer_name};
use crate::records::fits_row;
use crate::validate::Check;

/// Checks a new or changed offer, and returns it with its author.
pub(crate) fn issue(
    change: &Change<'_>,
    new: &AccessOffer,
    old: Option<&AccessOffer>,
) -> Result<AccessOffer, Rejection> {
    let (entitled, rights) = (change.entitlement(&new.tenant)?, change.rights(&new.tenant));
    if !entitled.is_administrator() {
        old.map_or(Ok(()), |old| check_withdrawal(change, old))?;
        let given = rights.with_reach(rights.of_offer(new, &Terms::until(Some(change.now())))?)?;
        entitled.check(&[], &given, Recipient::Other)?;
    }
    let offer = AccessOffer { issued_by: Some(Box::new(entitled.issuer)), ..new.clone() };
    fits_row(&offer).map(|()| offer)
}

/// Checks the change or deletion of somebody else's offer. Otherwise one could remove it, join the roles that it named,
/// and wait for the configuration to be applied again.
pub(super) fn check_withdrawal(change: &Change<'_>, offer: &AccessOffer) -> Check {
    let entitled = change.entitlement(&offer.tenant)?;
    let Issuer { tenant, principal, administrator, .. } = &entitled.issuer;
    if *administrator
        || offer
            .issued_by
            .as_ref()
            .is_some_and(|author| is_issuer(author, tenant, principal) && !author.administrator)
    {
        return Ok(());
    }
    let offered = entitled.rights.with_reach(entitled.rights.of_offer(offer, &Terms::default())?)?;
    advise(
        entitled.check(&[], &offered, Recipient::Other),
        "changing or deleting an offer needs all that it offers",
    )
}

/// Whether the approver may know a secret of the requester, and so could have made the request.
fn could_have_asked(state: &State, approval: &Approval) -> bool {
    /// A longer chain of inviters is a cycle.
    const INVITERS_MAX: usize = 8;
    let is_approver = |issuer: &Issuer| issuer_name(issuer) == approval.decided_by;
    let mut person = approval.principal.clone();
    for _ in 0..INVITERS_MAX {
        if state.keys_of(&approval.tenant, &person).filter_map(ApiKey::issuer).any(is_approver) {
            return true;
        }
        match state.credential(&approval.tenant, &person).issued_by {
            Some(inviter) if is_approver(&inviter) => return true,
            Some(inviter) if !inviter.administrator => person = inviter.principal,
            Some(_) | None => return false,
        }
    }
    true
}

/// Patterns are compared as text, so a tool is judged by the pattern under which it is offered.
fn narrowed(offer: &AccessOffer, wanted: &ApprovalSubject) -> AccessOffer {
    let mut part = offer.clone();
    let tools =
        offer.tools.iter().find(|tools| matches!(wanted, ApprovalSubject::Tool(item) if tools.matches(item)));
    part.tools = tools.cloned().into_iter().collect();
    part.roles = match wanted {
        ApprovalSubject::Role(role) | ApprovalSubject::BreakGlass(role) => vec![role.clone()],
        ApprovalSubject::Tool(_) | ApprovalSubject::Call { .. } | ApprovalSubject::Budget(_) => Vec::new(),
    };
    part
}

/// Returns whether the request meets the conditions of the offer's askers.
/// Errors: its author can no longer give what is wanted.
pub fn check_usable(
    state: &State,
    actor: &Actor,
    offer: &AccessOffer,
    wanted: &ApprovalSubject,
    for_ms: u64,
) -> Result<bool, Rejection> {
    let (steps, wanted) = (Steps::default(), narrowed(offer, wanted));
    let asker = Entitlement::of_request(state, actor, &offer.tenant, &steps)?;
    let is_own = |author: &Issuer| is_issuer(author, &actor.tenant, &actor.principal);
    if let Some(author) = offer.issued_by.as_deref().filter(|one| !one.administrator || is_own(one)) {
        let (rights, terms) = (asker.rights, Terms::until(Some(state.log_time.plus_ms(for_ms))));
        let given = rights.with_reach(rights.of_offer(&wanted, &terms)?)?;
        let checked =
            Entitlement::of(author, rights)?.check(&[], &given, Recipient::issuer_if(is_own(author)));
        blame_author(checked, offer)?;
    }
    Ok(offer.askers.is_empty() || asker.is_member(&offer.askers))
}

fn blame_author(checked: Check, offer: &AccessOffer) -> Check {
    advise(
        checked,
        &format!("that principal wrote the offer {}, so ask an administrator to update it", offer.id),
    )
}

/// Checks that the offer's author could give this grant now. An administrator's offer is the tenant's policy: it outlasts
/// its author for everybody else, so that emergency access does not end unnoticed with somebody's employment.
pub(crate) fn check_redemption(change: &Change<'_>, approval: &Approval, grant: &Grant) -> Check {
    let tenant = &approval.tenant;
    let offer = change.state.plain.access_offers.get(&(tenant.clone(), (&approval.rule).into()));
    let offer = offer.map(|offer| &offer.value).filter(|offer| offer.offers(&approval.wanted));
    let Some(offer) = offer.filter(|_| change.state.feature_level() >= limits::release_35::AUTHORITY) else {
        return Ok(());
    };
    let is_own = |author: &Issuer| is_issuer(author, tenant, &approval.principal);
    let author = offer.issued_by.as_deref();
    let author =
        author.filter(|one| !one.administrator || is_own(one) || approval.decided_by == issuer_name(one));
    let lacks_second_person = !offer.break_glass && could_have_asked(change.state, approval);
    if author.is_none() && !lacks_second_person {
        return Ok(());
    }
    let rights = change.rights(tenant);
    let wanted = narrowed(offer, &approval.wanted);
    let given = rights.with_reach(rights.of_offer(&wanted, &Terms::until(grant.expires_at))?)?;
    if lacks_second_person {
        let entitled = change.entitlement(tenant)?;
        let checked = entitled
            .check(&[], &given, Recipient::Other)
            .and_then(|()| own_rules::check_offered(rights, &entitled.issuer, grant));
        advise(
            checked,
            "the approver invited the requester or issued their key, so another approver must decide",
        )?;
    }
    let Some(author) = author else { return Ok(()) };
    let entitled = Entitlement::of(author, rights)?;
    let mut checked = entitled.check(&[], &given, Recipient::issuer_if(is_own(author)));
    if checked.is_ok() && own_rules::can_act_as(rights, &author.principal, &grant.principal) {
        checked = own_rules::check_offered(rights, &entitled.issuer, grant);
    }
    blame_author(checked, offer)
}
