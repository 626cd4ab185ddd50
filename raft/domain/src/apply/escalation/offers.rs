//! Access offers. Their author counts as the grantor, when the offer is written and again when it leads to a grant.

use super::entitlement::{Entitlement, Recipient, advise};
use super::terms::Terms;
use crate::apply::change::Change;
use crate::apply::records::fits_row;
use crate::apply::validate::Check;
use crate::model::{AccessOffer, Approval, ApprovalSubject, Grant};
use crate::outcome::Rejection;

/// Checks a new or changed offer, and returns it with its author.
pub(in crate::apply) fn issue(
    change: &Change<'_>,
    new: &AccessOffer,
    old: Option<&AccessOffer>,
) -> Result<AccessOffer, Rejection> {
    let (entitled, rights) = (change.entitlement(&new.tenant)?, change.rights(&new.tenant));
    if !entitled.is_administrator() {
        // Narrowing an offer during an emergency must not make it depend on the emergency's rights.
        if let Some(old) = old.filter(|old| is_narrower(new, old)) {
            let offer = AccessOffer { issued_by: old.issued_by.clone(), ..new.clone() };
            return fits_row(&offer).map(|()| offer);
        }
        let given = rights.with_reach(rights.of_offer(new, &Terms::until(Some(change.now())))?)?;
        entitled.check(&[], &given, Recipient::Other)?;
    }
    let offer = AccessOffer { issued_by: Some(Box::new(entitled.issuer)), ..new.clone() };
    fits_row(&offer).map(|()| offer)
}

fn is_narrower(new: &AccessOffer, old: &AccessOffer) -> bool {
    fn is_part<T: PartialEq>(part: &[T], whole: &[T]) -> bool {
        part.iter().all(|one| whole.contains(one))
    }
    is_part(&new.roles, &old.roles)
        && is_part(&new.tools, &old.tools)
        && (old.askers.is_empty() || (!new.askers.is_empty() && is_part(&new.askers, &old.askers)))
        && (&new.approvers, new.break_glass) == (&old.approvers, old.break_glass)
        && new.for_ms_max <= old.for_ms_max
}

/// Checks that the offer's author could give this grant now. An administrator's offer is the tenant's policy: it outlasts
/// its author for everybody else, so that emergency access does not end unnoticed with somebody's employment.
pub(in crate::apply) fn check_redemption(change: &Change<'_>, approval: &Approval, grant: &Grant) -> Check {
    let tenant = &approval.tenant;
    let offer = change.state.plain.access_offers.get(&(tenant.clone(), (&approval.rule).into()));
    let offer = offer.map(|offer| &offer.value).filter(|offer| offer.offers(&approval.wanted));
    let Some((offer, author)) = offer.and_then(|offer| Some((offer, offer.issued_by.as_deref()?))) else {
        return Ok(());
    };
    let is_own = author.is(tenant, &approval.principal);
    if author.administrator && !is_own && approval.decided_by != author.name() {
        return Ok(());
    }
    let rights = change.rights(tenant);
    // Patterns are compared as text, so a tool is judged by the pattern under which it is offered.
    let mut wanted = AccessOffer { roles: vec![grant.role.clone()], tools: Vec::new(), ..offer.clone() };
    if let ApprovalSubject::Tool(item) = &approval.wanted {
        wanted.roles.clear();
        wanted.tools.extend(offer.tools.iter().find(|tools| tools.matches(item)).cloned());
    }
    let given = rights.with_reach(rights.of_offer(&wanted, &Terms::until(grant.expires_at))?)?;
    let checked = Entitlement::of(author, rights)?.check(&[], &given, Recipient::issuer_if(is_own));
    advise(
        checked,
        &format!("that principal wrote the offer {}, so ask an administrator to update it", offer.id),
    )
}
