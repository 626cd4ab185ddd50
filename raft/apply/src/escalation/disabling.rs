//! Enabling a principal gives all its rights back, so it needs them. But a help desk can undo what it did itself.

use only1mcp_domain::model::{Permission, Principal};
use only1mcp_domain::query::holdings::Holdings;
use only1mcp_domain::records::Keyed as _;

use super::entitlement::{Entitlement, follows_holders};
use super::issuer::is_issuer;
use super::records::is_by_request;
use crate::change::Change;
use crate::people::person::update_subject;

/// Notes who disables the principal. A directory or an administrator that writes the disabled record makes it theirs.
pub(crate) fn record(change: &mut Change<'_>, new: &Principal, old: Option<&Principal>) {
    if new.enabled || !follows_holders(change.state) {
        return;
    }
    let actor = change.actor();
    let is_delegated = is_by_request(change)
        && actor.tenant == new.tenant
        && change.entitlement(&new.tenant).is_ok_and(|entitled| !entitled.is_administrator());
    if old.is_some_and(|old| old.enabled) || !is_delegated {
        let by = is_delegated.then(|| actor.principal.clone());
        update_subject(change, (&new.tenant, &new.id), |subject| subject.disabled_by = by);
    }
}

/// Whether the request is by whoever disabled the principal, or by a colleague with all their rights.
pub(super) fn is_undone_by<'s>(entitled: &Entitlement<'s>, principal: &Principal) -> bool {
    let (rights, tenant) = (entitled.rights, &principal.tenant);
    let subject = rights.state.subjects.get(&principal.key());
    subject.and_then(|subject| subject.disabled_by.as_ref()).is_some_and(|by| {
        let is_in_office =
            || Holdings::of(rights.state, tenant, by, rights.state.log_time).has(&Permission::UserModify);
        is_issuer(&entitled.issuer, tenant, by)
            || (is_in_office() && entitled.covers(rights, by, None).is_ok())
    })
}
