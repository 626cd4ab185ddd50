//! Finds prices that are probably mistakes, such as the price of a million tokens given for one. Every write of a price
//! asks here. It is not part of `apply`, because what is usual changes with the market.

use std::num::NonZeroU128;
use std::ops::RangeInclusive;
use std::sync::Arc;

use only1mcp_domain::money::{Exact, PicoUsd, mul_div_ceil};
use only1mcp_domain::price::{Currency, Meter, PriceBook, PriceEntry, PriceLine, PriceSubject};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use super::list::book_of;

const MILLION: u128 = 1_000_000;
const USD: u128 = MILLION * MILLION;
/// Units: pico-USD for a million tokens. Source: LiteLLM's map, whose rates range from 0.001 to 9,710 USD.
const USUAL_FOR_TOKENS: RangeInclusive<u128> = USD / 1_000..=10_000 * USD;
const USUAL_FOR_CACHE_READS: RangeInclusive<u128> = USD / 10_000..=1_000 * USD;
/// Nearly all models are within these. They catch a wrong thousand in a typed price that has nothing to be compared with.
const COMMON_FOR_INPUT: RangeInclusive<u128> = USD / 100..=1_000 * USD;
const COMMON_FOR_OUTPUT: RangeInclusive<u128> = USD / 50..=10_000 * USD;

/// A rate is far from a known one if either is this many times the other.
const FAR_FOR_TOKENS: u128 = 10;
/// Long input at the fastest tier costs twelve times the base rate.
const FAR_FOR_VARIANTS_AND_TIERS: u128 = 100;
/// Tools have no market, and their prices are often internal.
const FAR_FOR_OTHER_METERS: u128 = 1_000;

/// The prices with which a new one is compared.
pub(crate) struct KnownPrices<'s> {
    state: &'s State,
    all: PriceBook,
    imported: PriceBook,
}

impl<'s> KnownPrices<'s> {
    pub(crate) fn new(state: &'s State) -> Self {
        let prices = || state.prices.values().map(|one| &one.value);
        Self { state, all: book_of(prices()), imported: book_of(prices().filter(|one| one.is_imported())) }
    }

    /// Describes the first unusual rate of a price. An invalid price is left for `apply` to refuse.
    pub(crate) fn objection(&self, price: &Arc<PriceEntry>, now: TimestampMs) -> Option<String> {
        price.validate(|_| true).ok()?;
        let known = self.comparable(price, now);
        let base = price.lines.iter().map(|line| (line, line.tier_from == 0));
        let variants = price.variants.iter().flat_map(|variant| &variant.lines).map(|line| (line, false));
        let of_line =
            base.chain(variants).find_map(|(line, is_base)| self.of_line(price, line, is_base, &known));
        let of_factor = || {
            let mut factors = price.variants.iter().filter_map(|variant| variant.factor);
            let is_known =
                |factor| known.iter().flat_map(|one| &one.variants).any(|one| one.factor == Some(factor));
            let is_unusual =
                |factor| is_far(times(USD, factor), USD, FAR_FOR_VARIANTS_AND_TIERS) && !is_known(factor);
            factors
                .find(|factor| is_unusual(*factor))
                .map(|factor| format!("a variant has the factor {factor}"))
        };
        // A map writes zero for a rate that it does not know.
        let of_loss = || {
            let is_lost = |meter: &Meter| !price.prices(*meter) && known.iter().any(|one| one.prices(*meter));
            let lost = [Meter::UncachedInput, Meter::Output].into_iter().find(is_lost);
            lost.filter(|_| price.imported).map(|meter| format!("{meter} would lose its price"))
        };
        of_line.or_else(of_factor).or_else(of_loss)
    }

