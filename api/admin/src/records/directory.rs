//! Keeps files and administrators from overwriting what an identity provider owns. An export may be months old when it
//! is applied.

use only1mcp_apply::check_address_change;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, Link, Permission, Principal, Provider};
use only1mcp_domain::state::State;
use only1mcp_identity::mapped_attributes;

use super::RecordContext;
use crate::authority::RequiredAuthority;
use crate::error::AdminError;
use crate::subjects::open_principal;

impl RecordContext<'_> {
    /// Gives a file's record the current values of what a provider owns. Returns whether the record is to be written.
    pub(super) fn follow_directory(&self, record: &mut AnyRecord, warnings: &mut Vec<String>) -> bool {
        let (state, name) = (&*self.view.state, record.name());
        let mut warn = |text: &str| warnings.push(format!("{} {}: {text}", name.kind, name.name));
        if let AnyRecord::Principal(person) = record
            && !is_gone(state, &person.tenant, &person.id)
        {
            let wanted = person.clone();
            self.keep_owned_fields(person);
            if *person != wanted {
                warn("the fields that its identity provider sets keep their current values");
            }
            return true;
        }
        if let AnyRecord::Grant(grant) = record
            && let Some(stop) = state.stop_of_grant(grant).filter(|_| state.record(&name).is_none())
        {
            // INVARIANT: P12
            let (by, remedy) = (&stop.created_by, stop.remedy());
            warn(&format!("skipped, because {by} has revoked it. Remove it from the file; or {remedy}"));
            return false;
        }
        let why = match record {
            AnyRecord::Principal(_) => "the person with this generated id was deleted",
            AnyRecord::Grant(grant) if is_gone(state, &grant.tenant, &grant.principal) => {
                "its principal was deleted"
            }
            AnyRecord::Grant(grant) if grant.is_from_group() => {
                "it came from a group at an identity provider"
            }
            AnyRecord::Grant(grant)
                if state.has_departed_for_good(&(grant.tenant.clone(), grant.principal.clone())) =>
            {
                "the directory has deleted its principal"
            }
            AnyRecord::Link(link) if has_ended(state, link) => {
                "it ended with its identity provider or principal"
            }
            _ => return true,
        };
        let exists = state.record(&name).is_some();
        if !exists {
            warn(&format!("skipped, because {why}. Remove it from the file"));
        }
        exists
    }

    fn keep_owned_fields(&self, person: &mut Principal) {
        let (state, (tenant, id)) = (&*self.view.state, (person.tenant.clone(), person.id.clone()));
        let Some(stored) = state.principals.get(&(tenant.clone(), id.clone())) else { return };
        let stored = &stored.value;
        for provider in providers_of(state, &tenant, &id) {
            let current = open_principal(self.core, state, stored);
            person
                .projects
                .retain(|one| !provider.maps_project(one.as_str()) || stored.projects.contains(one));
            for project in stored.projects.iter().filter(|one| provider.maps_project(one.as_str())) {
                if !person.projects.contains(project) {
                    person.projects.push(project.clone());
                }
            }
            for (name, _) in mapped_attributes(provider) {
                person.attributes.remove(name);
                person
                    .attributes
                    .extend(current.attributes.get(name).map(|value| (name.clone(), value.clone())));
            }
            if is_provisioned(state, provider, &id) {
                (person.display_name, person.email) = (current.display_name, current.email);
            }
        }
        person.enabled &= stored.enabled || !state.is_deprovisioned(&tenant, &id);
    }

    /// Authorizes a change of the email address. It is checked here, because `apply` cannot read addresses.
    /// INVARIANT: P10
    pub(crate) fn check_address(&self, person: &Principal) -> Result<(), AdminError> {
        let (state, Principal { tenant, id, email, .. }) = (&*self.view.state, person);
        let Some(stored) = state.principals.get(&(tenant.clone(), id.clone())) else { return Ok(()) };
        if email.is_empty()
            || open_principal(self.core, state, &stored.value).email.eq_ignore_ascii_case(email)
        {
            return Ok(());
        }
        check_address_change(state, &self.core.actor_in_context(self.call, self.view), tenant, id)?;
        let domain = email.rsplit_once('@').map_or("", |(_, domain)| domain);
        let is_guarded = of_tenant(&state.plain.providers, tenant).any(|provider| {
            let is_trusted = provider.mail_domains.iter().any(|one| one.eq_ignore_ascii_case(domain));
            // An adopted record keeps its logins at that provider, and disabling one needs none of its permissions.
            (state.has_logged_in_at(provider, id) && state.scim_user(provider, id).is_none())
                || (is_trusted && !person.enabled)
        });
        if !is_guarded {
            return Ok(());
        }
        let need = RequiredAuthority::InTenant(Permission::GlobalAdmin);
        self.core.authorize_need(self.call, self.view, tenant, &need)
    }
}

/// Whether the id was generated for a person who has been deleted. Only an old export names it, and the record would
/// pass its grants to the next holder of its address.
fn is_gone(state: &State, tenant: &TenantId, id: &PrincipalId) -> bool {
    const GENERATED_DIGITS_MIN: usize = 10;
    let number = id.as_str().rsplit('-').next().unwrap_or_default();
    number.len() >= GENERATED_DIGITS_MIN
        && number.bytes().all(|byte| byte.is_ascii_hexdigit())
        && state.vacated_at(tenant, id).is_some()
        && !state.principals.contains_key(&(tenant.clone(), id.clone()))
}

fn is_provisioned(state: &State, provider: &Provider, id: &PrincipalId) -> bool {
    !provider.scim_principal.is_empty() && state.scim_user(provider, id).is_some()
}

fn providers_of<'s>(
    state: &'s State,
    tenant: &'s TenantId,
    id: &'s PrincipalId,
) -> impl Iterator<Item = &'s Provider> {
    of_tenant(&state.plain.providers, tenant)
        .filter(move |provider| state.has_logged_in_at(provider, id) || is_provisioned(state, provider, id))
}

fn has_ended(state: &State, Link { tenant, principal, .. }: &Link) -> bool {
    state.vacated_at(tenant, principal).is_some()
        || state.plain.links.contains_key(&(tenant.clone(), Link::ended_id(principal)))
}
