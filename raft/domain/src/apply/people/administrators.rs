//! Refuses changes that lock out all administrators, by requiring MFA that none can pass or by revoking their last key.

use std::collections::BTreeSet;

use crate::apply::change::Change;
use crate::apply::holdings::{Holdings, grants, reachable_roles, role};
use crate::apply::records::Kind as _;
use crate::apply::validate::{Check, ensure};
use crate::command::{Changes, Command, RecordWrite, Via};
use crate::ids::{ApiKeyId, PrincipalId, RoleId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{ApiKey, Grant, LoginPolicy, Permission, Protocol, Provider};
use crate::outcome::Rejection;
use crate::state::State;

/// Checks `system`, and the tenants whose login methods the changes affect.
pub(in crate::apply) fn check_no_lockout(change: &Change<'_>, changes: &Changes) -> Check {
    let written = changes.list.iter().map(|one| match &one.write {
        RecordWrite::Put { record, .. } => {
            let name = record.name();
            (name.kind, name.tenant)
        }
        RecordWrite::Delete { kind, tenant, .. } => (kind.clone(), tenant.clone()),
    });
    let concerns = |(kind, tenant): &(String, TenantId)| {
        // An operator can always disable a tenant's provider, for example after a compromise.
        let by_itself = change.actor().tenant == *tenant;
        tenant.is_system() || kind == LoginPolicy::NAME || (kind == Provider::NAME && by_itself)
    };
    let tenants: BTreeSet<TenantId> = written.filter(concerns).map(|(_, tenant)| tenant).collect();
    tenants.iter().try_for_each(|tenant| check_tenant_lockout(change, tenant))
}

pub(in crate::apply) fn check_tenant_lockout(change: &Change<'_>, tenant: &TenantId) -> Check {
    let asks = change.state.login_policy(tenant).is_some_and(|policy| !policy.mfa_roles.is_empty());
    ensure(
        !asks
            || has_usable_administrator(change.state, tenant)
            || !has_usable_administrator(change.judged_by(), tenant),
        "mfa_roles",
        "would leave no administrator who can work, because an API key shows no second factor. First have an \
         administrator log in with one (apply the providers without `required_for_roles`, then open \
         /t/TENANT/account), or give a service account a key and `ctl grant create --role admin --waive-mfa`",
    )
}

/// Checks a command that has been run. An actor with a client certificate needs no key.
pub(in crate::apply) fn keep_one_key(change: &Change<'_>) -> Check {
    let ends_system_key =
        matches!(&change.entry.command, Command::RevokeApiKey { tenant, .. } if tenant.is_system());
    let is_guarded = ends_system_key
        && change.state.feature_level() >= limits::FEATURE_LEVEL_INTEROP
        && change.actor().via != Via::ClientCertificate;
    if is_guarded && !can_one_authenticate(change.state) && can_one_authenticate(change.judged_by()) {
        return Err(Rejection::LastAdministrator {});
    }
    Ok(())
}

/// Whether an administrator of `system` has a key that can administer, or can log in.
fn can_one_authenticate(state: &State) -> bool {
    let (system, now) = (TenantId::system(), state.log_time);
    of_tenant(&state.principals, &system).filter(|one| one.enabled).any(|one| {
        Holdings::of(state, &system, &one.id, now).has(&Permission::GlobalAdmin)
            && (state.keys_of(&system, &one.id).any(|key| can_administer(state, key))
                || can_log_in(state, &system, &one.id))
    })
}

/// Whether the key is an administrator's, and no administrator of its tenant could authenticate without it. Nobody
/// reviews an alert's revocation, so temporary grants, keys in rotation and keys that would need MFA do not count.
pub(in crate::apply) fn is_last_administrator_key(state: &State, key: &ApiKey) -> bool {
    let (tenant, now) = (&key.tenant, state.log_time);
    let remains = |person: &PrincipalId| {
        grants(state, tenant, person, now).any(|grant| is_lasting_administrator(state, grant, Some(&key.id)))
    };
    can_administer(state, key)
        && Holdings::of(state, tenant, &key.principal, now).has(&Permission::GlobalAdmin)
        && !of_tenant(&state.principals, tenant).any(|one| one.enabled && remains(&one.id))
}

/// Whether the grant makes an administrator without an expiry, and its holder can authenticate without the key `except`.
pub(in crate::apply) fn is_lasting_administrator(
    state: &State,
    grant: &Grant,
    except: Option<&ApiKeyId>,
) -> bool {
    let (tenant, person) = (&grant.tenant, &grant.principal);
    let roles = reachable_roles(state, tenant, &grant.role);
    if grant.expires_at.is_some() || !Holdings::of_roles(state, tenant, &roles).has(&Permission::GlobalAdmin)
    {
        return false;
    }
    let is_usable =
        |key: &ApiKey| Some(&key.id) != except && key.revoked_at.is_none() && can_administer(state, key);
    let has_key = state.keys_of(tenant, person).any(is_usable);
    if asks_second_factor(state, grant) {
        (grant.waive_mfa && has_key) || can_pass_mfa(state, tenant, person)
    } else {
        has_key || can_log_in(state, tenant, person)
    }
}

/// Logins are left out, because their owners can log in again.
fn can_administer(state: &State, key: &ApiKey) -> bool {
    key.check(state.log_time).is_ok()
        && !key.is_for_tools_only()
        && key.withheld_grants().is_empty()
        && key.run_as.is_none()
        && key.login.is_none()
}

fn can_log_in(state: &State, tenant: &TenantId, person: &PrincipalId) -> bool {
    let has_password = || !state.credential(tenant, person).names.is_empty();
    state.browser_providers(tenant).any(|provider| {
        state.has_logged_in_at(provider, person)
            || (provider.protocol() == Protocol::Password && has_password())
    })
}

fn has_usable_administrator(state: &State, tenant: &TenantId) -> bool {
    let now = state.log_time;
    of_tenant(&state.principals, tenant).filter(|one| one.enabled).any(|one| {
        grants(state, tenant, &one.id, now).any(|grant| {
            let roles = reachable_roles(state, tenant, &grant.role);
            let is_usable = |key: &ApiKey| key.check(now).is_ok() && key.self_service.is_none();
            let waived = || grant.waive_mfa && state.keys_of(tenant, &one.id).any(is_usable);
            Holdings::of_roles(state, tenant, &roles).has(&Permission::GlobalAdmin)
                && (!asks_second_factor(state, grant) || waived() || can_pass_mfa(state, tenant, &one.id))
        })
    })
}

/// Whether the user has passed MFA at a provider that is still enabled.
fn can_pass_mfa(state: &State, tenant: &TenantId, person: &PrincipalId) -> bool {
    let credential = state.credential(tenant, person);
    state.browser_providers(tenant).any(|provider| {
        let mut logins = state.keys_of(tenant, person).filter_map(|key| key.login.as_deref());
        let is_own = provider.protocol() == Protocol::Password && !credential.names.is_empty();
        if credential.has_second_factor() {
            let counts = state.second_factors(provider).into_iter().any(|method| credential.has(method));
            return counts && (is_own || state.has_logged_in_at(provider, person));
        }
        logins.any(|login| login.second_factor && login.provider == provider.id)
    })
}

fn asks_second_factor(state: &State, grant: &Grant) -> bool {
    let tenant = &grant.tenant;
    let asks = |id: &RoleId| {
        state.policy_asks_second_factor(tenant, id)
            || role(state, tenant, id).is_some_and(|role| role.constraints.mfa_required)
    };
    grant.conditions.mfa_required
        || state.tenants.get(tenant).is_some_and(|tenant| tenant.value.constraints.mfa_required)
        || reachable_roles(state, tenant, &grant.role).iter().any(asks)
}

impl State {
    /// Whether any of the user's permissions requires MFA.
    pub fn is_asked_second_factor(&self, tenant: &TenantId, person: &PrincipalId) -> bool {
        grants(self, tenant, person, self.log_time).any(|grant| asks_second_factor(self, grant))
    }
}
