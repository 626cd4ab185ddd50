//! One person per email address: a new account at a provider joins the person who has its address, or is refused.

use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{Principal, PrincipalKind, Protocol, Provider};
use only1mcp_domain::{State, limits};
use only1mcp_identity::Person;

use crate::people::is_trusted;
use crate::store::LoginStore;

impl LoginStore {
    /// Returns the people who have the address, the enabled ones first. Earlier versions may have made several. The
    /// subject of external access tokens is a principal of its own, and does not count.
    pub(crate) fn holders(&self, state: &State, provider: &Provider, address: &str) -> Vec<Principal> {
        let tenant = &provider.tenant;
        let has_tokens = |one: &Principal| {
            state.accounts_of(tenant, &one.id).any(|(at, _)| at.protocol() == Protocol::Tokens)
        };
        let people = state.principals_of(tenant).filter(|one| one.kind == PrincipalKind::Person);
        let people =
            people.filter(|_| !address.is_empty()).filter_map(|one| self.port.open_person(state, one));
        let mut holders: Vec<Principal> =
            people.filter(|one| one.email.eq_ignore_ascii_case(address) && !has_tokens(one)).collect();
        holders.sort_by_key(|one| !one.enabled);
        holders
    }

    /// Refuses a new person with the address of one whom an administrator has disabled. INVARIANT: P12
    pub(crate) fn check_not_stopped(
        &self,
        state: &State,
        provider: &Provider,
        address: &str,
    ) -> Result<(), String> {
        let address_of = |one: &Principal| Some(self.port.open_person(state, one)?.email);
        let stop = state.stop_of_address(&provider.tenant, address, address_of);
        stop.map_or(Ok(()), |stop| {
            Err(format!("the holder of this address was offboarded: {}", stop.remedy()))
        })
    }

    /// Returns the person whom a first login joins; `None` if nobody has its address.
    /// Errors: why it must not, and what an administrator can do. INVARIANT: P10
    pub(crate) fn holder_to_join(
        &self,
        state: &State,
        provider: &Provider,
        person: &Person,
    ) -> Result<Option<PrincipalId>, String> {
        let Some(address) = person.email.as_ref().or(person.unverified_email.as_ref()) else {
            return Ok(None);
        };
        let holders = self.holders(state, provider, address);
        let Some(first) = holders.first() else {
            return self.check_not_stopped(state, provider, address).map(|()| None);
        };
        let (id, at) = (&first.id, &provider.id);
        let taken = |remedy: String| format!("your address belongs to {id}. An administrator can {remedy}");
        if !first.enabled {
            return Err(format!(
                "an administrator has disabled your access. They can enable {id}, or remove that person's address if it \
                 is now yours"
            ));
        }
        if provider.protocol() == Protocol::Tokens {
            return Ok(None);
        }
        if holders.get(1).is_some_and(|second| second.enabled) {
            return Err(
                "several people have your address. An administrator can disable all but one".to_owned()
            );
        }
        if person.email.is_none() {
            return Err(taken(format!("have provider {at} verify addresses, or set its mail_is_verified")));
        }
        // Whoever chose this address at an untrusted provider would share the joined person's rights.
        let mut providers = state.accounts_of(&provider.tenant, id).map(|(at, _)| at).chain([provider]);
        if let Some(untrusted) = providers.find(|at| !is_trusted(at, address)) {
            let domain = address.rsplit_once('@').map_or("", |(_, domain)| domain);
            return Err(taken(format!("add {domain} to the mail_domains of provider {}", untrusted.id)));
        }
        if state.is_taken_at(provider, id) {
            return Err(format!(
                "your address belongs to {id}, who has another account at {at}. If that was you, an administrator can \
                 disable {id} and enable them again. Otherwise they can remove that person's address"
            ));
        }
        if state.feature_level() < limits::FEATURE_LEVEL_DEFAULTS
            && !state.can_be_adopted(&provider.tenant, id)
        {
            return Err(taken("finish the upgrade of the cluster, which lets you join them".to_owned()));
        }
        Ok(Some(id.clone()))
    }

    /// Keeps a person's address if the provider reports one that somebody else has.
    pub(crate) fn keep_address_unique(
        &self,
        state: &State,
        provider: &Provider,
        old: &Principal,
        new: &mut Principal,
    ) {
        if !new.email.eq_ignore_ascii_case(&old.email)
            && self.holders(state, provider, &new.email).iter().any(|holder| holder.enabled)
        {
            new.email.clone_from(&old.email);
        }
    }
}
