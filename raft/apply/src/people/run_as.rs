//! Temporary impersonation, through a key of the impersonated user that names both parties.

use only1mcp_domain::audit::EventActor;
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, Permission};
use only1mcp_domain::query::holdings::Holdings;
use only1mcp_domain::standing::CallerId;
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::escalation::entitlement::follows_holders;
use crate::escalation::{credentials, own_rules};
use crate::people::person;
use crate::validate::{Check, ensure, stated_reason};

/// Validates a new key if it is a run-as key.
pub(crate) fn check(change: &Change<'_>, key: &ApiKey) -> Check {
    let Some(by) = &key.run_as else { return Ok(()) };
    let (actor, who) = (change.actor(), (&by.tenant, &by.principal));
    ensure(who == (&actor.tenant, &actor.principal), "run_as", "names somebody else than who asks")?;
    ensure(who != (&key.tenant, &key.principal), "principal", "is yourself")?;
    person::find(change.state, &key.tenant, &key.principal)?;
    stated_reason(change.state, by.reason.trim(), limits::LABEL_BYTES_MAX)?;
    ensure(key.has_secret(), "token", "cannot prove a key that acts as another person")?;
    let is_short = key.expires_at.is_some_and(|at| at.since_ms(key.created_at) <= limits::RUN_AS_MS_MAX);
    ensure(is_short, "ttl", "is more than four hours")
}

/// Refuses impersonators where a secret would outlive the impersonation and not name them.
pub(crate) fn refuse(change: &Change<'_>) -> Check {
    let is_own = impersonator::<String>(change.state, change.actor().key.as_ref()).is_none();
    ensure(is_own, "key", "acts as another person, and makes no keys or invitations")
}

/// The actual user behind the key, for events.
pub(crate) fn impersonator<T: From<String>>(state: &State, key: Option<&ApiKeyId>) -> Option<EventActor<T>> {
    let by = state.api_keys.get(key?)?.value.run_as.as_ref()?;
    let [tenant, id, via] =
        [by.tenant.as_str(), by.principal.as_str(), "run_as"].map(|text| text.to_owned().into());
    Some(EventActor { tenant, id, via })
}

/// The run-as keys whose holders are no longer authorized to create them.
pub(super) fn without_authority(state: &State) -> Vec<ApiKeyId> {
    let now = state.log_time;
    let stands = |key: &ApiKey| {
        let Some(by) = &key.run_as else { return true };
        let held = Holdings::of(state, &by.tenant, &by.principal, now);
        let needed =
            if by.tenant == key.tenant { Permission::UserImpersonate } else { Permission::GlobalAdmin };
        let caller = CallerId { tenant: &by.tenant, principal: &by.principal, key: None };
        let gained = if follows_holders(state) {
            credentials::permissions_of(state, key)
        } else {
            Holdings::in_prospect(state, &key.tenant, &key.principal, now)
        };
        // A permanent administrator's key records no issuer.
        let is_administrator = key.issuer().is_none() && held.has(&Permission::GlobalAdmin);
        state.check_caller(caller, now).is_ok()
            && held.has(&needed)
            && held.lacks(&gained, state.feature_level()).is_none()
            && (is_administrator || own_rules::bind_impersonator(state, key))
    };
    let keys = state.lookup.run_as.iter().filter_map(|id| state.api_keys.get(id));
    keys.filter(|key| !stands(&key.value)).map(|key| key.value.id.clone()).collect()
}

/// Revokes the keys with which a principal impersonates others.
pub(super) fn revoke_held_by(change: &mut Change<'_>, tenant: &TenantId, holder: &PrincipalId) {
    let keys = change.state.lookup.run_as.iter().filter_map(|id| change.state.api_keys.get(id));
    let is_held =
        |key: &&ApiKey| key.run_as.as_ref().is_some_and(|by| (&by.tenant, &by.principal) == (tenant, holder));
    let held: Vec<ApiKey> = keys.map(|record| &record.value).filter(is_held).cloned().collect();
    for key in held {
        change.policy_changed(Some(&key.tenant));
        change.put(ApiKey { revoked_at: Some(change.now()), ..key });
    }
}
