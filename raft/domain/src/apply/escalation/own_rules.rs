//! Denies, masks and inspection rules that name a principal or one of its roles. They are conditions of that principal's
//! rights, so it cannot lift them, even with `RoleAssign`. Rules for everybody are the tenant's policy, which
//! `RoleAssign` maintains. Feature level 26.

use std::collections::BTreeMap;

use super::rights::Rights;
use crate::apply::change::Change;
use crate::apply::holdings::{Holdings, is_past, reachable_roles};
use crate::apply::records::Kind as _;
use crate::apply::validate::Check;
use crate::ids::{PrincipalId, RoleId, TenantId};
use crate::lookup::of_tenant;
use crate::model::{DenyRule, DenySubject, InspectionRule, Mask, Permission};
use crate::outcome::Rejection;
use crate::time::TimestampMs;

const NEVER: TimestampMs = TimestampMs(u64::MAX);
/// Copying a rule counts toward the work of the entry.
const BYTES_PER_STEP: usize = 64;

/// What a rule does, without its description and the roles that it names.
#[derive(PartialEq)]
enum Effect {
    Deny(Box<DenyRule>),
    Mask(Box<Mask>),
    Inspection(Box<InspectionRule>),
}

/// A rule as it applies to one principal.
struct Binding<'s> {
    effect: Effect,
    ends_at: TimestampMs,
    /// The principal's roles for which the rule makes an exception.
    exemptions: Vec<&'s RoleId>,
}

/// By the kind and id of the rule.
type Bindings<'s> = BTreeMap<(&'static str, &'s str), Binding<'s>>;

/// Checks that the entry so far has freed none of its requesters from such a rule.
pub(super) fn check(change: &Change<'_>, tenant: &TenantId) -> Check {
    let entitled = change.entitlement(tenant)?;
    if entitled.is_administrator() {
        return Ok(());
    }
    for (_, principal) in change.requesters().filter(|(home, _)| *home == tenant) {
        let held = Holdings::in_prospect(change.state, tenant, principal, change.now());
        let Some(permission) = held.iter().find(|one| makes_calls(one)) else { continue };
        let before = bindings(entitled.rights, principal)?;
        let after = bindings(change.rights(tenant), principal)?;
        for (name @ (kind, id), old) in &before {
            if !after.get(name).is_some_and(|new| new.keeps(old)) {
                let problem = format!(
                    "the {kind} {id} limits it for {principal}, so somebody else must change or lift that rule"
                );
                return Err(Rejection::BeyondEntitlement { permission: permission.text(), problem });
            }
        }
    }
    Ok(())
}

pub(super) fn makes_calls(permission: &Permission) -> bool {
    matches!(permission, Permission::GlobalAdmin | Permission::ToolAll | Permission::ToolExecute(_))
}

impl Binding<'_> {
    fn keeps(&self, old: &Self) -> bool {
        self.effect == old.effect
            && self.ends_at >= old.ends_at
            && self.exemptions.iter().all(|role| old.exemptions.contains(role))
    }
}

fn bindings<'s>(rights: Rights<'s>, principal: &'s PrincipalId) -> Result<Bindings<'s>, Rejection> {
    let Rights { state, tenant, steps } = rights;
    let memberships = memberships(rights, principal)?;
    let last_of = |roles: &[RoleId]| roles.iter().filter_map(|id| *memberships.get(id)?).max();
    let exempting = |roles: &'s [RoleId]| roles.iter().filter(|id| memberships.contains_key(*id)).collect();
    let mut found = Bindings::new();
    for rule in of_tenant(&state.denies, tenant) {
        steps.take(1)?;
        let end = match &rule.subject {
            DenySubject::Everyone => None,
            DenySubject::Principal(id) => (id == principal).then_some(NEVER),
            DenySubject::Role(id) => last_of(std::slice::from_ref(id)),
        };
        if let Some(end) = end.filter(|_| !rule.observe && !is_past(rule.expires_at, state.log_time)) {
            steps.take(rule.size_bytes() / BYTES_PER_STEP)?;
            let (subject, description) = (DenySubject::Everyone, String::new());
            let effect =
                Effect::Deny(Box::new(DenyRule { subject, description, expires_at: None, ..rule.clone() }));
            let ends_at = end.min(rule.expires_at.unwrap_or(NEVER));
            found.insert(("deny", rule.id.as_str()), Binding { effect, ends_at, exemptions: Vec::new() });
        }
    }
    for rule in of_tenant(&state.plain.masks, tenant) {
        steps.take(1 + rule.roles.len())?;
        if let Some(ends_at) = last_of(&rule.roles) {
            steps.take(rule.size_bytes() / BYTES_PER_STEP)?;
            let (roles, except_roles, description) = Default::default();
            let effect = Effect::Mask(Box::new(Mask { roles, except_roles, description, ..rule.clone() }));
            let exemptions = exempting(&rule.except_roles);
            found.insert(("mask", rule.id.as_str()), Binding { effect, ends_at, exemptions });
        }
    }
    for rule in of_tenant(&state.plain.inspection_rules, tenant) {
        steps.take(1 + rule.roles.len())?;
        if let Some(ends_at) = last_of(&rule.roles) {
            steps.take(rule.size_bytes() / BYTES_PER_STEP)?;
            let (roles, except_roles, description) = Default::default();
            let effect = Effect::Inspection(Box::new(InspectionRule {
                roles,
                except_roles,
                description,
                ..rule.clone()
            }));
            let exemptions = exempting(&rule.except_roles);
            found.insert(("inspection rule", rule.id.as_str()), Binding { effect, ends_at, exemptions });
        }
    }
    Ok(found)
}

/// Returns when each of the principal's memberships ends; `None` for one that has not started.
fn memberships<'s>(
    rights: Rights<'s>,
    principal: &'s PrincipalId,
) -> Result<BTreeMap<RoleId, Option<TimestampMs>>, Rejection> {
    let mut ends = BTreeMap::new();
    for grant in rights.grants_of(principal) {
        let end = grant.is_in_force(rights.state.log_time).then_some(grant.expires_at.unwrap_or(NEVER));
        for role in reachable_roles(rights.state, rights.tenant, &grant.role) {
            rights.steps.take(1)?;
            let latest = ends.entry(role).or_default();
            *latest = end.max(*latest);
        }
    }
    Ok(ends)
}
