//! Keeps a tenant's own roles from refilling or lifting the limits that only operators set: its daily cost limit and its
//! quota of tokens. INVARIANT: P1

use std::collections::BTreeSet;

use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, Glob, Quota, Upstream};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::validate::Check;

fn is_by_tenant(change: &Change<'_>) -> bool {
    change.state.feature_level() >= limits::RELEASE_36 && !change.actor().tenant.is_system()
}

/// Whether the request may lower what is posted on the account. A node posts first prices, which a tenant may have set.
pub(crate) fn may_refund(change: &Change<'_>, account: &AccountKey) -> bool {
    !(account.limit.is_set_by_operators() && (is_by_tenant(change) || change.node().0 != 0))
}

/// Checks a price, discount or metering that a request has stored or deleted.
pub(crate) fn check_pricing(change: &Change<'_>, tenant: &TenantId, record: &AnyRecord) -> Check {
    let state = &*change.state;
    let Some(limited) = state.tenants.get(tenant).filter(|_| is_by_tenant(change)).map(|one| &one.value)
    else {
        return Ok(());
    };
    let counts_shared_tokens = || {
        let AnyRecord::Metering(new) = record else { return false };
        let old = change.judged_by().meterings.get(&(tenant.clone(), new.id.clone())).map(|old| &old.value);
        limited.quotas.max_tokens_per_day != Quota::Unlimited
            && old.into_iter().chain([new]).any(|one| can_match_shared(state, &one.tools))
    };
    let permission = if limited.constraints.cost_limit_daily_pico_usd.is_some() {
        "CostBudgetSet of an operator (prices, discounts and meterings decide what counts toward the tenant's daily cost limit)"
    } else if counts_shared_tokens() {
        "CostBudgetSet of an operator (a metering of shared upstreams decides what counts toward max_tokens_per_day)"
    } else {
        return Ok(());
    };
    Err(Rejection::Forbidden { permission: permission.to_owned() })
}

/// Checks a stored upstream. A model that is priced as another one could be priced as a free one.
pub(crate) fn check_price_names(change: &Change<'_>, old: Option<&Upstream>, new: &Upstream) -> Check {
    let is_limited = change
        .state
        .tenants
        .get(&new.tenant)
        .is_some_and(|one| one.value.constraints.cost_limit_daily_pico_usd.is_some());
    if is_limited
        && is_by_tenant(change)
        && !renamed_prices(new).is_subset(&old.map(renamed_prices).unwrap_or_default())
    {
        let permission = "CostBudgetSet of an operator (price_model decides what counts toward the tenant's daily cost limit)";
        return Err(Rejection::Forbidden { permission: permission.to_owned() });
    }
    Ok(())
}

/// Returns the id and the price of each model that is priced under another name.
fn renamed_prices(upstream: &Upstream) -> BTreeSet<(&str, (&str, &str))> {
    let models = upstream.model_provider().into_iter().flat_map(|provider| &provider.models);
    models
        .map(|model| (model.provider_id(), upstream.priced_as(model)))
        .filter(|(id, (_, name))| id != name)
        .collect()
}

fn can_match_shared(state: &State, tools: &Glob) -> bool {
    let system = TenantId::system();
    match tools.named_upstream().and_then(|id| UpstreamId::new(id).ok()) {
        Some(id) => state.upstreams.contains_key(&(system, id)),
        None => of_tenant(&state.upstreams, &system).next().is_some(),
    }
}
