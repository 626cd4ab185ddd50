//! Whoever issued a key has seen its secret, and would gain all that its owner gets later. So when the owner's grants or
//! roles change, the key keeps what it had, and gets only what its issuer could give.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{ApiKeyId, GrantId, RoleId};
use only1mcp_domain::model::{ApiKey, ApprovalStep, Grant, Issuer, KeptRights, Permission, Role};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::{Holdings, is_past, reachable_roles};
use only1mcp_domain::state::State;

use super::entitlement::{Entitlement, Recipient, follows_holders};
use super::own_rules;
use super::rights::{Right, Rights, Steps};
use super::temporary_keys::{Records, replaced};
use super::withheld::{is_approved_tool, store};
use crate::change::Change;

/// What counts of a grant; `None` if all of it does.
type Part = Option<Vec<KeptRights>>;

/// Runs after every command, so that it sees the grants of logins, SCIM and approvals too.
pub(crate) fn follow_owners(
    change: &mut Change<'_>,
    grants: &Records<GrantId, Grant>,
    roles: &Records<RoleId, Role>,
) {
    let state = &*change.state;
    if (grants.ptr_eq(&state.grants) && roles.ptr_eq(&state.roles)) || !follows_holders(state) {
        return;
    }
    let ended: Vec<&Grant> = replaced(grants, &state.grants).collect();
    let written: BTreeSet<_> =
        replaced(&state.grants, grants).map(|new| (&new.tenant, &new.principal)).collect();
    let widened: BTreeSet<_> = replaced(roles, &state.roles).map(|role| (&role.tenant, &role.id)).collect();
    let tenants: BTreeSet<_> = widened.iter().map(|(tenant, _)| *tenant).collect();
    let all = state.api_keys.values().take_while(|_| !tenants.is_empty()).map(|record| &record.value);
    let keys: BTreeMap<&ApiKeyId, (&ApiKey, &Issuer)> = all
        .filter(|key| tenants.contains(&key.tenant) && key.run().is_none())
        .chain(written.iter().flat_map(|(tenant, owner)| state.keys_of(tenant, owner)))
        .filter(|key| state.may_be_valid(key))
        .filter_map(|key| Some((&key.id, (key, key.issuer()?))))
        .collect();
    if keys.is_empty() {
        return;
    }
    let mut earlier = state.clone();
    earlier.roles = roles.clone();
    let mut found = Vec::new();
    for (key, issuer) in keys.into_values() {
        // Each key has its own bound, so that none loses anything because there are many.
        let steps = Steps::default();
        let rights = Rights { state, tenant: &key.tenant, steps: &steps };
        let stored =
            |grant: &Grant| grants.get(&(grant.tenant.clone(), grant.id.clone())).map(|old| &old.value);
        let (unchanged, mut changed): (Vec<_>, Vec<_>) =
            rights.grants_of(&key.principal).partition(|grant| stored(grant) == Some(*grant));
        let is_for_other = |grant: &Grant| state.is_approved_for_other(&grant.id, key);
        let for_others = changed.iter().filter(|grant| is_for_other(grant));
        found.extend(for_others.map(|grant| (key.id.clone(), grant.id.clone(), Some(Vec::new()))));
        changed.retain(|grant| !is_approved_tool(grant) && !is_taken_with(change, key));
        changed.extend(unchanged.iter().filter(|grant| {
            reachable_roles(state, &key.tenant, &grant.role)
                .iter()
                .any(|role| widened.contains(&(&key.tenant, role)))
        }));
        changed.retain(|grant| !is_for_other(grant));
        let is_own = |grant: &&Grant| (&grant.tenant, &grant.principal) == (&key.tenant, &key.principal);
        let had = ended.iter().copied().filter(is_own).chain(unchanged);
        let had: Vec<_> = had.filter(|grant| !is_past(grant.expires_at, state.log_time)).collect();
        let parts = judge((key, issuer), (&earlier, &had), rights, &changed);
        let parts = parts.unwrap_or_else(|_| vec![Some(Vec::new()); changed.len()]);
        found.extend(changed.iter().zip(parts).map(|(grant, part)| (key.id.clone(), grant.id.clone(), part)));
    }
    for (key, grant, part) in found {
        limit(change, &key, &grant, part);
    }
}

/// Whether the entry breaks the glass with this key. Its issuer was checked for that.
fn is_taken_with(change: &Change<'_>, key: &ApiKey) -> bool {
    change.actor().key.as_ref() == Some(&key.id)
        && matches!(&change.entry.command, Command::Approval(request) if matches!(request.step, ApprovalStep::Ask { .. }))
}

