//! A temporary administrator can issue keys that last as long as their own rights. If those end early, so do the keys.

use std::collections::BTreeSet;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;

use super::entitlement::Entitlement;
use super::withheld::key_event;
use crate::apply::change::Change;
use crate::ids::{GrantId, PrincipalId, TenantId};
use crate::lookup;
use crate::model::{ApiKey, Grant, Principal};
use crate::state::Versioned;

type Records<I, V> = OrdMap<(TenantId, I), Versioned<V>>;

/// Revokes the keys with a final date whose issuers the entry has left unable to issue them.
pub(in crate::apply) fn follow_issuers(
    change: &mut Change<'_>,
    grants_before: &Records<GrantId, Grant>,
    principals_before: &Records<PrincipalId, Principal>,
) {
    let state = &*change.state;
    if state.lookup.temporary_keys_by.is_empty() {
        return;
    }
    let issuers: BTreeSet<_> = replaced(grants_before, &state.grants)
        .map(|grant| (&grant.tenant, &grant.principal))
        .chain(replaced(principals_before, &state.principals).map(|one| (&one.tenant, &one.id)))
        .collect();
    let ended: Vec<ApiKey> = issuers
        .into_iter()
        .flat_map(|(tenant, issuer)| lookup::of(&state.lookup.temporary_keys_by, tenant, issuer))
        .filter_map(|id| Some(&state.api_keys.get(id)?.value))
        .filter(|key| key.check(change.now()).is_ok() && !could_issue(change, key))
        .cloned()
        .collect();
    for key in ended {
        let event = key_event(change, &key, "api_key.revoke");
        change.policy_changed(Some(&key.tenant));
        change.put(ApiKey { revoked_at: Some(change.now()), ..key });
        change.seal(&event);
    }
}

/// The old values of the records that were changed or deleted.
fn replaced<'s, I: Ord, V: PartialEq>(
    before: &'s Records<I, V>,
    after: &'s Records<I, V>,
) -> impl Iterator<Item = &'s V> {
    before.diff(after).filter_map(|item| match item {
        DiffItem::Remove(_, old) | DiffItem::Update { old: (_, old), .. } => Some(&old.value),
        DiffItem::Add(..) => None,
    })
}

fn could_issue(change: &Change<'_>, key: &ApiKey) -> bool {
    let rights = change.rights(&key.tenant);
    key.issuer().is_none_or(|issuer| {
        Entitlement::of(issuer, rights)
            .and_then(|entitled| entitled.covers(rights, &key.principal, key.renewable_until()))
            .is_ok()
    })
}
