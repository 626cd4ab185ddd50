//! The sums that a report shows for one group, and what one record contributes to them.

use only1mcp_domain::cost::{Cost, CostKind, CostRecord};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::money::{Overflow, PicoUsd};
use only1mcp_domain::price::{Amounts, FREE_CALLS, Meter};
use only1mcp_domain::time::TimestampMs;

use crate::posting::Posting;
use crate::shares::{BasisSums, Share};

/// Why costs cannot be added up. None of these is expected with records that `apply` wrote.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TotalsError {
    #[error("a sum of costs overflows")]
    Overflow,
    #[error("a record's time is outside the calendar")]
    OutsideCalendar,
    #[error("newly computed totals cannot be decoded")]
    Malformed,
}

impl From<Overflow> for TotalsError {
    fn from(_: Overflow) -> Self {
        Self::Overflow
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct Sums {
    pub records: u64,
    /// Includes corrections.
    pub cost: PicoUsd,
    /// The sum of the corrections.
    pub corrected: PicoUsd,
    /// In two's complement, because a group can lose a call of an earlier period.
    pub units: Amounts,
    pub shares: BasisSums,
}

impl Sums {
    /// Returns the sums of one record that counts with `cost`.
    pub(crate) fn of(posting: Posting<'_>, cost: PicoUsd) -> Result<Self, TotalsError> {
        let record = posting.record;
        let corrected = if record.kind == CostKind::Correction { cost } else { PicoUsd::ZERO };
        let shares = match record.adjustment.as_ref().filter(|_| record.is_opening_balance()) {
            Some(opening) => {
                let calls = opening.earlier_calls;
                let (added, withdrawn) = (calls.max(0).unsigned_abs(), calls.min(0).unsigned_abs());
                BasisSums::only(opening.basis, Share { cost, added, withdrawn })
            }
            None => BasisSums::of(posting, cost, TimestampMs(0)),
        };
        let mut sums = Self { records: 1, cost, corrected, units: Amounts::default(), shares };
        for (meter, units) in posting.units() {
            sums.add_units(meter, i64::try_from(units).map_err(|_| Overflow)?.cast_unsigned())?;
        }
        Ok(sums)
    }

    pub(crate) fn add(&mut self, other: &Self) -> Result<(), TotalsError> {
        self.records = self.records.checked_add(other.records).ok_or(Overflow)?;
        self.cost = self.cost.checked_add(other.cost)?;
        self.corrected = self.corrected.checked_add(other.corrected)?;
        self.shares.add(&other.shares)?;
        other.units.iter().try_for_each(|(meter, units)| self.add_units(meter, units))
    }

    pub(crate) fn add_units(&mut self, meter: Meter, units: u64) -> Result<(), TotalsError> {
        let sum = self
            .units
            .get(meter)
            .unwrap_or(0)
            .cast_signed()
            .checked_add(units.cast_signed())
            .ok_or(Overflow)?;
        self.units.set(meter, sum.cast_unsigned());
        Ok(())
    }

    /// Returns the units that are not negative.
    pub fn used(&self) -> impl Iterator<Item = (Meter, u64)> {
        self.units.iter().filter(|(_, units)| units.cast_signed() >= 0)
    }
}

/// Whether anything that a call used had a price. The price that every cluster begins with does not count: it only
/// keeps limits from refusing calls, and nobody decided that they are free.
pub fn has_price(cost: &Cost) -> bool {
    cost.lines.iter().any(|line| {
        line.pico_usd != PicoUsd::ZERO || line.price.as_ref().is_some_and(|id| id.as_str() != FREE_CALLS)
    })
}

/// Returns what the record posted in USD on the accounts of `limit`, or `None` if it posted nothing there. Without a
/// limit, returns the record's cost; a budget's opening balance has none.
pub(crate) fn amount(record: &CostRecord, limit: Option<&LimitId>) -> Result<Option<PicoUsd>, TotalsError> {
    let Some(limit) = limit else {
        return Ok(Some(record.amount()?).filter(|_| !record.is_opening_balance()));
    };
    let mut sum = None;
    for charge in record.usd_charges().filter(|charge| charge.account.limit == *limit) {
        sum = Some(PicoUsd(charge.amount).checked_add(sum.unwrap_or_default())?);
    }
    Ok(sum)
}
