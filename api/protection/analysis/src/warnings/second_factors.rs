//! Warns when a person gets a role that requires a second factor, and no login is set up to provide one.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{AnyRecord, Grant, PrincipalKind};
use only1mcp_domain::state::State;

use super::review::Review;
use crate::lint::RecordEdit;
use crate::tenant_records::with_inherited;

fn requires_mfa(state: &State, grant: &Grant) -> bool {
    grant.conditions.mfa_required
        || with_inherited(state, &grant.tenant, [&grant.role]).values().any(|role| {
            role.constraints.mfa_required || state.policy_asks_second_factor(&grant.tenant, &role.id)
        })
}

/// Without any provider, it is not known yet how the person will log in.
fn lacks_factor(state: &State, grant: &Grant) -> bool {
    let holder = state.principals.get(&(grant.tenant.clone(), grant.principal.clone()));
    let (used, unused): (Vec<_>, Vec<_>) = state
        .login_providers(&grant.tenant)
        .partition(|provider| state.has_logged_in_at(provider, &grant.principal));
    let providers = if used.is_empty() { unused } else { used };
    holder.is_some_and(|holder| holder.value.kind == PrincipalKind::Person)
        && !providers.is_empty()
        && providers.iter().all(|one| one.mfa_contexts.is_empty() && state.second_factors(one).is_empty())
}

impl Review {
    pub(super) fn missing_second_factor(&self, tenant: &TenantId, edit: &RecordEdit) -> Option<String> {
        let Some(AnyRecord::Grant(grant)) = &edit.new else { return None };
        let is_new =
            !matches!(&edit.old, Some(AnyRecord::Grant(old)) if requires_mfa(&self.before.state, old));
        let is_missing = is_new
            && !grant.is_from_group()
            && requires_mfa(&self.after, grant)
            && lacks_factor(&self.after, grant)
            && ["role", "provider", "login_policy"].iter().all(|kind| self.may_read(tenant, kind));
        is_missing.then(|| format!(
            "grant {}: the role {} needs a second factor, and this person cannot set one up here. Unless their identity provider reports one, they will be refused with mfa_required. Add a method to mfa_methods in the login policy",
            grant.id, grant.role
        ))
    }
}
