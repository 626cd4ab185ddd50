//! Finds the patterns under which unpriced tools can be declared free.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::decide::{split_item, upstream_in};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::Glob;
use only1mcp_domain::price::PriceSubject;

use super::overridden_prices::priced_tools;
use super::review::Review;
use crate::lint::KnownTargets;
use crate::tenant_records::SYSTEM;

/// Returns one pattern for a tenant's own upstream of which nothing has a price, and otherwise exact names, because a pattern could
/// override a broader or shared price. Models and metered tools are never free by omission.
pub(super) fn unpriced_tools(review: &Review, tenant: &TenantId, items: &BTreeSet<String>) -> Vec<String> {
    let state = &*review.after;
    let mut priced: Vec<&Glob> = Vec::new();
    for owner in BTreeSet::from([tenant, &*SYSTEM]) {
        priced.extend(of_tenant(&state.meterings, owner).map(|metering| &metering.tools));
        priced.extend(priced_tools(state, owner));
    }
    let own_names: BTreeSet<&Glob> = state
        .current_prices(tenant)
        .filter_map(|price| match &price.subject {
            PriceSubject::Tool(tools) if tools.is_exact() && price.valid_from <= review.before.now => {
                Some(tools)
            }
            PriceSubject::Tool(_) | PriceSubject::Model { .. } => None,
        })
        .collect();
    let mut by_upstream: BTreeMap<UpstreamId, Vec<String>> = BTreeMap::new();
    for item in KnownTargets::new(&*review.node, state, tenant).items() {
        if let Some(id) = split_item(&item).and_then(|(id, _)| UpstreamId::new(id).ok()) {
            by_upstream.entry(id).or_default().push(item);
        }
    }
    let mut patterns = Vec::new();
    for (id, tools) in by_upstream {
        if upstream_in(state, tenant, &id).is_none_or(|upstream| upstream.is_model_provider()) {
            continue;
        }
        let rivals: Vec<&Glob> = priced.iter().copied().filter(|glob| glob.can_match_items_of(&id)).collect();
        // The tenant's own prices of single tools win over the pattern that stands in for unknown ones.
        let is_unlisted = tools.contains(&format!("{id}__*"));
        let is_own = upstream_in(state, tenant, &id).is_some_and(|upstream| upstream.tenant == *tenant);
        if is_own
            && rivals.iter().all(|glob| is_unlisted && own_names.contains(glob))
            && tools.iter().all(|tool| items.contains(tool))
        {
            patterns.push(format!("{id}__*"));
        } else {
            let is_unpriced =
                |tool: &String| items.contains(tool) && !rivals.iter().any(|glob| glob.prices(tool));
            patterns.extend(
                tools
                    .into_iter()
                    .filter(|tool| Glob::new(tool).is_ok_and(|name| name.is_exact()))
                    .filter(is_unpriced),
            );
        }
    }
    patterns
}
