//! Checks of how people and services authenticate.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{PrincipalId, RoleId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::role;
use only1mcp_domain::model::{Grant, Permission, Principal, PrincipalKind, Protocol};

use super::{DAY_MS, MINUTE_MS, Subject, Verdict, names};

/// Source: specification, `soc2-controls.yaml`.
const IDLE_MINUTES_MAX: u64 = 15;
const DORMANT_DAYS: u64 = 90;

/// The permissions that change who may do what, or that read the audit trail.
static PRIVILEGED: [Permission; 14] = [
    Permission::GlobalAdmin,
    Permission::GlobalRead,
    Permission::ServerCreate,
    Permission::ServerDelete,
    Permission::ServerModify,
    Permission::AuditView,
    Permission::AuditExport,
    Permission::AuditDelete,
    Permission::UserCreate,
    Permission::UserDelete,
    Permission::UserModify,
    Permission::UserImpersonate,
    Permission::RoleAssign,
    Permission::RecordingView,
];

fn grants_in_force<'s>(subject: &Subject<'s>, principal: &'s PrincipalId) -> Vec<&'s Grant> {
    let (state, tenant) = (subject.state, subject.tenant);
    let ids = state.lookup.grants_of(tenant, principal);
    let records = ids.filter_map(|id| state.grants.get(&(tenant.clone(), id.clone())));
    records.map(|record| &record.value).filter(|grant| grant.is_in_force(state.log_time)).collect()
}

/// Whether the role leads to a privileged permission by a path on which no role requires a second factor.
fn is_privileged_without_mfa(subject: &Subject<'_>, start: &RoleId) -> bool {
    let (state, tenant) = (subject.state, subject.tenant);
    let (mut seen, mut open) = (BTreeSet::from([start]), vec![start]);
    while let Some(id) = open.pop() {
        let Some(found) = role(state, tenant, id) else { continue };
        if found.constraints.mfa_required || state.policy_asks_second_factor(tenant, id) {
            continue;
        }
        if found.permissions.iter().any(|permission| PRIVILEGED.contains(permission)) {
            return true;
        }
        open.extend(found.inherits_from.iter().filter(|parent| seen.insert(*parent)));
    }
    false
}

/// Service accounts cannot have a second factor, so only people count.
pub(crate) fn second_factors(subject: &Subject<'_>) -> Verdict {
    let (state, tenant) = (subject.state, subject.tenant);
    if state.tenants.get(tenant).is_some_and(|record| record.value.constraints.mfa_required) {
        return Verdict::met("The tenant requires a second factor of everybody.");
    }
    let mut is_exposed: BTreeMap<&RoleId, bool> = BTreeMap::new();
    for person in state.principals_of(tenant).filter(|one| one.enabled && one.kind == PrincipalKind::Person) {
        for grant in grants_in_force(subject, &person.id) {
            if !grant.conditions.mfa_required {
                is_exposed
                    .entry(&grant.role)
                    .or_insert_with(|| is_privileged_without_mfa(subject, &grant.role));
            }
        }
    }
    match names(is_exposed.iter().filter(|(_, is_exposed)| **is_exposed).map(|(id, _)| id)) {
        None => Verdict::met("No person can administer or audit without a second factor."),
        Some(roles) => Verdict::not_met(
            format!("People can use these privileged roles without a second factor: {roles}."),
            "Have an administrator enroll a second factor, then add the roles to `mfa_roles` of the login policy.",
        ),
    }
}

/// The policy also covers console sessions that began with an API key, so providers alone do not suffice.
pub(crate) fn idle_timeout(subject: &Subject<'_>) -> Verdict {
    let (state, tenant) = (subject.state, subject.tenant);
    let max_ms = IDLE_MINUTES_MAX * MINUTE_MS;
    if state.login_setting(tenant, |policy| policy.idle_ms).is_none_or(|ms| ms > max_ms) {
        return Verdict::not_met(
            format!("Logins can stay idle for more than {IDLE_MINUTES_MAX} minutes."),
            format!("Set `idle: {IDLE_MINUTES_MAX}m` in the login policy."),
        );
    }
    let longer = state.browser_providers(tenant).filter(|provider| provider.idle_ms > max_ms);
    match names(longer.map(|provider| &provider.id)) {
        None => Verdict::met(format!("Logins end after at most {IDLE_MINUTES_MAX} idle minutes.")),
        Some(providers) => Verdict::not_met(
            format!("These identity providers allow more than {IDLE_MINUTES_MAX} idle minutes: {providers}."),
            "Remove `idle` from those providers, so that the login policy applies.",
        ),
    }
}

/// The gateway's own lockout cannot be turned off. That of an external provider cannot be seen from here.
pub(crate) fn lockout(subject: &Subject<'_>) -> Verdict {
    let providers = || subject.state.browser_providers(subject.tenant);
    let external = providers().filter(|provider| provider.protocol() != Protocol::Password);
    match names(external.map(|provider| &provider.id)) {
        Some(external) => Verdict::outside(format!(
            "These identity providers check passwords and must lock accounts: {external}."
        )),
        None if providers().next().is_none() => Verdict::met("Nobody logs in with a password."),
        None => Verdict::met(format!(
            "{} failed attempts lock an account for at least {} minutes.",
            limits::FAILURES_MAX,
            limits::LOCK_MS / MINUTE_MS
        )),
    }
}

pub(crate) fn dormant_accounts(subject: &Subject<'_>) -> Verdict {
    let principals = subject.state.principals_of(subject.tenant);
    match names(principals.filter(|one| is_dormant(subject, one)).map(|one| &one.id)) {
        None => Verdict::met(format!(
            "Every enabled account with a role was used in the last {DORMANT_DAYS} days."
        )),
        Some(dormant) => Verdict::not_met(
            format!("These accounts have roles, but no recorded use in {DORMANT_DAYS} days: {dormant}."),
            "Disable them with `ctl principal disable ID`, or revoke their grants.",
        ),
    }
}

fn is_dormant<'s>(subject: &Subject<'s>, principal: &'s Principal) -> bool {
    let state = subject.state;
    let is_recent = |at| state.log_time.since_ms(at) <= DORMANT_DAYS * DAY_MS;
    if !principal.enabled || is_recent(principal.created_at) {
        return false;
    }
    // A key of somebody who impersonates the principal says nothing about its owner.
    let mut keys = state.keys_of(subject.tenant, &principal.id).filter(|key| key.run_as.is_none());
    if keys.any(|key| {
        key.last_used_at.is_some_and(is_recent) || (key.login.is_some() && is_recent(key.created_at))
    }) {
        return false;
    }
    // Ended logins are swept, but the use of grants is remembered.
    let grants = grants_in_force(subject, &principal.id);
    !grants.is_empty() && !grants.iter().any(|grant| state.grant_last_used(grant).is_some_and(is_recent))
}
