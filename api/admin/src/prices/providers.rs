//! Finds the prices of models that no call can get, because they name the wrong provider.

use std::collections::BTreeSet;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Upstream;
use only1mcp_domain::price::{PriceEntry, PriceSubject};
use only1mcp_domain::state::State;

use crate::error::AdminError;

/// Whether a price of `tenant` can concern a record of `owner`.
fn concerns(tenant: &TenantId, owner: &TenantId) -> bool {
    tenant == owner || tenant.is_system() || owner.is_system()
}

fn upstreams<'s>(state: &'s State, tenant: &'s TenantId) -> impl Iterator<Item = &'s Upstream> {
    let all = state.upstreams.iter().filter(move |((owner, _), _)| concerns(tenant, owner));
    all.map(|(_, one)| -> &Upstream { &one.value })
}

/// The providers that declared models, meterings and imported prices name.
pub(super) struct Providers<'s>(BTreeSet<&'s str>);

impl<'s> Providers<'s> {
    pub(super) fn of(state: &'s State, tenant: &'s TenantId) -> Self {
        let mut names = BTreeSet::new();
        for upstream in upstreams(state, tenant) {
            let Some(provider) = upstream.model_provider() else { continue };
            names.extend(provider.models.iter().map(|model| upstream.priced_as(model).0));
        }
        for metering in state.meterings.values().filter(|one| concerns(tenant, &one.value.tenant)) {
            names.extend(metering.value.models().map(|(provider, _)| provider));
        }
        for price in state.prices.values().filter(|one| concerns(tenant, &one.value.tenant)) {
            if let PriceSubject::Model { provider, .. } = &price.value.subject
                && price.value.is_imported()
            {
                names.insert(provider.as_str());
            }
        }
        Self(names)
    }

    /// Says so if the price is for a provider that nothing else names.
    pub(super) fn unknown(&self, price: &PriceEntry) -> Option<String> {
        let PriceSubject::Model { provider, .. } = &price.subject else { return None };
        // Price maps list some models under names such as `bedrock_converse`.
        let is_part =
            |name: &&str| provider.strip_prefix(*name).is_some_and(|rest| rest.starts_with(['_', '-']));
        let is_known = self.0.contains(provider.as_str()) || self.0.iter().any(is_part);
        (!is_known).then(|| {
            format!("no model or metering has the provider {provider}, so no call gets this price yet")
        })
    }
}

/// Errors: a new price names a provider by its id, although its model is priced under another name.
pub(super) fn check_name(price: &PriceEntry, state: &State) -> Result<(), AdminError> {
    let PriceSubject::Model { provider, model } = &price.subject else { return Ok(()) };
    let stored = state.prices.get(&(price.tenant.clone(), price.id.clone()));
    if stored.is_some_and(|old| old.value.subject == price.subject) {
        return Ok(());
    }
    let mut named = upstreams(state, &price.tenant).filter(|one| one.id.as_str() == provider.as_str());
    match named.find_map(|one| Some(one.priced_as(one.declared_model(model)?))) {
        Some((vendor, name)) if Providers::of(state, &price.tenant).unknown(price).is_some() => {
            let problem =
                format!("matches no call: the model {model} of {provider} is priced as {vendor}/{name}");
            Err(AdminError::invalid("price.model", problem))
        }
        _ => Ok(()),
    }
}