    /// Returns the subject's latest price, the one in force, and the imported one. An import never replaces a price that
    /// somebody set, so it is not compared with one.
    fn comparable(&self, price: &Arc<PriceEntry>, now: TimestampMs) -> Vec<&Arc<PriceEntry>> {
        let is_comparable = |one: &&Arc<PriceEntry>| !price.imported || one.is_imported();
        let mut known = Vec::from_iter(self.state.series_of(price).filter(is_comparable).last());
        if let PriceSubject::Model { provider, model } = &price.subject {
            let books = [&self.all, &self.imported].into_iter();
            let in_force = books.filter_map(|book| book.model_price(&price.tenant, provider, model, now));
            known.extend(in_force.filter(is_comparable));
        }
        known
    }

    fn of_line(
        &self,
        price: &PriceEntry,
        line: &PriceLine,
        is_base: bool,
        known: &[&Arc<PriceEntry>],
    ) -> Option<String> {
        let (meter, rate) = (line.meter, self.per_million(price, line)?);
        let rates_of = |entry: &PriceEntry, lines: &[PriceLine]| -> Vec<u128> {
            let same = lines.iter().filter(|other| other.meter == meter);
            same.filter_map(|other| self.per_million(entry, other)).collect()
        };
        // It has been accepted before.
        let has_it = |one: &&Arc<PriceEntry>| {
            let mut all = one.variants.iter().map(|variant| &variant.lines).chain([&one.lines]);
            all.any(|lines| rates_of(one, lines).contains(&rate))
        };
        if known.iter().any(has_it) {
            return None;
        }
        let is_first = !price.imported && known.iter().all(|one| !one.prices(meter));
        let (usual, far) = match meter {
            Meter::UncachedInput if is_first && is_base => (COMMON_FOR_INPUT, FAR_FOR_TOKENS),
            Meter::Output if is_first && is_base => (COMMON_FOR_OUTPUT, FAR_FOR_TOKENS),
            _ if !meter.is_token() => (0..=u128::MAX, FAR_FOR_OTHER_METERS),
            Meter::CacheRead => (USUAL_FOR_CACHE_READS, FAR_FOR_TOKENS),
            _ => (USUAL_FOR_TOKENS, FAR_FOR_TOKENS),
        };
        let usd = |rate: u128| {
            PicoUsd(i128::try_from(if meter.is_token() { rate } else { rate / MILLION }).unwrap_or(i128::MAX))
        };
        let units = if meter.is_token() { "a million tokens" } else { "one unit" };
        let costs = format!("{meter} would cost {} USD for {units}", usd(rate));
        if !usual.contains(&rate) {
            return Some(format!(
                "{costs}, but most models cost from {} to {}",
                usd(*usual.start()),
                usd(*usual.end())
            ));
        }
        let (mut others, far): (Vec<u128>, _) = if is_base {
            (known.iter().flat_map(|one| rates_of(one, &one.lines)).collect(), far)
        } else {
            (rates_of(price, &price.lines).into_iter().take(1).collect(), far.max(FAR_FOR_VARIANTS_AND_TIERS))
        };
        // Correcting an unusual price needs no confirmation.
        others.retain(|other| usual.contains(other));
        let other = others.first().filter(|_| others.iter().all(|other| is_far(rate, *other, far)))?;
        Some(format!("{costs}, but its known price is {}", usd(*other)))
    }

    /// Units: pico-USD for a million units, at the newest exchange rate; `None` without one.
    fn per_million(&self, price: &PriceEntry, line: &PriceLine) -> Option<u128> {
        let amount = times(USD * MILLION, line.price).checked_div(line.unit.into())?;
        if price.currency == Currency::USD {
            return Some(amount);
        }
        let all = (price.currency, TimestampMs(0))..=(price.currency, TimestampMs(u64::MAX));
        self.state.rates.range(all).next_back().map(|(_, rate)| times(amount, rate.value.usd_per_unit))
    }
}

fn is_far(one: u128, other: u128, ratio: u128) -> bool {
    one.max(other) >= one.min(other).saturating_mul(ratio)
}

/// Saturates.
fn times(amount: u128, factor: Exact) -> u128 {
    let one = 10_u128.checked_pow(factor.scale().into()).and_then(NonZeroU128::new);
    one.and_then(|one| mul_div_ceil(amount, factor.digits(), one).ok()).unwrap_or(u128::MAX)
}
