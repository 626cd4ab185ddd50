//! What logins need to know about a person.

use crate::decide::Context;
use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::limits;
use crate::lookup::role;
use crate::model::{ConditionsMet, Constraints, Link, Permission, Provider};
use crate::query::holdings::{Holdings, grants};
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

    /// Returns the principal's idle timeout by the tenant's login policy, and by the provider at which it logged in.
    pub fn idle_timeout_ms(
        &self,
        tenant: &TenantId,
        principal: &PrincipalId,
        provider: Option<&Provider>,
    ) -> Option<u64> {
        let own = provider.map(|provider| provider.idle_ms).filter(|ms| *ms > 0);
        let common = own.or_else(|| self.login_setting(tenant, |policy| policy.idle_ms));
        let administers = Holdings::of(self, tenant, principal, self.log_time).has(&Permission::GlobalAdmin);
        let stricter = self.login_setting(tenant, |policy| policy.administrator_idle_ms);
        let stricter = administers.then(|| stricter.unwrap_or(limits::ADMINISTRATOR_IDLE_MS));
        common.into_iter().chain(stricter).min()
    }

    /// Whether a provider can claim the record by its email address: nobody has logged in as it at a provider.
    pub fn can_be_adopted(&self, tenant: &TenantId, person: &PrincipalId) -> bool {
        let has_password = || {
            let own = self.credential(tenant, person);
            !own.names.is_empty() || own.is_invited(self.log_time)
        };
        self.lookup.links_of(tenant, person).next().is_none()
            && (self.feature_level() >= limits::RELEASE_36 || !has_password())
    }

    /// Returns the providers at which the person has an account, each with its link.
    pub fn accounts_of<'s>(
        &'s self,
        tenant: &'s TenantId,
        person: &'s PrincipalId,
    ) -> impl Iterator<Item = (&'s Provider, &'s Link)> {
        self.lookup.links_of(tenant, person).filter_map(|id| {
            let link = &self.plain.links.get(&(tenant.clone(), id.clone()))?.value;
            let provider = self.plain.providers.get(&(tenant.clone(), link.provider.clone()))?;
            (!link.has_ended()).then_some((&provider.value, link))
        })
    }

    /// Whether the person has another account at the provider. A second one is a successor's, unless an administrator has
    /// rehired the person, by enabling them again.
    pub fn is_taken_at(&self, provider: &Provider, person: &PrincipalId) -> bool {
        self.accounts_of(&provider.tenant, person).any(|(at, _)| {
            at.realm() == provider.realm()
                && !self.lease(at, person).is_some_and(|one| one.value.was_disabled)
        })
    }

    /// Whether the user has logged in at the provider.
    pub fn has_logged_in_at(&self, provider: &Provider, person: &PrincipalId) -> bool {
        let links = self.lookup.links_of(&provider.tenant, person);
        let mut links = links.filter_map(|id| self.plain.links.get(&(provider.tenant.clone(), id.clone())));
        links.any(|link| link.value.provider == provider.id && !link.value.has_ended())
    }

    /// Whether the provider has provisioned the user by SCIM and the user has not logged in there yet.
    pub fn is_provisioned_by(&self, provider: &Provider, person: &PrincipalId) -> bool {
        self.scim_user(provider, person).is_some() && !self.has_logged_in_at(provider, person)
    }

    /// Returns the user to whom a link at an identity provider belongs.
    pub fn linked_person(&self, tenant: &TenantId, link: &RecordId) -> Option<&PrincipalId> {
        let owner = &self.plain.links.get(&(tenant.clone(), link.clone()))?.value.principal;
        self.principals.contains_key(&(tenant.clone(), owner.clone())).then_some(owner)
    }
}
