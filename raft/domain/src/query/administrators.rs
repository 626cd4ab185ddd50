//! Who can still administer a tenant, so that no change locks everybody out.

use crate::ids::{ApiKeyId, PrincipalId, RoleId, TenantId};
use crate::lookup::{of_tenant, role};
use crate::model::{Alert, ApiKey, Grant, KeySpared, Permission, Protocol};
use crate::query::holdings::{Holdings, grants, reachable_roles};
use crate::state::State;

impl State {
    /// Returns the key if `alert` may revoke it now.
    pub fn revocable_key(&self, alert: &Alert, id: &ApiKeyId) -> Result<&ApiKey, KeySpared> {
        let key = &self.api_keys.get(id).ok_or(KeySpared::Invalid)?.value;
        // INVARIANT: P7 (an operator's key can appear in a tenant's trail)
        if !alert.watches_tenant(&key.tenant) {
            return Err(KeySpared::OtherTenant);
        }
        key.check(self.log_time).map_err(|_| KeySpared::Invalid)?;
        if is_last_administrator_key(self, key) { Err(KeySpared::LastAdministrator) } else { Ok(key) }
    }

    /// Whether any of the user's permissions requires MFA.
    pub fn is_asked_second_factor(&self, tenant: &TenantId, person: &PrincipalId) -> bool {
        grants(self, tenant, person, self.log_time).any(|grant| asks_second_factor(self, grant))
    }
}

/// Whether the key is an administrator's, and no administrator of its tenant could authenticate without it. Nobody
/// reviews an alert's revocation, so temporary grants, keys in rotation and keys that would need MFA do not count.
fn is_last_administrator_key(state: &State, key: &ApiKey) -> bool {
    let (tenant, now) = (&key.tenant, state.log_time);
    let remains = |person: &PrincipalId| {
        grants(state, tenant, person, now).any(|grant| is_lasting_administrator(state, grant, Some(&key.id)))
    };
    can_administer(state, key)
        && Holdings::of(state, tenant, &key.principal, now).has(&Permission::GlobalAdmin)
        && !of_tenant(&state.principals, tenant).any(|one| one.enabled && remains(&one.id))
}

/// Whether the grant makes an administrator without an expiry, and its holder can authenticate without the key `except`.
pub fn is_lasting_administrator(state: &State, grant: &Grant, except: Option<&ApiKeyId>) -> bool {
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
pub fn can_administer(state: &State, key: &ApiKey) -> bool {
    key.check(state.log_time).is_ok()
        && !key.is_for_tools_only()
        && key.withheld_grants().is_empty()
        && key.run_as.is_none()
        && key.login.is_none()
}

pub fn can_log_in(state: &State, tenant: &TenantId, person: &PrincipalId) -> bool {
    let has_password = || !state.credential(tenant, person).names.is_empty();
    state.browser_providers(tenant).any(|provider| {
        state.has_logged_in_at(provider, person)
            || (provider.protocol() == Protocol::Password && has_password())
    })
}

/// Whether the user has passed MFA at a provider that is still enabled.
pub fn can_pass_mfa(state: &State, tenant: &TenantId, person: &PrincipalId) -> bool {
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

pub fn asks_second_factor(state: &State, grant: &Grant) -> bool {
    let tenant = &grant.tenant;
    let asks = |id: &RoleId| {
        state.policy_asks_second_factor(tenant, id)
            || role(state, tenant, id).is_some_and(|role| role.constraints.mfa_required)
    };
    grant.conditions.mfa_required
        || state.tenants.get(tenant).is_some_and(|tenant| tenant.value.constraints.mfa_required)
        || reachable_roles(state, tenant, &grant.role).iter().any(asks)
}
