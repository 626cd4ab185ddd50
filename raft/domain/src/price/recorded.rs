//! Quotes a call again from its cost record. Its metering may have changed since, so the record says what was used.

use crate::cost::Cost;
use crate::ids::{MeteringId, TenantId};
use crate::model::{Glob, Tags};
use crate::price::quote::ApplicableRecords;
use crate::price::{Amounts, Metering, PriceBook, Quote, QuoteRequest, UsageSource};
use crate::time::TimestampMs;

impl PriceBook {
    /// Returns the prices that are valid at `at` for the model that served the call. Each recorded meter has its units
    /// as its bound.
    pub fn quote_recorded(
        &self,
        tenant: &TenantId,
        cost: &Cost,
        used_before: &Amounts,
        at: TimestampMs,
    ) -> Option<Quote> {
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
            let held = Quote { lines: Vec::new(), discounts: Default::default(), used_before: *used_before };
            let found = self.serving_quote(&request, metering, &held, &cost.model_answered).ok()?;
            price_of(&found.provider, &found.model)
        };
        let model = if cost.model_answered.is_empty() {
            price_of(&cost.provider, &cost.model)
        } else {
            serving(&recorded).or_else(|| serving(self.metering(tenant, &cost.item)?.as_ref()))
        };
        let found = ApplicableRecords {
            metering: Some(&recorded),
            tool: self.own_first(tenant, |own| own.tool(&cost.item, at, Glob::prices)),
            model,
            discounts: self.discounts(tenant, at),
            used_before: *used_before,
            raised: *raised,
        };
        Quote::resolve(found, |currency| self.rate(currency, at), false).ok()
    }
}
