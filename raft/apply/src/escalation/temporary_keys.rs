//! A temporary administrator can issue keys that last as long as their own rights. If those end early, so do the keys.

use std::collections::BTreeSet;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use only1mcp_domain::ids::{GrantId, PrincipalId, RoleId, TenantId};
use only1mcp_domain::lookup;
use only1mcp_domain::model::{ApiKey, Grant, Principal, Role};
use only1mcp_domain::query::holdings::Holdings;
use only1mcp_domain::state::Versioned;

use super::entitlement::{Entitlement, Recipient, follows_holders};
use super::own_rules;
use super::withheld::key_event;
use crate::change::Change;
use crate::escalation::entitlement::checks_delegation;

pub(super) type Records<I, V> = OrdMap<(TenantId, I), Versioned<V>>;

/// Revokes the keys with a final date whose issuers the entry has left unable to issue them.
pub(crate) fn follow_issuers(
    change: &mut Change<'_>,
    grants_before: &Records<GrantId, Grant>,
    principals_before: &Records<PrincipalId, Principal>,
    roles_before: &Records<RoleId, Role>,
) {
    let state = &*change.state;
    if state.lookup.temporary_keys_by.is_empty() {
        return;
    }
    let mut issuers: BTreeSet<_> = replaced(grants_before, &state.grants)
        .map(|grant| (&grant.tenant, &grant.principal))
        .chain(replaced(principals_before, &state.principals).map(|one| (&one.tenant, &one.id)))
        .collect();
    let roles: BTreeSet<_> =
        replaced(roles_before, &state.roles).map(|role| (&role.tenant, &role.id)).collect();
    if !roles.is_empty() && checks_delegation(state) {
        let all: BTreeSet<_> =
            state.lookup.temporary_keys_by.iter().map(|(tenant, by, _)| (tenant, by)).collect();
        issuers.extend(all.into_iter().filter(|(tenant, issuer)| {
            Holdings::roles(state, tenant, issuer, state.log_time)
                .iter()
                .any(|id| roles.contains(&(*tenant, id)))
        }));
    }
    let ended: Vec<ApiKey> = issuers
        .into_iter()
        .flat_map(|(tenant, issuer)| lookup::of(&state.lookup.temporary_keys_by, tenant, issuer))
        .filter_map(|id| Some(&state.api_keys.get(id)?.value))
        .filter(|key| change.state.may_be_valid(key) && !could_issue(change, key))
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
pub(super) fn replaced<'s, I: Ord, V: PartialEq>(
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
    let check = |issuer| {
        let entitled = Entitlement::of(issuer, rights)?;
        if !follows_holders(change.state) {
            return entitled.covers(rights, &key.principal, key.renewable_until());
        }
        let mut given = rights.of_key(key)?;
        given.iter_mut().for_each(|right| right.end_at(key.renewable_until()));
        entitled.check(&[], &given, Recipient::Other)?;
        own_rules::check_acting_as(rights, &entitled.issuer, &key.principal, rights.grants_for(key))
    };
    key.issuer().is_none_or(|issuer| check(issuer).is_ok())
}
