//! Denies, masks and inspection rules that name a principal or one of its roles. They are conditions of that principal's
//! rights, so it cannot lift them, even with `RoleAssign`. Rules for everybody are the tenant's policy, which
//! `RoleAssign` maintains.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{PrincipalId, RoleId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{
    ApiKey, DenyRule, DenySubject, Glob, Grant, InspectionRule, Issuer, Mask, Permission,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::{is_past, reachable_roles};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use super::exemptions::{self, Exemption};
use super::rights::{Rights, Steps};
use crate::change::Change;
use crate::escalation::entitlement::checks_own_gains;
use crate::escalation::issuer::is_issuer;
use crate::validate::Check;

const NEVER: TimestampMs = TimestampMs(u64::MAX);
/// Copying a rule counts toward the work of the entry.
const BYTES_PER_STEP: usize = 64;
const INSPECTION_RULE: &str = "inspection rule";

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
    /// All roles for which it makes one.
    except_roles: &'s [RoleId],
    exempt_when: Vec<Exemption<'s>>,
}

/// The kind and id of a rule.
type RuleName<'s> = (&'static str, &'s str);
type Bindings<'s> = BTreeMap<RuleName<'s>, Binding<'s>>;

/// A permission that somebody can use without a rule that limits it for them.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Escape<'s>(RuleName<'s>, Permission);

/// Checks that the entry so far has freed none of its requesters from such a rule, neither directly nor in an account
/// whose credential they have seen. `affected` are the principals whose rights it changed; `None` for anybody.
pub(super) fn check(change: &Change<'_>, tenant: &TenantId, affected: Option<&[&PrincipalId]>) -> Check {
    let entitled = change.entitlement(tenant)?;
    if entitled.is_administrator() {
        return Ok(());
    }
    let (before, after) = (entitled.rights, change.rights(tenant));
    for (_, requester) in change.requesters().filter(|(home, _)| *home == tenant) {
        let rules = bindings(before, requester)?;
        if rules.is_empty() {
            continue;
        }
        let everybody = || of_tenant(&after.state.principals, tenant).map(|one| &one.id).collect();
        for owner in affected.map_or_else(everybody, <[_]>::to_vec) {
            after.steps.take(1)?;
            if can_act_as(after, requester, owner) {
                let old = escapes(before, &rules, owner, before.grants_of(owner))?;
                let new = escapes(after, &rules, owner, after.grants_of(owner))?;
                refuse(new.difference(&old).next(), requester, owner)?;
            }
        }
    }
    Ok(())
}

/// Checks that no requester exempts content from an inspection rule that names one of their roles.
pub(super) fn check_exemption(change: &Change<'_>, tenant: &TenantId, rule: &str) -> Check {
    let entitled = change.entitlement(tenant)?;
    if entitled.is_administrator() {
        return Ok(());
    }
    for (_, requester) in change.requesters().filter(|(home, _)| *home == tenant) {
        let own = bindings(entitled.rights, requester)?
            .into_iter()
            .find(|(name, _)| *name == (INSPECTION_RULE, rule));
        let escape = own.map(|(name, own)| Escape(name, Permission::ToolExecute(own.tools().clone())));
        refuse(escape.as_ref(), requester, requester)?;
    }
    Ok(())
}

/// Checks that the issuer would escape no rule by using these grants of `owner`.
pub(super) fn check_acting_as<'s>(
    rights: Rights<'s>,
    issuer: &'s Issuer,
    owner: &'s PrincipalId,
    grants: impl Iterator<Item = &'s Grant>,
) -> Check {
    if issuer.administrator || issuer.tenant != *rights.tenant {
        return Ok(());
    }
    let rules = bindings(rights, &issuer.principal)?;
    refuse(escapes(rights, &rules, owner, grants)?.first(), &issuer.principal, owner)
}

/// Returns the permissions of the grant with which the issuer would escape a rule.
pub(super) fn escaping<'s>(
    rights: Rights<'s>,
    issuer: &'s Issuer,
    grant: &'s Grant,
) -> Result<Vec<Permission>, Rejection> {
    if issuer.administrator || issuer.tenant != *rights.tenant {
        return Ok(Vec::new());
    }
    let found =
        escapes(rights, &bindings(rights, &issuer.principal)?, &grant.principal, std::iter::once(grant))?;
    Ok(found.into_iter().map(|Escape(_, permission)| permission).collect())
}

/// Checks that a grant from an offer, which the issuer could use, widens none of the issuer's exemptions.
pub(super) fn check_offered<'s>(rights: Rights<'s>, issuer: &'s Issuer, grant: &'s Grant) -> Check {
    if issuer.administrator || issuer.tenant != *rights.tenant || !checks_own_gains(rights.state) {
        return Ok(());
    }
    for (name, rule) in bindings(rights, &issuer.principal)? {
        let given = exemptions::find(rights, std::iter::once(grant), rule.except_roles)?;
        if !exemptions::are_within(rights, &given, &rule.exempt_when)? {
            let escape = Escape(name, Permission::ToolExecute(rule.tools().clone()));
            return refuse(Some(&escape), &issuer.principal, &grant.principal);
        }
    }
    Ok(())
}

/// Whether the impersonator escapes no rule with this run-as key.
pub(crate) fn bind_impersonator(state: &State, key: &ApiKey) -> bool {
    let by = key.run_as.as_deref().filter(|by| by.tenant == key.tenant && checks_own_gains(state));
    let Some(by) = by else { return true };
    let steps = Steps::default();
    let rights = Rights { state, tenant: &key.tenant, steps: &steps };
    bindings(rights, &by.principal)
        .and_then(|rules| escapes(rights, &rules, &key.principal, rights.grants_for(key)))
        .is_ok_and(|found| found.is_empty())
}

