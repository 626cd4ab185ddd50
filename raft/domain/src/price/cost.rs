//! Computes the cost of a quote: the hold for its bounds, and the cost of the actual usage.

use std::num::NonZeroU64;

use crate::money::{Overflow, PICO_PLACES, PicoUsd, Wide};
use crate::price::discount::Multiplier;
use crate::price::tier::pieces;
use crate::price::{Amounts, CostClass, Meter, Quote, QuoteLine, QuoteRate};

/// Why a cost cannot be computed. A quote that was made from valid records is never malformed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CostError {
    #[error(transparent)]
    Overflow(#[from] Overflow),
    #[error("the quote is malformed")]
    Malformed,
}

/// All units of one meter in one call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CostLine {
    pub meter: Meter,
    pub units: u64,
    pub pico_usd: PicoUsd,
}

/// The cost of one call, with parts as in the specification's `CostRecord`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Costed {
    /// The lines of all meters with a price, in the order of the meters.
    pub lines: Vec<CostLine>,
    pub token: PicoUsd,
    pub compute: PicoUsd,
    pub storage: PicoUsd,
    pub network: PicoUsd,
    pub total: PicoUsd,
    /// Meters whose usage exceeds the declared bound. It is charged in full and reported as an overrun.
    pub over_bound: Vec<Meter>,
    /// Meters that the call uses and that have no price. Under a hard limit on cost, they are charged at a bound.
    pub unpriced: Vec<Meter>,
    /// True if the usage of a meter is unknown, so that it costs its bound.
    pub at_hold: bool,
}

impl Quote {
    /// Orders quotes from cheap to dear: by their holds, and without bounds by their unit prices.
    pub(super) fn rank(&self) -> (Option<PicoUsd>, Option<PicoUsd>) {
        let one_of_each =
            Meter::ALL.into_iter().fold(Amounts::default(), |usage, meter| usage.with(meter, 1));
        (self.hold().ok(), self.cost(&one_of_each).ok().map(|cost| cost.total))
    }

    /// Returns the most that usage within the bounds can cost.
    /// INVARIANT: P1
    pub fn hold(&self) -> Result<PicoUsd, CostError> {
        Ok(self.cost(&Amounts::default())?.total)
    }

    /// Like [`Self::hold`], for a quote without tiers whose units may be settled in several lines. Each of them is rounded
    /// up, so this rounds up the price of each unit.
    /// INVARIANT: P1
    pub fn hold_for_any_split(&self) -> Result<PicoUsd, CostError> {
        let factor = self.discounts.for_hold(self.used_before.tokens()?)?;
        self.lines.iter().try_fold(PicoUsd::ZERO, |sum, line| {
            let Some((rate, units)) = line.rate.as_ref().zip(line.bound) else { return Ok(sum) };
            let amount = rate.cost(0, 1, factor)?.0.checked_mul(i128::from(units)).ok_or(Overflow)?;
            Ok(sum.checked_add(PicoUsd(amount))?)
        })
    }

    /// Returns the cost of `usage`. A meter that it lacks counts its bound, and the discounts are then those of the hold.
    pub fn cost(&self, usage: &Amounts) -> Result<Costed, CostError> {
        let at_hold = self.lines.iter().any(|line| usage.get(line.meter).is_none());
        let mut costed = Costed { at_hold, ..Costed::default() };
        let units = |line: &QuoteLine| usage.get(line.meter).or(line.bound).unwrap_or(0);
        let counted =
            self.lines.iter().fold(Amounts::default(), |all, line| all.with(line.meter, units(line)));
        let used_tokens = self.used_before.tokens()?;
        let discounts = &self.discounts;
        let discounted = if at_hold {
            discounts.for_hold(used_tokens)?
        } else {
            discounts.for_usage(used_tokens, &counted)?
        };
        for line in &self.lines {
            let (meter, units) = (line.meter, units(line));
            if line.bound.is_some_and(|bound| units > bound) {
                costed.over_bound.push(meter);
            }
            costed.unpriced.extend((!line.is_priced()).then_some(meter));
            let Some(rate) = &line.rate else { continue };
            // Source: specification, "Cost Attribution Engine": tokens and compute are discounted.
            let factor = match meter.class() {
                CostClass::Token | CostClass::Compute => discounted,
                CostClass::Storage | CostClass::Network => Multiplier::ONE,
            };
            let pico_usd = rate.cost(self.used_before.get(meter).unwrap_or(0), units, factor)?;
            costed.add(CostLine { meter, units, pico_usd })?;
        }
        Ok(costed)
    }
}

impl Costed {
    fn add(&mut self, line: CostLine) -> Result<(), Overflow> {
        let part = match line.meter.class() {
            CostClass::Token => &mut self.token,
            CostClass::Compute => &mut self.compute,
            CostClass::Storage => &mut self.storage,
            CostClass::Network => &mut self.network,
        };
        *part = part.checked_add(line.pico_usd)?;
        self.total = self.total.checked_add(line.pico_usd)?;
        self.lines.push(line);
        Ok(())
    }
}

impl QuoteRate {
    /// Computes one cost line: exactly, then rounded up to a pico-USD.
    pub(super) fn cost(&self, before: u64, units: u64, factor: Multiplier) -> Result<PicoUsd, CostError> {
        let unit = NonZeroU64::new(self.unit).ok_or(CostError::Malformed)?;
        let (full, scale) = self.full(before, units)?;
        let scale = scale + u32::from(self.usd_per_unit.scale()) + factor.scale;
        let exact = full.checked_mul(Wide::new(self.usd_per_unit.digits()))?.checked_mul(factor.numerator)?;
        let places = u32::from(PICO_PLACES);
        let pico = exact.times_ten_to(places.saturating_sub(scale))?;
        let pico = pico.div_ceil_ten_to(scale.saturating_sub(places))?;
        let pico = pico.div_ceil(unit)?.div_ceil(factor.denominator)?.to_u128()?;
        Ok(PicoUsd(i128::try_from(pico).map_err(|_| Overflow)?))
    }

    /// Returns the sum over the tiers of units times price, as a whole number and the power of ten by which it must be
    /// divided.
    fn full(&self, before: u64, units: u64) -> Result<(Wide, u32), CostError> {
        let scale = self.steps.iter().map(|step| step.price.scale()).max().unwrap_or(0);
        let (mut sum, mut left) = (Wide::ZERO, units);
        for (step, count) in pieces(&self.steps, |step| step.from, before, units) {
            let part = step.price.scaled_to(scale)?.checked_mul(Wide::new(count.into()))?;
            sum = sum.checked_add(part)?;
            left = left.checked_sub(count).ok_or(CostError::Malformed)?;
        }
        // A unit without a price step would be free.
        if left > 0 && !self.steps.is_empty() { Err(CostError::Malformed) } else { Ok((sum, scale.into())) }
    }
}
