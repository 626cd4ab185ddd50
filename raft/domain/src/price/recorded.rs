//! Quotes a call again from its cost record. Its metering may have changed since, so the record says what was used.

use crate::activity::ItemKind;
use crate::cost::{Cost, UsedBefore};
use crate::ids::{MeteringId, TenantId};
use crate::model::{Glob, Tags};
use crate::price::quote::ApplicableRecords;
use crate::price::{Amounts, Metering, ModelPricing, PriceBook, Quote, QuoteRequest, UsageSource};
use crate::time::TimestampMs;

impl PriceBook {
    /// Returns the prices that are valid at `at` for the model that served the call. Each recorded meter has its units
    /// as its bound. Also returns that provider and model, if they have a price and the record names others.
    pub fn quote_recorded(
        &self,
        tenant: &TenantId,
        cost: &Cost,
        used_before: &UsedBefore,
        at: TimestampMs,
    ) -> Option<(Quote, Option<(String, String)>)> {
        if cost.kind == ItemKind::Model {
            let of = ModelPricing { tenant, provider: &cost.provider, model: &cost.model, used_before, at };
            return Some((self.model_recorded(&of, cost)?, None));
        }
        let recorded = Metering {
            id: MeteringId::new("recorded").ok()?,
            tenant: tenant.clone(),
            tools: Glob::new("*").ok()?,
            provider: cost.provider.clone(),
            model: cost.model.clone(),
            other_models: Vec::new(),
            model_pointer: None,
            total_pointer: None,
            usage: cost.lines.iter().map(|line| (line.meter, UsageSource::Counted)).collect(),
            bounds: cost.usage(),
            tags: Tags::new(),
        };
        let raised = &Amounts::default();
        let request =
            QuoteRequest { tenant, tool: &cost.item, used_before, raised, at, hard: false, budget: false };
        let price_of =
            |provider: &str, model: &str| self.own_first(tenant, |own| own.model(provider, model, at));
        let serving = |metering: &Metering| {
            let held =
                Quote { lines: Vec::new(), discounts: Default::default(), used_before: used_before.all };
            let found = self.serving_quote(&request, metering, &held, &cost.model_answered).ok()?;
            let price = price_of(&found.provider, &found.model)?;
            Some((price, (found.provider, found.model)))
        };
        let (model, name) = if cost.model_answered.is_empty() {
            (price_of(&cost.provider, &cost.model), None)
        } else {
            serving(&recorded).or_else(|| serving(self.metering(tenant, &cost.item)?.as_ref())).unzip()
        };
        let provider = name.as_ref().map_or(cost.billed_by(), |name: &(String, String)| &name.0);
        let found = ApplicableRecords {
            metering: Some(&recorded),
            tool: self.tool_price(tenant, &cost.item, at),
            model,
            discounts: self.discounts(tenant, provider, used_before, at),
            used_before,
            raised: *raised,
        };
        let quote = Quote::resolve(found, |entry, rate| self.in_usd(entry, rate, at), false).ok()?;
        Some((quote, name.filter(|name: &(String, String)| name.0 != cost.provider || name.1 != cost.model)))
    }
}
