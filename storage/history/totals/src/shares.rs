//! The parts of a total by basis.
//!
//! A correction changes the numbers of calls only in a total that includes its call. Otherwise repairing last month
//! would hide as many unpriced calls of this month.

use only1mcp_domain::cost::CostBasis;
use only1mcp_domain::money::{Overflow, PicoUsd};
use only1mcp_domain::time::TimestampMs;

use crate::posting::Posting;

#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct Share {
    /// Includes corrections.
    pub cost: PicoUsd,
    /// The calls that were charged, and those of them that corrections took back.
    pub added: u64,
    pub withdrawn: u64,
}

impl Share {
    pub fn calls(self) -> u64 {
        self.added.saturating_sub(self.withdrawn)
    }

    pub(crate) fn add(&mut self, other: &Self) -> Result<(), Overflow> {
        self.cost = self.cost.checked_add(other.cost)?;
        self.added = self.added.checked_add(other.added).ok_or(Overflow)?;
        self.withdrawn = self.withdrawn.checked_add(other.withdrawn).ok_or(Overflow)?;
        Ok(())
    }
}

/// In the order of [`CostBasis::ALL`].
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct BasisSums(pub [Share; CostBasis::ALL.len()]);

impl BasisSums {
    /// Returns the shares of one record that counts with `cost`, in a total that begins at `since`.
    pub fn of(posting: Posting<'_>, cost: PicoUsd, since: TimestampMs) -> Self {
        let is_of_earlier_call = posting.record.corrects.is_some_and(|corrected| corrected.at < since);
        let calls = if is_of_earlier_call { 0 } else { posting.calls() };
        Self::only(posting.basis(), Share { cost, added: (calls > 0).into(), withdrawn: (calls < 0).into() })
    }

    pub fn only(basis: CostBasis, share: Share) -> Self {
        Self(CostBasis::ALL.map(|other| if other == basis { share } else { Share::default() }))
    }

    pub fn get(&self, basis: CostBasis) -> Share {
        let found = CostBasis::ALL.into_iter().zip(self.0).find(|(other, _)| *other == basis);
        found.map(|(_, share)| share).unwrap_or_default()
    }

    /// Returns the shares that have calls or a cost.
    pub fn iter(&self) -> impl Iterator<Item = (CostBasis, Share)> {
        let all = CostBasis::ALL.into_iter().zip(self.0);
        all.filter(|(_, share)| share.calls() > 0 || share.cost != PicoUsd::ZERO)
    }

    pub fn add(&mut self, other: &Self) -> Result<(), Overflow> {
        self.0.iter_mut().zip(&other.0).try_for_each(|(sum, share)| sum.add(share))
    }

    /// Removes the numbers of calls, and returns them.
    pub(crate) fn take_calls(&mut self) -> Self {
        let take = |share: &mut Share| Share {
            cost: PicoUsd::ZERO,
            added: std::mem::take(&mut share.added),
            withdrawn: std::mem::take(&mut share.withdrawn),
        };
        Self(self.0.each_mut().map(take))
    }
}
