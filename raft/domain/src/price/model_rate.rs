//! The rate of one meter that a price states for a model API request, in a variant or in its base lines.

use std::num::{NonZeroU64, NonZeroU128};

use crate::cost::UsedBefore;
use crate::limits::DECIMAL_SCALE_MAX;
use crate::money::{Exact, Wide, mul_div_ceil};
use crate::price::tier::reachable;
use crate::price::variant::Selector;
use crate::price::{Meter, PriceEntry, PriceLine, PriceVariant, QuoteRate, Step};

/// A price that follows from a ratio is rounded up to so many decimal places, which leaves room for factors.
const RATIO_SCALE: u8 = 20;

/// A rate in the currency of its entry. A free meter has no steps.
pub(super) struct Rate {
    pub unit: u64,
    pub steps: Vec<Step>,
    /// See [`QuoteRate::is_bound`].
    pub is_bound: bool,
}

impl From<&QuoteRate> for Rate {
    fn from(rate: &QuoteRate) -> Self {
        Self { unit: rate.unit, steps: rate.steps.clone(), is_bound: rate.is_bound }
    }
}

impl Rate {
    pub(super) const FREE: Self = Self { unit: 1, steps: Vec::new(), is_bound: false };

    pub(super) fn each(price: Exact) -> Self {
        Self { steps: vec![Step { from: 0, price }], ..Self::FREE }
    }

    pub(super) fn of(lines: &[PriceLine], meter: Meter, used: u64) -> Option<Self> {
        let lines: Vec<&PriceLine> = lines.iter().filter(|line| line.meter == meter).collect();
        let left = reachable(&lines, |line| line.tier_from, used);
        let steps = left.map(|line| Step { from: line.tier_from, price: line.price }).collect();
        Some(Self { unit: lines.first()?.unit, steps, is_bound: false })
    }

    /// Returns `None` if a product has too many digits to be exact.
    pub(super) fn times(mut self, factor: Exact) -> Option<Self> {
        for Step { price, .. } in &mut self.steps {
            let digits = price.digits().checked_mul(factor.digits())?;
            *price = Exact::from_parts(digits, price.scale().checked_add(factor.scale())?).ok()?;
        }
        Some(self)
    }

    /// Returns the bound of a rate that is at most `factor` times this one. What is free stays free.
    pub(super) fn at_most(self, factor: Exact) -> Option<Self> {
        Self { is_bound: !self.steps.is_empty(), ..self }.times(factor)
    }

    /// Multiplies it by `part / whole`.
    pub(super) fn times_ratio(mut self, part: &Self, whole: &Self) -> Option<Self> {
        let scaled = |number: Exact, scale: u8| {
            number.digits().checked_mul(10_u128.pow((scale - number.scale()).into()))
        };
        let (above, below) = (part.highest_price().unwrap_or_default(), whole.highest_price()?);
        let common = above.scale().max(below.scale());
        let numerator = scaled(above, common)?.checked_mul(whole.unit.into())?;
        let denominator = NonZeroU128::new(scaled(below, common)?.checked_mul(part.unit.into())?)?;
        for Step { price, .. } in &mut self.steps {
            let scale = price.scale().max(RATIO_SCALE);
            *price =
                Exact::from_parts(mul_div_ceil(scaled(*price, scale)?, numerator, denominator).ok()?, scale)
                    .ok()?;
        }
        Some(self)
    }

    fn highest_price(&self) -> Option<Exact> {
        self.steps.iter().map(|step| step.price).max()
    }

    /// Returns the rate to hold: the dearest tier as the price of all units.
    pub(super) fn flattened(&self) -> Self {
        Self {
            unit: self.unit,
            steps: self.highest_price().map(|price| Step { from: 0, price }).into_iter().collect(),
            is_bound: false,
        }
    }

    /// Orders rates by the highest price of one unit.
    pub(super) fn rank(&self) -> Option<Wide> {
        let price = self.highest_price()?.scaled_to(2 * DECIMAL_SCALE_MAX).ok()?;
        price.div_ceil(NonZeroU64::new(self.unit)?).ok()
    }
}

impl UsedBefore {
    /// Returns the rate that `find` returns for the units that were used under the price. A quote counts all of the
    /// tenant's units, so the tiers move by those that were used under other prices.
    pub(super) fn rate(
        &self,
        entry: &PriceEntry,
        meter: Meter,
        find: impl FnOnce(u64) -> Option<Rate>,
    ) -> Option<Rate> {
        let all = self.all.get(meter).unwrap_or(0);
        let own =
            if entry.has_tiers() { self.within(entry.series_name()).get(meter).unwrap_or(0) } else { all };
        let mut rate = find(own)?;
        rate.steps.iter_mut().for_each(|step| step.from = step.from.saturating_add(all.saturating_sub(own)));
        Some(rate)
    }
}

impl PriceEntry {
    /// Returns the rate of `meter` after `used` units this month; `None` if the entry states none.
    pub(super) fn rate_for(&self, meter: Meter, request: Selector<'_>, used: u64) -> Option<Rate> {
        let matching = self.variants.iter().filter(|variant| meter.is_token() && variant.matches(request));
        matching
            .filter_map(|variant| variant.factor)
            .try_fold(self.rate_before_factors(meter, request, used)?, Rate::times)
    }

    /// The narrowest variant that prices the meter applies. Of several, none narrower than another, the dearest does.
    fn rate_before_factors(&self, meter: Meter, request: Selector<'_>, used: u64) -> Option<Rate> {
        // Price lists leave these out of variants, although providers derive them from the variant's rates.
        let derived = match meter {
            Meter::Reasoning => Some((Meter::Output, Exact::ONE)),
            Meter::CacheWrite1h => Some((Meter::UncachedInput, Exact::from(2))),
            _ => None,
        };
        let derived = derived.filter(|_| self.lines.iter().any(|line| line.meter == meter));
        let rate_in = |variant: &PriceVariant| {
            Rate::of(&variant.lines, meter, used).or_else(|| {
                derived.and_then(|(other, factor)| Rate::of(&variant.lines, other, used)?.times(factor))
            })
        };
        let matching = || self.variants.iter().filter(|variant| variant.matches(request));
        let narrowest = matching().filter(|variant| {
            !matching().any(|other| other.is_narrower_than(variant) && rate_in(other).is_some())
        });
        narrowest
            .filter_map(rate_in)
            .max_by_key(Rate::rank)
            .or_else(|| Rate::of(&self.lines, meter, used))
            .or_else(|| self.free.contains(&meter).then_some(Rate::FREE))
    }

    /// Returns the request without the properties for which the entry has no variant.
    pub(super) fn covered<'a>(&self, mut request: Selector<'a>) -> Selector<'a> {
        if self.variants.iter().all(|variant| variant.input_above == 0) {
            request.input_tokens = 1;
        }
        for (position, name) in request.service.iter_mut().enumerate() {
            if self
                .variants
                .iter()
                .all(|variant| variant.service.names().get(position).copied() != Some(*name))
            {
                *name = "";
            }
        }
        request
    }
}
