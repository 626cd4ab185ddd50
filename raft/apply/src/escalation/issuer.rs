//! Describes the authority of a request, for its own checks and for later ones.

use only1mcp_domain::command::Actor;
use only1mcp_domain::ids::{GrantId, PrincipalId, TenantId};
use only1mcp_domain::model::{ApiKey, Issuer};
use only1mcp_domain::state::State;

/// The key or login that the actor used.
pub(crate) fn key_of<'s>(state: &'s State, actor: &Actor) -> Option<&'s ApiKey> {
    state.api_keys.get(actor.key.as_ref()?).map(|record| &record.value)
}

/// `administrator` is left unset.
pub(super) fn issuer_of(state: &State, actor: &Actor) -> Issuer {
    let (tenant, principal, key) = (actor.tenant.clone(), actor.principal.clone(), key_of(state, actor));
    let mut conditions_met = actor.conditions_met.as_deref().cloned().unwrap_or_default();
    conditions_met.second_factor |= key.is_some_and(ApiKey::shows_second_factor);
    let gives_nothing = |key: &ApiKey| key.is_for_tools_only() || !key.projects.is_empty();
    let is_excluded = |key: &ApiKey, id: &GrantId| {
        let grant = state.grants.get(&(tenant.clone(), id.clone()));
        let counts = grant.is_some_and(|grant| key.counts_grant(id, &grant.value.role));
        !counts || gives_nothing(key)
    };
    let all = state.lookup.grants_of(&tenant, &principal);
    let has_lapsed = |id: &GrantId| {
        state.grants.get(&(tenant.clone(), id.clone())).is_some_and(|one| state.has_lapsed(&one.value, key))
    };
    let excluded_grants =
        all.filter(|id| has_lapsed(id) || key.is_some_and(|key| is_excluded(key, id))).cloned().collect();
    let record = state.principals.get(&(tenant.clone(), principal.clone()));
    Issuer {
        principal_created_at: record.map(|record| record.value.created_at).unwrap_or_default(),
        until: key.and_then(ApiKey::renewable_until),
        administrator: false,
        tenant,
        principal,
        conditions_met,
        excluded_grants,
        kept: key.filter(|key| !gives_nothing(key)).map(|key| key.kept().to_vec()).unwrap_or_default(),
    }
}

pub(super) fn is_issuer(issuer: &Issuer, tenant: &TenantId, principal: &PrincipalId) -> bool {
    (&issuer.tenant, &issuer.principal) == (tenant, principal)
}

pub(crate) fn issuer_name(issuer: &Issuer) -> String {
    format!("{}/{}", issuer.tenant, issuer.principal)
}
