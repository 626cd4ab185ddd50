//! Warns when a tenant's price and an operator's cover the same tools, because only the tenant's is charged.

use std::collections::BTreeSet;

use only1mcp_domain::decide::{split_item, upstream_in};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{AnyRecord, Glob};
use only1mcp_domain::price::{FREE_CALLS, PriceEntry, PriceSubject};
use only1mcp_domain::state::State;

use super::review::Review;
use crate::lint::{KnownTargets, RecordEdit, item_list};
use crate::tenant_records::SYSTEM;

fn tools_of(price: &PriceEntry) -> Option<&Glob> {
    let is_initial = price.tenant.is_system() && price.id.as_str() == FREE_CALLS && price.lines.is_empty();
    match &price.subject {
        PriceSubject::Tool(tools) if !is_initial => Some(tools),
        PriceSubject::Tool(_) | PriceSubject::Model { .. } => None,
    }
}

/// Returns the patterns of the owner's prices, without the initial price of free calls.
pub(super) fn priced_tools<'s>(state: &'s State, owner: &'s TenantId) -> Vec<&'s Glob> {
    state.current_prices(owner).filter_map(|price| tools_of(price)).collect()
}

impl Review {
    pub(super) fn overridden_price(&self, tenant: &TenantId, edit: &RecordEdit) -> Option<String> {
        let Some(AnyRecord::Price(price)) = &edit.new else { return None };
        let (after, tools, is_shared) = (&*self.after, tools_of(price)?, price.tenant.is_system());
        let (rivals, overridden_before) = match is_shared {
            true => (priced_tools(after, tenant), Vec::new()),
            false => (priced_tools(after, &SYSTEM), priced_tools(&self.before.state, tenant)),
        };
        if tenant.is_system() || rivals.is_empty() || !self.may_read(tenant, "price") || !self.has_time() {
            return None;
        }
        let is_tool = |item: &String| {
            let id = split_item(item).and_then(|(id, _)| UpstreamId::new(id).ok());
            id.is_some_and(|id| upstream_in(after, tenant, &id).is_some_and(|one| !one.is_model_provider()))
        };
        let known = KnownTargets::new(&*self.node, after, tenant);
        // An upstream may not have listed the tools that the prices name.
        let named = rivals.iter().copied().chain([tools]).filter(|glob| glob.is_exact());
        let items: BTreeSet<String> = known
            .items()
            .chain(named.map(|glob| glob.as_str().to_owned()))
            .filter(|item| tools.prices(item) && rivals.iter().any(|glob| glob.prices(item)))
            .filter(|item| is_tool(item) && !overridden_before.iter().any(|glob| glob.prices(item)))
            .collect();
        if items.is_empty() {
            return None;
        }
        let items = match self.may_name_items(tenant) {
            true => item_list(after, tenant, &items),
            false => "some tools".to_owned(),
        };
        let id = &price.id;
        Some(match is_shared {
            true => format!(
                "price {id}: the tenant's own prices override it for {items}. Change or delete those prices"
            ),
            false => format!(
                "price {id}: it overrides the operators' price for {items}, including later changes to that price"
            ),
        })
    }
}
