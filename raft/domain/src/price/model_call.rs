//! Quotes a model API request: for its bounds before it is sent, and for its reported usage afterwards.
//! Only the model's price applies, never that of a tool pattern.

use crate::cost::{Cost, PricedLine, UsedBefore};
use crate::ids::TenantId;
use crate::price::model_prices::Prices;
use crate::price::model_rate::Rate;
use crate::price::variant::Selector;
use crate::price::{Amounts, Meter, PriceBook, Quote, QuoteError, QuoteLine, QuoteRate, ServiceMode};
use crate::time::TimestampMs;

/// Meters that share a bound: only the response says how the units are split among them.
const GROUPS: [&[Meter]; 7] = [
    &[
        Meter::UncachedInput,
        Meter::CacheRead,
        Meter::CacheWrite,
        Meter::CacheWrite1h,
        Meter::AudioInput,
        Meter::ImageInput,
    ],
    &[Meter::Output, Meter::Reasoning, Meter::AudioOutput, Meter::ImageOutput],
    &[Meter::Search],
    &[Meter::Container],
    &[Meter::Call],
    &[Meter::Second],
    &[Meter::Byte],
];

/// The most that one request can use.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ModelBounds {
    pub input_tokens: u64,
    /// Of all choices, including reasoning.
    pub output_tokens: u64,
    pub searches: u64,
    /// The memory of a container that it may start.
    pub container_gb: u64,
    /// Whether the request may write to the cache.
    pub cache_write: bool,
    pub cache_write_1h: bool,
    /// As requested, with the provider's default tier if the request names none.
    pub service: ServiceMode,
}

impl ModelBounds {
    fn of(&self, meter: Meter) -> Option<u64> {
        match meter {
            Meter::CacheWrite if !self.cache_write && !self.cache_write_1h => Some(0),
            Meter::CacheWrite1h if !self.cache_write_1h => Some(0),
            // Requests with audio are refused.
            Meter::AudioInput => Some(0),
            Meter::UncachedInput
            | Meter::CacheRead
            | Meter::CacheWrite
            | Meter::CacheWrite1h
            | Meter::ImageInput => Some(self.input_tokens),
            Meter::Output | Meter::Reasoning | Meter::AudioOutput | Meter::ImageOutput => {
                Some(self.output_tokens)
            }
            Meter::Search => Some(self.searches),
            Meter::Container => Some(self.container_gb),
            Meter::Call => Some(1),
            Meter::Second | Meter::Byte | Meter::StoredByte => None,
        }
    }
}

/// Selects the price of a request.
#[derive(Clone, Copy, Debug)]
pub struct ModelPricing<'a> {
    pub tenant: &'a TenantId,
    /// As the price names it, like `model`.
    pub provider: &'a str,
    pub model: &'a str,
    /// What the tenant used this month before the request.
    pub used_before: &'a UsedBefore,
    /// The time of admission.
    pub at: TimestampMs,
}

/// The price of a request that has ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ModelSettlement {
    pub quote: Quote,
    pub service: ServiceMode,
}

impl PriceBook {
    /// Returns the quote to hold. It has input and output once each, at the dearest rate that the request can reach.
    /// Errors: if `hard`, a reachable meter without a price or a bound.
    /// INVARIANT: P1, with [`Quote::hold_for_any_split`]
    pub fn model_hold(
        &self,
        of: &ModelPricing<'_>,
        bounds: &ModelBounds,
        hard: bool,
    ) -> Result<Quote, QuoteError> {
        let prices = Prices::of(self, of, &bounds.service.geography);
        let requests = prices.reachable_by(bounds.input_tokens, &bounds.service);
        // Media without a rate of its own costs no more than text.
        let has_rate = |meter: Meter| prices.entries().any(|entry| entry.prices(meter));
        let is_as_text = |meter: Meter| meter.is_token() && meter.needs_level_37() && !has_rate(meter);
        let is_reachable = |meter: &Meter| prices.has_line(*meter, bounds.of(*meter)) && !is_as_text(*meter);
        let mut lines = Vec::new();
        for group in GROUPS {
            let meters: Vec<Meter> = group.iter().copied().filter(is_reachable).collect();
            let Some(&first) = meters.first() else { continue };
            let (meter, rate) =
                prices.dearest(&meters, &requests).map_or((first, None), |(meter, rate)| (meter, Some(rate)));
            let (bound, rate) = (bounds.of(meter), prices.in_usd(meter, rate));
            // The tool's own fee may cover its container: see `ToolFees`.
            let rate = if hard && meter != Meter::Container { Some(rate?) } else { rate.ok() };
            let rate = rate.map(|rate| QuoteRate { is_bound: false, ..rate });
            if hard && bound.is_none() {
                return Err(QuoteError::NoBound { meter });
            }
            lines.push(QuoteLine { meter, bound, rate });
        }
        Ok(prices.quote(lines))
    }

