//! Prices a request in which the model ran several times. The input of each iteration selects its own variant.

use crate::money::Exact;
use crate::price::model_prices::Prices;
use crate::price::model_rate::Rate;
use crate::price::tier::pieces;
use crate::price::variant::Selector;
use crate::price::{Amounts, ModelPricing, ModelSettlement, PriceBook, Step};

impl PriceBook {
    /// Gives each token line of `settled` a step for each iteration. Units that no iteration lists count for the last.
    /// Returns whether the rates depend on the iterations.
    pub fn price_iterations(
        &self,
        of: &ModelPricing<'_>,
        settled: &mut ModelSettlement,
        iterations: &[Amounts],
    ) -> bool {
        if iterations.len() < 2 {
            return false;
        }
        let prices = Prices::of(self, of, &settled.service.geography);
        if prices.thresholds().is_empty() {
            return false;
        }
        let service = settled.service.names();
        for line in settled.quote.lines.iter_mut().filter(|line| line.meter.is_token() && line.is_priced()) {
            let (meter, mut left) = (line.meter, line.bound.unwrap_or(0));
            let before = of.used_before.all.get(meter).unwrap_or(0);
            let parts = iterations.iter().enumerate().map(|(position, used)| {
                let is_last = position + 1 == iterations.len();
                let units = if is_last { left } else { used.get(meter).unwrap_or(0).min(left) };
                left -= units;
                let request = Selector { input_tokens: used.input_tokens().ok()?, service };
                Some((units, prices.rate(meter, request)?))
            });
            let joined = parts.collect::<Option<Vec<_>>>().and_then(|parts| join(before, parts));
            if let Some((rate, joined)) = line.rate.as_mut().zip(joined) {
                (rate.unit, rate.steps) = (joined.unit, joined.steps);
            }
        }
        true
    }
}

/// Returns one rate for consecutive runs of units that start at `from`; `None` if it cannot be exact.
fn join(mut from: u64, parts: Vec<(u64, Rate)>) -> Option<Rate> {
    let unit = parts.iter().try_fold(1_u64, |common, (_, rate)| {
        let (small, large) = (common.min(rate.unit), common.max(rate.unit));
        if large.is_multiple_of(small) { Some(large) } else { large.checked_mul(small) }
    })?;
    let mut steps = Vec::new();
    for (units, rate) in parts {
        let factor = Exact::from(unit.checked_div(rate.unit)?);
        let mut tiers = rate.times(factor)?.steps;
        if tiers.is_empty() {
            tiers.push(Step { from: 0, price: Exact::default() });
        }
        for (tier, count) in pieces(&tiers, |tier| tier.from, from, units) {
            steps.push(Step { from, price: tier.price });
            from = from.checked_add(count)?;
        }
    }
    Some(Rate { unit, steps, is_bound: false })
}
