//! Quotes a model API request: for its bounds before it is sent, and for its reported usage afterwards.
//! Only the model's price applies, never that of a tool pattern.

use std::sync::Arc;

use crate::cost::{Cost, UsedBefore};
use crate::ids::TenantId;
use crate::price::model_rate::Rate;
use crate::price::names::split_release;
use crate::price::variant::Selector;
use crate::price::{
    Amounts, Meter, PriceBook, PriceEntry, Quote, QuoteError, QuoteLine, QuoteRate, ServiceMode,
};
use crate::time::TimestampMs;

/// Meters that share a bound: only the response says how the units are split among them.
const GROUPS: [&[Meter]; 6] = [
    &[Meter::UncachedInput, Meter::CacheRead, Meter::CacheWrite, Meter::CacheWrite1h],
    &[Meter::Output, Meter::Reasoning],
    &[Meter::Search],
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
            Meter::UncachedInput | Meter::CacheRead | Meter::CacheWrite | Meter::CacheWrite1h => {
                Some(self.input_tokens)
            }
            Meter::Output | Meter::Reasoning => Some(self.output_tokens),
            Meter::Search => Some(self.searches),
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
    /// True if the base price stands in for a tier or a speed that has no variant.
    pub estimated: bool,
}

impl PriceBook {
    /// Returns the price of a model, or else of its name without the release date.
    pub fn model_price(
        &self,
        tenant: &TenantId,
        provider: &str,
        model: &str,
        at: TimestampMs,
    ) -> Option<&Arc<PriceEntry>> {
        self.own_first(tenant, |own| {
            own.model(provider, model, at).or_else(|| own.model(provider, split_release(model).0, at))
        })
    }

    /// Returns the quote to hold. It has input and output once each, at the dearest rate that the request can reach.
    /// Errors: if `hard`, a reachable meter without a price or a bound, or a requested service without a variant.
    /// INVARIANT: P1, with [`Quote::hold_for_any_split`]
    pub fn model_hold(
        &self,
        of: &ModelPricing<'_>,
        bounds: &ModelBounds,
        hard: bool,
    ) -> Result<Quote, QuoteError> {
        let prices = Prices::of(self, of);
        if hard && prices.entry.is_some_and(|entry| entry.lacks_variant(&bounds.service)) {
            return Err(QuoteError::NoVariant);
        }
        let requests = prices
            .entry
            .map(|entry| entry.reachable_by(bounds.input_tokens, &bounds.service))
            .unwrap_or_default();
        let is_reachable = |meter: &Meter| prices.has_line(*meter, bounds.of(*meter));
        let mut lines = Vec::new();
        for group in GROUPS {
            let meters: Vec<Meter> = group.iter().copied().filter(is_reachable).collect();
            let Some(&first) = meters.first() else { continue };
            let (meter, rate) =
                prices.dearest(&meters, &requests).map_or((first, None), |(meter, rate)| (meter, Some(rate)));
            let (bound, rate) = (bounds.of(meter), prices.in_usd(meter, rate));
            let rate = if hard { Some(rate?) } else { rate.ok() };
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
        let (prices, service) = (Prices::of(self, of), served.or(requested));
        let input = if used.iter().any(|(meter, _)| meter.is_input()) { *used } else { held.bounds() };
        let mut lines = prices.lines_for(used, &input, &service);
        for group in GROUPS.into_iter().filter(|group| group.iter().all(|meter| used.get(*meter).is_none())) {
            lines.extend(held.lines.iter().filter(|line| group.contains(&line.meter)).cloned());
        }
        let estimated =
            used.tokens() != Ok(0) && prices.entry.is_some_and(|entry| entry.lacks_variant(&service));
        ModelSettlement { quote: prices.quote(lines), service, estimated }
    }

    /// Quotes a recorded request again. Returns `None` if the record does not say which rates apply.
    pub(super) fn model_recorded(&self, of: &ModelPricing<'_>, cost: &Cost) -> Option<Quote> {
        let (prices, mut used) = (Prices::of(self, of), cost.usage());
        if cost.composite || (cost.at_hold && prices.entry.is_some_and(|entry| !entry.variants.is_empty())) {
            return None;
        }
        if used.tokens() != Ok(0) {
            used.set(Meter::Call, 1);
        }
        Some(prices.quote(prices.lines_for(&used, &used, &cost.service)))
    }
}

/// The records that price one request.
struct Prices<'a> {
    book: &'a PriceBook,
    of: ModelPricing<'a>,
    entry: Option<&'a Arc<PriceEntry>>,
}

impl<'a> Prices<'a> {
    fn of(book: &'a PriceBook, of: &ModelPricing<'a>) -> Self {
        Self { book, of: *of, entry: book.model_price(of.tenant, of.provider, of.model, of.at) }
    }

    /// Input always has a line, so that every record names its price. What the gateway counts needs no price.
    fn has_line(&self, meter: Meter, units: Option<u64>) -> bool {
        let is_charged = |entry: &Arc<PriceEntry>| {
            let of_variants = entry.variants.iter().flat_map(|variant| &variant.lines);
            entry.lines.iter().chain(of_variants).any(|line| line.meter == meter)
        };
        meter == Meter::UncachedInput
            || (units != Some(0) && (!meter.is_counted() || self.entry.is_some_and(is_charged)))
    }

    fn rate(&self, meter: Meter, request: Selector<'_>) -> Option<Rate> {
        let entry = self.entry?;
        self.of.used_before.rate(entry, meter, |used| entry.rate_for(meter, request, used))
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

    fn in_usd(&self, meter: Meter, rate: Option<Rate>) -> Result<QuoteRate, QuoteError> {
        let (entry, rate) = self.entry.zip(rate).ok_or(QuoteError::NoPrice { meter })?;
        self.book.in_usd(entry, rate, self.of.at)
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