    /// Returns the quote for `used`. Input, output and searches each stay as `held` if `used` has none of their meters.
    pub fn model_settlement(
        &self,
        of: &ModelPricing<'_>,
        held: &Quote,
        used: &Amounts,
        requested: &ServiceMode,
        served: &ServiceMode,
    ) -> ModelSettlement {
        let service = served.or(requested);
        let prices = Prices::of(self, of, &service.geography);
        let input = if used.iter().any(|(meter, _)| meter.is_input()) { *used } else { held.bounds() };
        let mut lines = prices.lines_for(used, &input, &service);
        for group in GROUPS {
            let Some(held) = held.lines.iter().find(|line| group.contains(&line.meter)) else { continue };
            if group.iter().all(|meter| used.get(*meter).is_none()) {
                lines.push(held.clone());
            }
            // INVARIANT: P1. A rate that nobody knows never takes a call beyond its hold.
            let Some(most) = &held.rate else { continue };
            let rates = lines
                .iter_mut()
                .filter(|line| group.contains(&line.meter))
                .filter_map(|line| line.rate.as_mut());
            for rate in
                rates.filter(|rate| rate.is_bound && Rate::from(&**rate).rank() > Rate::from(most).rank())
            {
                *rate = QuoteRate { is_bound: true, ..most.clone() };
            }
        }
        ModelSettlement { quote: prices.quote(lines), service }
    }

    /// Quotes a recorded request again. Returns `None` if it had a price, and the record does not say which rates apply.
    pub(super) fn model_recorded(&self, of: &ModelPricing<'_>, cost: &Cost) -> Option<Quote> {
        let (prices, mut used) = (Prices::of(self, of, &cost.service.geography), cost.usage());
        let lacks_parts =
            cost.composite && cost.parts.provider_tools.is_empty() && cost.parts.iterations.is_empty();
        let is_unclear =
            lacks_parts || (cost.at_hold && prices.entries().any(|entry| !entry.variants.is_empty()));
        if is_unclear && cost.lines.iter().any(|line| line.meter.is_token() && line.price.is_some()) {
            return None;
        }
        if used.tokens() != Ok(0) {
            used.set(Meter::Call, 1);
        }
        let quote = prices.quote(prices.lines_for(&used, &used, &cost.service));
        let mut settled = ModelSettlement { quote, service: cost.service.clone() };
        self.price_iterations(of, &mut settled, &cost.parts.iterations);
        self.tool_fees(of, cost.upstream.as_str(), &cost.parts.provider_tools).add_to(of, &mut settled.quote);
        let mut lines = settled.quote.lines;
        lines.retain(|line| !lacks_parts || line.meter != Meter::Call);
        // A tool is charged either by request or by container, which leaves the other meter free.
        let priced =
            lines.iter().filter(|line| line.is_priced() && !lacks_parts).find_map(|line| line.rate.clone());
        let free = priced.map(|rate| QuoteRate { steps: Vec::new(), ..rate });
        for &PricedLine { meter, units, .. } in cost.lines.iter().filter(|line| line.price.is_none()) {
            if lines.iter().all(|line| line.meter != meter) {
                lines.push(QuoteLine { meter, bound: Some(units), rate: free.clone() });
            }
        }
        Some(prices.quote(lines))
    }
}

impl Prices<'_> {
    /// Input always has a line, so that every record names its price. What the gateway counts needs no price.
    fn has_line(&self, meter: Meter, units: Option<u64>) -> bool {
        let is_charged = || {
            self.entry
                .is_some_and(|entry| entry.meters().any(|one| one == meter && !entry.free.contains(&one)))
        };
        let is_supported = !(meter.needs_level_37() && self.book.is_below_37());
        meter == Meter::UncachedInput
            || (units != Some(0) && is_supported && (!meter.is_counted() || is_charged()))
    }

    /// Returns the first of the dearest meters; `None` if any rate is unknown.
    fn dearest(&self, meters: &[Meter], requests: &[Selector<'_>]) -> Option<(Meter, Rate)> {
        let mut all = Vec::new();
        for &meter in meters.iter().rev() {
            for &request in requests {
                all.push((meter, self.rate(meter, request)?));
            }
        }
        // Each meter has its own monthly tiers, so all units can fall into the dearest one.
        all.into_iter().max_by_key(|(_, rate)| rate.rank()).map(|(meter, rate)| (meter, rate.flattened()))
    }

    fn lines_for(&self, used: &Amounts, input: &Amounts, service: &ServiceMode) -> Vec<QuoteLine> {
        let request =
            Selector { input_tokens: input.input_tokens().unwrap_or(u64::MAX), service: service.names() };
        let line = |(meter, units): (Meter, u64)| QuoteLine {
            meter,
            bound: Some(units),
            rate: self.in_usd(meter, self.rate(meter, request)).ok(),
        };
        used.iter().filter(|(meter, units)| self.has_line(*meter, Some(*units))).map(line).collect()
    }

    fn quote(&self, mut lines: Vec<QuoteLine>) -> Quote {
        lines.sort_by_key(|line| line.meter);
        Quote {
            lines,
            discounts: self.book.discounts(self.of.tenant, self.of.provider, self.of.used_before, self.of.at),
            used_before: self.of.used_before.all,
        }
    }
}