fn refuse(escape: Option<&Escape<'_>>, limited: &PrincipalId, owner: &PrincipalId) -> Check {
    let Some(Escape((kind, id), permission)) = escape else { return Ok(()) };
    let way_out = if limited == owner { String::new() } else { format!(", who could act as {owner}") };
    let problem =
        format!("the {kind} {id} limits it for {limited}{way_out}, so somebody else must make this change");
    Err(Rejection::BeyondEntitlement { permission: permission.text(), problem })
}

/// Returns the denies that name the principal or one of its roles.
pub(super) fn denies<'s>(rights: Rights<'s>, principal: &'s PrincipalId) -> Result<Vec<DenyRule>, Rejection> {
    let denies = bindings(rights, principal)?.into_values().filter_map(|binding| match binding.effect {
        Effect::Deny(rule) => Some(*rule),
        Effect::Mask(_) | Effect::Inspection(_) => None,
    });
    Ok(denies.collect())
}

/// Whether `issuer` is the owner, or has seen one of the owner's credentials.
pub(super) fn can_act_as(
    Rights { state, tenant, .. }: Rights<'_>,
    issuer: &PrincipalId,
    owner: &PrincipalId,
) -> bool {
    let keys = state.keys_of(tenant, owner).filter(|key| key.check(state.log_time).is_ok());
    issuer == owner
        || keys.filter_map(ApiKey::issuer).any(|by| is_issuer(by, tenant, issuer))
        || state.credential(tenant, owner).issued_by.is_some_and(|by| is_issuer(&by, tenant, issuer))
}

/// Finds the permissions in these grants of `owner` that one of `rules` does not limit for as long as they last.
fn escapes<'s>(
    rights: Rights<'s>,
    rules: &Bindings<'s>,
    owner: &'s PrincipalId,
    grants: impl Iterator<Item = &'s Grant>,
) -> Result<BTreeSet<Escape<'s>>, Rejection> {
    let (own, mut found) = (bindings(rights, owner)?, BTreeSet::new());
    for grant in grants.filter(|_| !rules.is_empty()) {
        for right in rights.with_reach(rights.of_grant(grant, None)?)? {
            rights.steps.take(rules.len().saturating_mul(1 + right.permissions.count()))?;
            let until = right.terms.ends_at.unwrap_or(NEVER);
            for (name, rule) in rules {
                let is_kept = match own.get(name).filter(|own| own.keeps(rule, until)) {
                    Some(own) => exemptions::are_within(rights, &own.exempt_when, &rule.exempt_when)?,
                    None => false,
                };
                if !is_kept {
                    let limited = right.permissions.iter().filter(|one| rule.may_limit(one));
                    found.extend(limited.map(|one| Escape(*name, one.clone())));
                }
            }
        }
    }
    Ok(found)
}

impl Binding<'_> {
    fn keeps(&self, old: &Self, until: TimestampMs) -> bool {
        self.effect == old.effect
            && self.ends_at >= old.ends_at.min(until)
            && self.exemptions.iter().all(|role| old.exemptions.contains(role))
    }

    fn tools(&self) -> &Glob {
        match &self.effect {
            Effect::Deny(rule) => &rule.tools,
            Effect::Mask(rule) => &rule.tools,
            Effect::Inspection(rule) => &rule.tools,
        }
    }

    /// Compares only the plain beginnings of the patterns, because a URI has many spellings.
    fn may_limit(&self, permission: &Permission) -> bool {
        fn start(glob: &Glob) -> impl Iterator<Item = u8> {
            glob.as_str().bytes().take_while(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(byte))
        }
        match permission {
            Permission::ToolExecute(glob)
            | Permission::ModelUse(glob)
            | Permission::ProviderToolUse(glob) => {
                start(glob).zip(start(self.tools())).all(|(one, other)| one.eq_ignore_ascii_case(&other))
            }
            other => matches!(other, Permission::GlobalAdmin | Permission::ToolAll),
        }
    }
}

fn bindings<'s>(rights: Rights<'s>, principal: &'s PrincipalId) -> Result<Bindings<'s>, Rejection> {
    let Rights { state, tenant, steps } = rights;
    let memberships = memberships(rights, principal)?;
    let last_of = |roles: &[RoleId]| roles.iter().filter_map(|id| *memberships.get(id)?).max();
    let bind = |effect: Effect, ends_at: TimestampMs, except_roles: &'s [RoleId]| {
        let exemptions = except_roles.iter().filter(|id| memberships.contains_key(*id)).collect();
        let exempt_when = exemptions::find(rights, rights.grants_of(principal), except_roles)?;
        Ok::<_, Rejection>(Binding { effect, ends_at, exemptions, except_roles, exempt_when })
    };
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
            found.insert(
                ("deny", rule.id.as_str()),
                Binding {
                    effect,
                    ends_at,
                    exemptions: Vec::new(),
                    except_roles: &[],
                    exempt_when: Vec::new(),
                },
            );
        }
    }
    for rule in of_tenant(&state.plain.masks, tenant) {
        steps.take(1 + rule.roles.len())?;
        if let Some(ends_at) = last_of(&rule.roles) {
            steps.take(rule.size_bytes() / BYTES_PER_STEP)?;
            let (roles, except_roles, description) = Default::default();
            let effect = Effect::Mask(Box::new(Mask { roles, except_roles, description, ..rule.clone() }));
            found.insert(("mask", rule.id.as_str()), bind(effect, ends_at, &rule.except_roles)?);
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
            found.insert((INSPECTION_RULE, rule.id.as_str()), bind(effect, ends_at, &rule.except_roles)?);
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
