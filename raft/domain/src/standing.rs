//! The single place that checks whether a caller's tenant, principal and key are valid at a given time. Authorization
//! is left to the evaluator.

use imbl::OrdMap;

use crate::decide::Reason;
use crate::ids::{ApiKeyId, PrincipalId, RecordId, TenantId};
use crate::model::{ApiKey, Provider, TenantStatus};
use crate::state::{State, Versioned};
use crate::time::TimestampMs;

/// The caller and its key. Callers that authenticated otherwise have no key.
#[derive(Clone, Copy, Debug)]
pub struct CallerId<'c> {
    pub tenant: &'c TenantId,
    pub principal: &'c PrincipalId,
    pub key: Option<&'c ApiKeyId>,
}

/// `is_active`: whether the caller's tenant is active; `None` if there is none.
pub fn check_tenant(is_active: Option<bool>) -> Result<(), Reason> {
    match is_active {
        Some(true) => Ok(()),
        Some(false) => Err(Reason::TenantSuspended),
        None => Err(Reason::TenantUnknown),
    }
}

/// `is_enabled`: whether the principal is enabled; `None` if there is none.
pub fn check_principal(is_enabled: Option<bool>) -> Result<(), Reason> {
    match is_enabled {
        Some(true) => Ok(()),
        Some(false) => Err(Reason::PrincipalDisabled),
        None => Err(Reason::PrincipalUnknown),
    }
}

/// `is_suspended`: see [`State::is_suspended`]. It is checked last, because a login helps with nothing else.
pub fn check_lease(is_suspended: bool) -> Result<(), Reason> {
    if is_suspended { Err(Reason::LoginRequired) } else { Ok(()) }
}

impl CallerId<'_> {
    /// Checks the caller's key. `find` returns a key by its id.
    pub fn check_key<'k>(
        self,
        now: TimestampMs,
        find: impl FnOnce(&ApiKeyId) -> Option<&'k ApiKey>,
    ) -> Result<Option<&'k ApiKey>, Reason> {
        let Some(id) = self.key else { return Ok(None) };
        let is_own = |key: &&ApiKey| key.tenant == *self.tenant && key.principal == *self.principal;
        let key = find(id).filter(is_own).ok_or(Reason::KeyUnknown)?;
        key.check(now)?;
        Ok(Some(key))
    }
}

impl ApiKey {
    /// Errors: `KeyExpired`, `KeyRevoked`.
    pub fn check(&self, now: TimestampMs) -> Result<(), Reason> {
        let is_past = |at: Option<TimestampMs>| at.is_some_and(|at| at <= now);
        if is_past(self.expires_at) {
            return Err(Reason::KeyExpired);
        }
        if is_past(self.revoked_at) { Err(Reason::KeyRevoked) } else { Ok(()) }
    }
}

/// The identity providers of all tenants.
pub(crate) type Providers = OrdMap<(TenantId, RecordId), Versioned<Provider>>;

/// Whether the provider on which the key depends, if any, is still enabled.
pub fn is_provider_enabled(providers: &Providers, key: &ApiKey) -> bool {
    key.provider().is_none_or(|id| {
        let provider = providers.get(&(key.tenant.clone(), id.clone()));
        provider.is_some_and(|provider| provider.value.enabled)
    })
}

impl State {
    /// Whether a tenant is active; `None` if there is none.
    pub fn is_active(&self, tenant: &TenantId) -> Option<bool> {
        self.tenants.get(tenant).map(|record| record.value.status == TenantStatus::Active)
    }

    /// Errors: the first reason why the caller is no longer valid at `now`.
    pub fn check_caller(&self, caller: CallerId<'_>, now: TimestampMs) -> Result<(), Reason> {
        check_tenant(self.is_active(caller.tenant))?;
        self.check_credential(caller, now)
    }

    /// Like [`State::check_caller`], whether or not the tenant is active.
    pub fn check_credential(&self, caller: CallerId<'_>, now: TimestampMs) -> Result<(), Reason> {
        let principal = self.principals.get(&(caller.tenant.clone(), caller.principal.clone()));
        check_principal(principal.map(|record| record.value.enabled))?;
        let key = |id: &ApiKeyId| self.api_keys.get(id).map(|record| &record.value);
        caller.check_key(now, |id| key(id).filter(|key| is_provider_enabled(&self.plain.providers, key)))?;
        check_lease(self.is_suspended(caller.tenant, caller.principal))
    }
}