fn limit(change: &mut Change<'_>, id: &ApiKeyId, grant: &GrantId, part: Part) {
    let Some(old) = change.state.api_keys.get(id).map(|record| record.value.clone()) else { return };
    let kept = old.kept().iter().filter(|kept| kept.grant == *grant).cloned();
    let was: Part = old.withheld_grants().contains(grant).then(|| kept.collect());
    if part == was {
        return;
    }
    let (is_withheld, mut new) = (part.is_some(), old.clone());
    if let Some(terms) = &mut new.terms {
        terms.set_withheld(grant, part);
    }
    if is_withheld {
        return store(change, old, new, grant);
    }
    change.policy_changed(Some(&new.tenant));
    change.put(new);
}

/// Returns what counts of each of the `changed` grants. `had` are the owner's grants in the `earlier` state.
fn judge<'s>(
    (key, issuer): (&'s ApiKey, &Issuer),
    (earlier, had): (&'s State, &[&'s Grant]),
    rights: Rights<'s>,
    changed: &[&'s Grant],
) -> Result<Vec<Part>, Rejection> {
    if changed.is_empty() {
        return Ok(Vec::new());
    }
    let mut issuer = issuer.clone();
    if (&issuer.tenant, &issuer.principal) == (&key.tenant, &key.principal) {
        // A scoped login can be the issuer of its owner's key, and a grant must not justify itself.
        issuer
            .excluded_grants
            .extend(changed.iter().map(|grant| &grant.id).chain(key.withheld_grants()).cloned());
    }
    let (entitled, before) = (Entitlement::of(&issuer, rights)?, Rights { state: earlier, ..rights });
    let (mut held, mut by_role) = (Vec::new(), BTreeMap::new());
    for grant in had {
        for right in before.of_grant(grant, None)? {
            let role = right.role;
            let is_whole = key.counts_grant(&grant.id, &grant.role);
            if let Some(right) = if is_whole { Some(right) } else { right.kept_part(grant, key.kept()) } {
                by_role.insert((&grant.id, role), right.clone());
                held.push(right);
            }
        }
    }
    let held = before.with_reach(held)?;
    let earlier_permissions: BTreeSet<&Permission> =
        by_role.values().flat_map(|right| right.permissions.iter()).collect();
    let mut parts = Vec::new();
    for grant in changed {
        let escaping = own_rules::escaping(rights, &entitled.issuer, grant)?;
        let exempts = own_rules::check_offered(rights, &entitled.issuer, grant).is_err();
        let may_have = |given: &mut [Right<'s>], escapes: bool| {
            given.iter_mut().for_each(|right| right.end_at(key.renewable_until()));
            let was_held = |right: &Right<'s>| {
                right
                    .permissions
                    .iter()
                    .all(|one| entitled.was_given(&held, right, one, Recipient::Other) == Ok(true))
            };
            if escapes {
                given.iter().all(was_held)
            } else {
                entitled.check(&held, given, Recipient::Other).is_ok()
            }
        };
        let mut paths: BTreeMap<&RoleId, Vec<Right<'s>>> = BTreeMap::new();
        for right in rights.of_grant(grant, None)? {
            right.role.into_iter().for_each(|role| paths.entry(role).or_default().push(right.clone()));
        }
        let (mut kept, mut is_whole) = (Vec::new(), true);
        for (role, paths) in paths {
            let Some(first) = paths.first() else { continue };
            // What the key had by this very role stays, also under changed conditions.
            let same = by_role.get(&(&grant.id, Some(role)));
            let counts = |permission: &&Permission| {
                let alone = Holdings::default().with([(*permission).clone()]);
                let mut given: Vec<_> =
                    paths.iter().map(|path| Right { permissions: alone.clone(), ..path.clone() }).collect();
                let escapes = !escaping.is_empty()
                    && (escaping.contains(permission)
                        || !first.permissions.iter().any(|one| one == *permission));
                same.is_some_and(|same| same.includes(permission)) || may_have(&mut given, escapes)
            };
            let mut permissions: BTreeSet<&Permission> = first.permissions.iter().filter(counts).collect();
            let has_all = permissions.len() == first.permissions.count();
            if !has_all {
                // A wider permission may have replaced one that the key had.
                permissions.extend(
                    earlier_permissions.iter().copied().filter(|one| first.includes(one)).filter(counts),
                );
            }
            let mut reached = rights.with_reach(paths.clone())?.split_off(paths.len());
            // Membership opens restrictions and exempts from rules, so it comes only with the whole role.
            let may_join = (has_all && !exempts) || by_role.values().any(|right| right.role == Some(role));
            let is_member = same.is_some_and(|same| same.role.is_some())
                || (may_join && may_have(&mut reached, !escaping.is_empty()));
            is_whole &= has_all && is_member;
            let permissions = permissions.into_iter().cloned().collect();
            kept.push(KeptRights { grant: grant.id.clone(), role: role.clone(), permissions, is_member });
        }
        parts.push((!is_whole).then_some(kept));
    }
    Ok(parts)
}
