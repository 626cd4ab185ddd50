//! Describes the authority of a request, for its own checks and for later ones.

use crate::apply::holdings::{Holdings, grants, role};
use crate::apply::records::{sum, texts};
use crate::command::Actor;
use crate::decide::Context;
use crate::ids::{GrantId, PrincipalId, TenantId};
use crate::limits;
use crate::model::{ApiKey, ConditionsMet, Constraints, Issuer, KeyTerms};
use crate::state::State;

impl State {
    /// Returns the conditions of the caller's grants and roles that hold in `context`; `None` if there are none.
    pub fn conditions_met(
        &self,
        (tenant, principal): (&TenantId, &PrincipalId),
        context: &Context<'_>,
    ) -> Option<Box<ConditionsMet>> {
        let hold = |all: &Constraints| all.has_networks_or_window() && all.networks_and_window_hold(context);
        let granted = grants(self, tenant, principal, context.now).filter(|grant| hold(&grant.conditions));
        let roles = Holdings::roles(self, tenant, principal, context.now).into_iter();
        let roles = roles.filter(|id| role(self, tenant, id).is_some_and(|role| hold(&role.constraints)));
        let met = ConditionsMet {
            second_factor: context.mfa,
            grants: granted.map(|grant| grant.id.clone()).take(limits::CONDITIONS_MET_MAX).collect(),
            roles: roles.take(limits::CONDITIONS_MET_MAX).collect(),
        };
        (met != ConditionsMet::default()).then(|| Box::new(met))
    }

    /// The key or login that the actor used.
    pub(in crate::apply) fn key_of(&self, actor: &Actor) -> Option<&ApiKey> {
        self.api_keys.get(actor.key.as_ref()?).map(|record| &record.value)
    }
}

impl Issuer {
    /// `administrator` is left unset.
    pub(super) fn of(state: &State, actor: &Actor) -> Self {
        let (tenant, principal, key) = (actor.tenant.clone(), actor.principal.clone(), state.key_of(actor));
        let mut conditions_met = actor.conditions_met.as_deref().cloned().unwrap_or_default();
        conditions_met.second_factor |= key.is_some_and(ApiKey::shows_second_factor);
        let is_excluded = |key: &ApiKey, id: &GrantId| {
            let grant = state.grants.get(&(tenant.clone(), id.clone()));
            let counts = grant.is_some_and(|grant| key.counts_grant(id, &grant.value.role));
            !counts || key.is_for_tools_only() || !key.projects.is_empty()
        };
        let all = state.lookup.grants_of(&tenant, &principal);
        let excluded_grants = all.filter(|id| key.is_some_and(|key| is_excluded(key, id))).cloned().collect();
        let record = state.principals.get(&(tenant.clone(), principal.clone()));
        Self {
            principal_created_at: record.map(|record| record.value.created_at).unwrap_or_default(),
            until: key.and_then(ApiKey::renewable_until),
            administrator: false,
            tenant,
            principal,
            conditions_met,
            excluded_grants,
        }
    }

    pub(super) fn is(&self, tenant: &TenantId, principal: &PrincipalId) -> bool {
        (&self.tenant, &self.principal) == (tenant, principal)
    }

    pub(in crate::apply) fn name(&self) -> String {
        format!("{}/{}", self.tenant, self.principal)
    }

    pub(in crate::apply) fn size_bytes(&self) -> usize {
        let grants = texts(self.conditions_met.grants.iter().chain(&self.excluded_grants));
        sum([
            texts([self.tenant.as_str(), self.principal.as_str()]),
            grants,
            texts(&self.conditions_met.roles),
        ])
    }
}

impl KeyTerms {
    pub(in crate::apply) fn size_bytes(&self) -> usize {
        let issuer = self.issued_by.as_ref().map_or(0, Issuer::size_bytes);
        sum([issuer, texts(&self.rotated_by), texts(&self.withheld_grants)])
    }
}
