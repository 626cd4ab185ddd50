//! Finds the rate of one meter in a model API request: in a variant, in the base price, or from a related meter.

use std::collections::BTreeSet;
use std::num::NonZeroU64;

use crate::cost::UsedBefore;
use crate::limits::DECIMAL_SCALE_MAX;
use crate::money::{Exact, Wide};
use crate::price::tier::reachable;
use crate::price::variant::Selector;
use crate::price::{Meter, PriceEntry, PriceLine, PriceVariant, ServiceMode, Step};

/// Tiers and speeds that never cost more than the base price.
const WITHOUT_SURCHARGE: [&str; 7] =
    ["", "default", "standard", "standard_only", "on_demand", "flex", "batch"];

/// A rate in the currency of its entry. A free meter has no steps.
pub(super) struct Rate {
    pub unit: u64,
    pub steps: Vec<Step>,
}

impl Rate {
    pub(super) const FREE: Self = Self { unit: 1, steps: Vec::new() };

    pub(super) fn of(lines: &[PriceLine], meter: Meter, used: u64) -> Option<Self> {
        let lines: Vec<&PriceLine> = lines.iter().filter(|line| line.meter == meter).collect();
        let left = reachable(&lines, |line| line.tier_from, used);
        let steps = left.map(|line| Step { from: line.tier_from, price: line.price }).collect();
        Some(Self { unit: lines.first()?.unit, steps })
    }

    /// Returns `None` if a product has too many digits to be exact.
    pub(super) fn times(mut self, factor: Exact) -> Option<Self> {
        for Step { price, .. } in &mut self.steps {
            let digits = price.digits().checked_mul(factor.digits())?;
            *price = Exact::from_parts(digits, price.scale().checked_add(factor.scale())?).ok()?;
        }
        Some(self)
    }

    fn highest_price(&self) -> Option<Exact> {
        self.steps.iter().map(|step| step.price).max()
    }

    /// Returns the dearest tier as the price of all units.
    pub(super) fn flattened(&self) -> Self {
        Self {
            unit: self.unit,
            steps: self.highest_price().map(|price| Step { from: 0, price }).into_iter().collect(),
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

/// Returns the meter and the factor that price `meter` if it has no price of its own.
fn default_of(meter: Meter) -> Option<(Meter, Exact)> {
    match meter {
        Meter::Reasoning => Some((Meter::Output, Exact::ONE)),
        Meter::CacheRead | Meter::CacheWrite => Some((Meter::UncachedInput, Exact::ONE)),
        // Source: Anthropic, "Prompt caching".
        Meter::CacheWrite1h => Some((Meter::UncachedInput, Exact::from(2))),
        _ => None,
    }
}

impl PriceEntry {
    /// Returns the rate of `meter` after `used` units this month; `None` if it is unknown.
    pub(super) fn rate_for(&self, meter: Meter, request: Selector<'_>, used: u64) -> Option<Rate> {
        let matching = self.variants.iter().filter(|variant| meter.is_token() && variant.matches(request));
        matching
            .filter_map(|variant| variant.factor)
            .try_fold(self.rate_before_factors(meter, request, used)?, Rate::times)
    }

    /// The narrowest variant that prices the meter applies. Of several, none narrower than another, the dearest does.
    fn rate_before_factors(&self, meter: Meter, request: Selector<'_>, used: u64) -> Option<Rate> {
        let is_free = self.free.contains(&meter);
        // Price lists leave these out of variants, although providers derive them from the variant's rates.
        let derived =
            default_of(meter).filter(|_| !is_free && matches!(meter, Meter::Reasoning | Meter::CacheWrite1h));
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
            .or_else(|| is_free.then_some(Rate::FREE))
            .or_else(|| {
                let (other, factor) = default_of(meter)?;
                self.rate_before_factors(other, request, used)?.times(factor)
            })
    }

    /// Returns a selector for each combination of variants that a request can be billed at. A provider may fall back to
    /// its standard service, and takes an unnamed geography from the settings of the account.
    pub(super) fn reachable_by<'a>(
        &'a self,
        input_tokens: u64,
        requested: &'a ServiceMode,
    ) -> Vec<Selector<'a>> {
        let names = |requested: &'a str, field: fn(&ServiceMode) -> &str| -> BTreeSet<&'a str> {
            let priced = self.variants.iter().map(|variant| field(&variant.service));
            // Providers have several names for the standard service, and may answer with another.
            let is_reachable =
                |name: &&str| requested.is_empty() || *name == requested || WITHOUT_SURCHARGE.contains(name);
            priced.filter(is_reachable).chain([""]).collect()
        };
        let or_standard = |name: &'a str| if name.is_empty() { "standard" } else { name };
        let tiers = names(or_standard(&requested.tier), |mode| mode.tier.as_str());
        let speeds = names(or_standard(&requested.speed), |mode| mode.speed.as_str());
        let geographies = names(&requested.geography, |mode| mode.geography.as_str());
        let sizes = self.variants.iter().map(|variant| variant.input_above.saturating_add(1));
        let sizes: BTreeSet<u64> = sizes.filter(|size| *size <= input_tokens).chain([1]).collect();
        let mut all = Vec::new();
        for &tier in &tiers {
            for &speed in &speeds {
                for &geography in &geographies {
                    all.extend(
                        sizes.iter().map(|&input_tokens| Selector {
                            input_tokens,
                            service: [tier, speed, geography],
                        }),
                    );
                }
            }
        }
        all
    }

    /// Whether `service` names a tier or a speed that may cost more than the entry says.
    pub(super) fn lacks_variant(&self, service: &ServiceMode) -> bool {
        let lacks = |field: fn(&ServiceMode) -> &str| {
            !WITHOUT_SURCHARGE.contains(&field(service))
                && self.variants.iter().all(|variant| field(&variant.service) != field(service))
        };
        !self.lines.is_empty() && (lacks(|mode| mode.tier.as_str()) || lacks(|mode| mode.speed.as_str()))
    }
}
