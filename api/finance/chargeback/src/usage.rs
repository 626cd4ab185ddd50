//! What cost records used, and how much of it had no price.

use std::collections::BTreeMap;

use only1mcp_domain::cost::{Cost, CostBasis};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{Billed, CallGroup, CallTraits, CostHistory, Posting, Source};
use serde::{Deserialize, Serialize};

use crate::error::ChargebackError;
use crate::statement::is_default;
use crate::terms::Terms;

/// Is called with the number of records that have been read.
pub type Progress<'a> = &'a (dyn Fn(u64) + Sync);

const PROGRESS_RECORDS: u64 = 20_000;

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Usage {
    /// Calls, or corrections of calls.
    #[serde(skip_serializing_if = "is_default")]
    pub calls: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub tokens: u64,
    /// Calls whose usage was estimated, or that were charged their hold. See [`crate::Terms::counts_estimates`].
    #[serde(skip_serializing_if = "is_default")]
    pub estimated_calls: u64,
    /// Calls with any usage that had no price.
    #[serde(skip_serializing_if = "is_default")]
    pub unpriced_calls: u64,
    /// Those of them in which nothing had a price.
    #[serde(skip_serializing_if = "is_default")]
    pub wholly_unpriced_calls: u64,
    /// The units without a price, by meter.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub unpriced: BTreeMap<String, u64>,
}

impl Usage {
    /// Whether nothing had a price. The cost is then unknown, not zero.
    pub fn is_unpriced(&self) -> bool {
        self.calls > 0 && self.wholly_unpriced_calls == self.calls
    }

    pub(crate) fn of_call(cost: Option<&Cost>) -> Self {
        let units = cost.into_iter().flat_map(|cost| &cost.lines).map(|line| (line.meter, line.units));
        Self::of_calls(1, CallTraits::of(cost), units)
    }

    pub(crate) fn of_group(group: &CallGroup<'_>, terms: &Terms) -> Self {
        let usage = Self::of_calls(group.sums.records, group.traits, group.sums.units.iter());
        if !terms.shows_basis {
            return usage;
        }
        usage.by_basis(group.sums.records, group.basis, terms.counts_estimates && group.traits.counts_as_call)
    }

    /// `units` are those of all `calls` together.
    fn of_calls(calls: u64, traits: CallTraits, units: impl Iterator<Item = (Meter, u64)>) -> Self {
        let calls_if = |condition: bool| if condition { calls } else { 0 };
        let mut usage = Self { calls: calls_if(traits.counts_as_call), ..Self::default() };
        for (meter, units) in units {
            if meter.is_token() {
                usage.tokens = usage.tokens.saturating_add(units);
            }
            if traits.is_unpriced(meter) {
                usage.unpriced.insert(meter.code().to_owned(), units);
            }
        }
        usage.estimated_calls = calls_if(traits.is_priced && traits.at_hold);
        usage.unpriced_calls = calls_if(!traits.is_priced || !usage.unpriced.is_empty());
        usage.wholly_unpriced_calls = calls_if(!traits.is_priced);
        usage
    }

    /// Like [`Self::of_call`], but only a call whose basis is `unpriced` counts as such.
    pub(crate) fn with_basis(cost: Option<&Cost>, basis: CostBasis, counts_estimates: bool) -> Self {
        Self::of_call(cost).by_basis(1, basis, counts_estimates && cost.is_some_and(Cost::counts_as_call))
    }

    fn by_basis(self, calls: u64, basis: CostBasis, counts_estimates: bool) -> Self {
        let is_estimated = basis == CostBasis::Hold || (counts_estimates && basis == CostBasis::Estimated);
        let usage = Self { estimated_calls: if is_estimated { calls } else { 0 }, ..self };
        match basis {
            CostBasis::Unpriced => usage,
            CostBasis::Reported | CostBasis::Estimated | CostBasis::Hold => {
                Self { unpriced_calls: 0, wholly_unpriced_calls: 0, unpriced: BTreeMap::new(), ..usage }
            }
        }
    }

    /// Updates which calls count as unpriced or held, after a correction of one of them. `is_move`: the call itself comes or
    /// goes.
    pub(crate) fn correct(&mut self, correction: Posting<'_>, counts_estimates: bool, is_move: bool) {
        let call = Self::with_basis(correction.call(), correction.basis(), counts_estimates);
        let call = if is_move { call } else { Self { calls: 0, tokens: 0, ..call } };
        if correction.calls() > 0 {
            self.add(call);
        } else if correction.calls() < 0 {
            self.combine(call, u64::saturating_sub);
            self.unpriced.retain(|_, units| *units > 0);
        }
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.combine(other, u64::saturating_add);
    }

    fn combine(&mut self, other: Self, operation: fn(u64, u64) -> u64) {
        let add = |sum: &mut u64, more: u64| *sum = operation(*sum, more);
        add(&mut self.calls, other.calls);
        add(&mut self.tokens, other.tokens);
        add(&mut self.estimated_calls, other.estimated_calls);
        add(&mut self.unpriced_calls, other.unpriced_calls);
        add(&mut self.wholly_unpriced_calls, other.wholly_unpriced_calls);
        for (meter, units) in other.unpriced {
            add(self.unpriced.entry(meter).or_default(), units);
        }
    }
}

/// From where a period is read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reading {
    Records,
    Totals,
    /// From totals, after the end of a recent sum.
    Continued,
}

/// Visits the records of a period that change a cost or a number of calls, each with its amount.
pub(crate) async fn each_billed<S: Source<Error: From<ChargebackError>>>(
    history: &CostHistory<'_, S>,
    (from, to, reading): (TimestampMs, TimestampMs, Reading),
    progress: Progress<'_>,
    mut visit: impl FnMut(Billed<'_>, PicoUsd) -> Result<(), ChargebackError>,
) -> Result<(), S::Error> {
    let mut read = 0_u64;
    let mut count_and_visit = |billed: Billed<'_>| -> Result<(), S::Error> {
        let (records, amount, counts) = match billed {
            Billed::Calls(group) => (group.sums.records, group.sums.cost, true),
            Billed::Record(posting) => {
                (1, posting.record.amount().map_err(ChargebackError::from)?, posting.calls() != 0)
            }
        };
        if counts || amount != PicoUsd::ZERO {
            visit(billed, amount)?;
        }
        read += records;
        if read % PROGRESS_RECORDS < records {
            progress(read);
        }
        Ok(())
    };
    if reading != Reading::Records {
        return Box::pin(history.each_billed((from, to), reading == Reading::Continued, count_and_visit))
            .await;
    }
    let mut scan = history.scan(from, to);
    while let Some(records) = scan.page().await? {
        for record in &records {
            let original = history.original(record).await?;
            count_and_visit(Billed::Record(Posting { record, original: original.as_ref() }))?;
        }
    }
    Ok(())
}
