//! Finds the unpriced calls that may have got a first price. It reads totals, so a call that is never priced is not
//! read again and again.

use only1mcp_domain::State;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::cost::CostBasis;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::lookup::records_of_tenant;
use only1mcp_domain::model::PROVIDER_TOOL_PREFIX;
use only1mcp_domain::price::{Dated as _, FREE_CALLS, Meter, PriceSubject};
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_totals::{
    Attribute, Breakdown, Condition, CostHistory, Dimension, Selection, Source, Sums, first_position,
    key_values, request_type,
};

use crate::first_price::first_rates;

/// The longest period of a budget. Older calls count as closed, also in a tenant that closes no months.
const OPEN_MS_MAX: u64 = 366 * DAY_MS;
const GROUPING: [Dimension<'static>; 3] = [
    Dimension::Attribute(Attribute::RequestType),
    Dimension::Attribute(Attribute::Model),
    Dimension::Attribute(Attribute::Tool),
];

/// The calls before `until` have their first prices from the state at `log_index`. The default says so of none.
#[derive(Clone, Copy, Default, Debug)]
pub struct Counted {
    log_index: u64,
    until: TimestampMs,
}

impl Counted {
    /// Everything in `state`.
    pub fn all(state: &State) -> Self {
        Self { log_index: state.last_applied, until: state.log_time }
    }

    /// Returns the time from which other calls may be due for a first price.
    pub async fn pending_from<S: Source>(
        self,
        history: &CostHistory<'_, S>,
        state: &State,
        tenant: &TenantId,
    ) -> Result<Option<TimestampMs>, S::Error> {
        let open_from = TimestampMs(state.log_time.0.saturating_sub(OPEN_MS_MAX) / DAY_MS * DAY_MS)
            .max(state.months_closed_until(tenant).unwrap_or_default());
        let has_new_rate = first_rates(state)
            .any(|rate| rate.revision > self.log_index || rate.value.valid_from > self.until);
        let system = TenantId::system();
        let prices_after = |log_index: u64| -> Vec<&PriceSubject> {
            let all =
                records_of_tenant(&state.prices, tenant).chain(records_of_tenant(&state.prices, &system));
            let new = all.filter(|(_, price)| price.revision > log_index).map(|(_, price)| &price.value);
            let set = new.filter(|price| price.shared_id() != FREE_CALLS || !price.lines.is_empty());
            set.map(|price| &price.subject).collect()
        };
        let (new, until) =
            (prices_after(if has_new_rate { 0 } else { self.log_index }), self.until.max(open_from));
        let earlier = first_call(history, open_from, &new).await?;
        if self.log_index == 0 {
            return Ok(earlier);
        }
        // A call that was in flight has the prices of its start.
        Ok(first_call(history, until, &prices_after(0)).await?.into_iter().chain(earlier).min())
    }
}

/// Returns the time of the first unpriced call from `from` on, among the models and tools that still have such calls and
/// that `prices` may be for.
async fn first_call<S: Source>(
    history: &CostHistory<'_, S>,
    from: TimestampMs,
    prices: &[&PriceSubject],
) -> Result<Option<TimestampMs>, S::Error> {
    let (to, has_unpriced) =
        (history.now().plus_ms(1), |sums: &Sums| sums.shares.get(CostBasis::Unpriced).calls() > 0);
    let total = Breakdown { from, to, by: &[], filter: &[], limit: None };
    if prices.is_empty() || !has_unpriced(&Box::pin(history.breakdown(&total)).await?.groups.total()?) {
        return Ok(None);
    }
    let filter = &[Condition { dimension: Dimension::Basis, value: CostBasis::Unpriced.code() }];
    let groups = Box::pin(history.breakdown(&Breakdown { by: &GROUPING, filter, ..total })).await?.groups;
    if !groups.is_complete() {
        return Ok(Some(from));
    }
    let mut first = None;
    let keys: Vec<&str> = groups.iter().filter(|(_, sums)| has_unpriced(sums)).map(|(key, _)| key).collect();
    for key in keys {
        let values: Vec<&str> = key_values(key, GROUPING.len()).collect();
        let [kind, model, tool] = values[..] else { continue };
        if prices.iter().any(|price| may_be_for(price, kind, model, tool)) {
            let filter = &[Condition { dimension: Dimension::Attribute(Attribute::Tool), value: tool }];
            let (from, to) = (first_position(from), first.unwrap_or(to));
            let selection = Selection { from, to, filter, limit: None, unpriced_only: true };
            first = Box::pin(history.page(&selection, 0)).await?.next.map(|call| call.at).or(first);
        }
    }
    Ok(first)
}

/// Errs toward true. A model also has the price of its name with or without a prefix and a release date.
fn may_be_for(price: &PriceSubject, kind: &str, model: &str, tool: &str) -> bool {
    let has_name = |name: &str, other: &str| other.rsplit('/').next().is_some_and(|last| name.contains(last));
    match price {
        PriceSubject::Model { provider, model: priced } if priced == Meter::Container.code() => {
            model.starts_with(provider)
        }
        PriceSubject::Model { model: priced, .. } => {
            !model.is_empty() && (has_name(model, priced) || has_name(priced, model))
        }
        PriceSubject::Tool(tools) if kind == request_type(ItemKind::Model) => {
            tools.as_str().contains(PROVIDER_TOOL_PREFIX)
        }
        PriceSubject::Tool(tools) => tools.prices(tool),
    }
}
