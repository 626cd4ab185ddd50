//! Matches a provider's models to prices. The node does this, because a tenant may not list the shared prices.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{DeclaredModel, Permission, Upstream};
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{Meter, PriceBook, PriceEntry};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::ports::View;

/// A rate that is not exact with so many decimal places is rounded up.
const RATE_SCALE: u8 = 12;

pub(crate) struct PriceMatcher<'a> {
    book: PriceBook,
    tenant: &'a TenantId,
    upstream: &'a Upstream,
    declared: &'a [DeclaredModel],
    now: TimestampMs,
    shows_rates: bool,
}

impl<'a> PriceMatcher<'a> {
    /// Returns `None` for an MCP server.
    pub(crate) fn new(
        core: &Core,
        call: &AdminCall,
        view: &View,
        tenant: &'a TenantId,
        upstream: &'a Upstream,
    ) -> Option<Self> {
        let declared = &upstream.model_provider()?.models;
        let now = TimestampMs(core.ports.host.now_ms());
        let shows_rates = core.decide(call, view, tenant, &Permission::CostView).is_allow();
        Some(Self { book: PriceBook::of(&view.state), tenant, upstream, declared, now, shows_rates })
    }

    pub(crate) fn declared(self) -> Vec<pb::ModelInfo> {
        self.declared.iter().map(|model| self.info(model)).collect()
    }

    /// Adds prices to the models that the provider lists. Only reported limits are returned, because clients store
    /// them, and a copy from a price would miss the next import.
    pub(crate) fn listed(self, models: Vec<pb::ModelInfo>) -> Vec<pb::ModelInfo> {
        let complete = |listed: pb::ModelInfo| {
            let priced = match self.declared.iter().find(|model| model.provider_id() == listed.id) {
                Some(model) => self.info(model),
                None => self.info(&DeclaredModel { id: listed.id.clone(), ..DeclaredModel::default() }),
            };
            pb::ModelInfo { price: priced.price, rates: priced.rates, ..listed }
        };
        models.into_iter().map(complete).collect()
    }

    fn info(&self, model: &DeclaredModel) -> pb::ModelInfo {
        let price = self.book.declared_price(self.tenant, self.upstream, model, self.now);
        let limits = self.book.priced_limits(self.tenant, self.upstream, model, self.now);
        pb::ModelInfo {
            id: model.provider_id().to_owned(),
            price: price.map(|price| price.id.to_string()).unwrap_or_default(),
            context_tokens_max: limits.context,
            output_tokens_max: limits.output,
            rates: price.filter(|_| self.shows_rates).map(|price| rates(price)),
        }
    }
}

fn rates(price: &PriceEntry) -> pb::ModelRates {
    let rate = |meter: Meter| match price.lines.iter().find(|line| line.meter == meter && line.tier_from == 0)
    {
        Some(line) => per_million(line.price, line.unit).map(|rate| rate.to_string()).unwrap_or_default(),
        None if price.free.contains(&meter) => "0".to_owned(),
        None => String::new(),
    };
    pb::ModelRates {
        currency: price.currency.to_string(),
        input: rate(Meter::UncachedInput),
        output: rate(Meter::Output),
        varies: !price.variants.is_empty() || price.lines.iter().any(|line| line.tier_from > 0),
    }
}

fn per_million(price: Exact, unit: u64) -> Option<Exact> {
    let (mut digits, mut scale) = (price.digits().checked_mul(1_000_000)?, price.scale());
    while digits.checked_rem(u128::from(unit))? != 0 && scale < RATE_SCALE {
        (digits, scale) = (digits.checked_mul(10)?, scale + 1);
    }
    Exact::from_parts(digits.div_ceil(u128::from(unit)), scale).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_is_exact_or_rounded_up_and_never_zero() {
        for (price, unit, rate) in [
            ("2.5e-6", 1, "2.5"),
            ("15", 1_000_000, "15"),
            ("1", 3_000_000, "0.333333333334"),
            ("1", u64::MAX, "0.000000000001"),
        ] {
            assert_eq!(per_million(Exact::parse(price).unwrap(), unit).unwrap().to_string(), rate);
        }
    }
}
