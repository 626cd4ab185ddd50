//! Totals for previews of statements: calls, grouped by everything that a statement's line depends on.
//!
//! How any other record counts depends on the month's terms and on the records before it. A part that covers one is
//! therefore read from its records.

use only1mcp_domain::cost::{Cost, CostBasis, CostKind, CostRecord};
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::TimestampMs;

use crate::history::{CostHistory, Source};
use crate::joint::JOINT_TABLE;
use crate::part::{Layer, Part};
use crate::posting::Posting;
use crate::span::first_position;
use crate::sums::{Sums, has_price};
use crate::walk::{Visited, Visitor};

/// What decides how the usage of a call is counted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CallTraits {
    pub counts_as_call: bool,
    /// See [`has_price`].
    pub is_priced: bool,
    pub at_hold: bool,
    /// A bit for each meter, by its number, that was used without a price.
    unpriced_meters: u64,
}

impl CallTraits {
    pub fn of(cost: Option<&Cost>) -> Self {
        let is_priced = cost.is_some_and(has_price);
        let lines = cost.into_iter().flat_map(|cost| &cost.lines);
        let unpriced = lines.filter(|line| line.units > 0 && (line.price.is_none() || !is_priced));
        Self {
            counts_as_call: cost.is_none_or(Cost::counts_as_call),
            is_priced,
            at_hold: cost.is_some_and(|cost| cost.at_hold),
            unpriced_meters: unpriced.fold(0, |meters, line| meters | (1 << line.meter.number())),
        }
    }

    pub fn is_unpriced(self, meter: Meter) -> bool {
        self.unpriced_meters & (1 << meter.number()) != 0
    }

    pub(crate) fn to_text(self) -> String {
        let flags = [self.counts_as_call, self.is_priced, self.at_hold];
        flags.into_iter().fold(self.unpriced_meters, |bits, flag| (bits << 1) | u64::from(flag)).to_string()
    }

    fn parse(text: &str) -> Option<Self> {
        let bits: u64 = text.parse().ok()?;
        let [counts_as_call, is_priced, at_hold] = [4, 2, 1].map(|bit: u64| bits & bit != 0);
        Some(Self { counts_as_call, is_priced, at_hold, unpriced_meters: bits >> 3 })
    }
}

/// Calls that differ only in their amounts. Those that neither cost anything nor count as calls are left out.
pub struct CallGroup<'a> {
    pub cost_center: &'a str,
    pub project: &'a str,
    pub upstream: &'a str,
    /// `PROVIDER/MODEL`, or empty.
    pub model: &'a str,
    pub basis: CostBasis,
    pub traits: CallTraits,
    pub sums: Sums,
}

#[derive(Clone, Copy)]
pub enum Billed<'a> {
    Calls(&'a CallGroup<'a>),
    Record(Posting<'a>),
}

pub(crate) fn is_plain_call(record: &CostRecord) -> bool {
    let is_in_usd = record.cost.iter().flat_map(|cost| &cost.lines).all(|line| line.exchange.is_none());
    record.kind == CostKind::Call && record.corrects.is_none() && record.adjustment.is_none() && is_in_usd
}

impl<S: Source> CostHistory<'_, S> {
    /// Visits the records of `from..to` in order. Consecutive calls may come as groups, in the order of their first
    /// calls. `is_continued`: `from` is the end of a recent sum.
    pub async fn each_billed(
        &self,
        (from, to): (TimestampMs, TimestampMs),
        is_continued: bool,
        visit: impl FnMut(Billed<'_>) -> Result<(), S::Error>,
    ) -> Result<(), S::Error> {
        let (mut visitor, from) = (BillingVisitor(visit), from.max(self.expired_before));
        let at = self.visit_ended(&mut visitor, from, to.min(self.now), is_continued).await?;
        self.visit_records(&mut visitor, first_position(at), first_position(to)).await
    }
}

struct BillingVisitor<F>(F);

impl<E, F: FnMut(Billed<'_>) -> Result<(), E>> Visitor<E> for BillingVisitor<F> {
    fn layer(&self) -> Layer {
        Layer::Billing
    }

    fn part(&mut self, part: &Part, _: TimestampMs) -> Result<Visited, E> {
        if part.has_others {
            return Ok(Visited::NeedsRecords);
        }
        let Some(groups) = groups(part) else { return Ok(Visited::Malformed) };
        groups.iter().try_for_each(|group| self.0(Billed::Calls(group)))?;
        Ok(Visited::Added)
    }

    fn record(&mut self, posting: Posting<'_>) -> Result<(), E> {
        self.0(Billed::Record(posting))
    }
}

fn groups(part: &Part) -> Option<Vec<CallGroup<'_>>> {
    let mut groups = Vec::new();
    part.visit_rows(JOINT_TABLE, "", |_, row| {
        let value = |position: usize| {
            part.values.get(usize::try_from(*row.codes.get(position)?).ok()?).map(String::as_str)
        };
        groups.push(CallGroup {
            cost_center: value(0)?,
            project: value(1)?,
            upstream: value(2)?,
            model: value(3)?,
            basis: CostBasis::parse(value(4)?)?,
            traits: CallTraits::parse(value(5)?)?,
            sums: row.sums()?,
        });
        Some(())
    })?;
    Some(groups)
}
