//! What cost records used, and how much of it had no price.

use std::collections::BTreeMap;

use only1mcp_domain::cost::{Cost, CostBasis};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{CostHistory, Posting, Source, has_price};
use serde::{Deserialize, Serialize};

use crate::error::ChargebackError;
use crate::statement::is_default;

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
        let lines = cost.map_or(&[][..], |cost| &cost.lines);
        let is_priced = cost.is_some_and(has_price);
        let mut usage = Self { calls: u64::from(cost.is_none_or(Cost::counts_as_call)), ..Self::default() };
        for line in lines.iter().filter(|line| line.units > 0) {
            if line.meter.is_token() {
                usage.tokens = usage.tokens.saturating_add(line.units);
            }
            if line.price.is_none() || !is_priced {
                usage.unpriced.insert(line.meter.code().to_owned(), line.units);
            }
        }
        usage.estimated_calls = u64::from(is_priced && cost.is_some_and(|cost| cost.at_hold));
        usage.unpriced_calls = u64::from(!is_priced || !usage.unpriced.is_empty());
        usage.wholly_unpriced_calls = u64::from(!is_priced);
        usage
    }

    /// Like [`Self::of_call`], but only a call whose basis is `unpriced` counts as such.
    pub(crate) fn with_basis(cost: Option<&Cost>, basis: CostBasis, counts_estimates: bool) -> Self {
        let counts_estimates = counts_estimates && cost.is_some_and(Cost::counts_as_call);
        let is_estimated = basis == CostBasis::Hold || (counts_estimates && basis == CostBasis::Estimated);
        let usage = Self { estimated_calls: u64::from(is_estimated), ..Self::of_call(cost) };
        match basis {
            CostBasis::Unpriced => usage,
            CostBasis::Reported | CostBasis::Estimated | CostBasis::Hold => {
                Self { unpriced_calls: 0, wholly_unpriced_calls: 0, unpriced: BTreeMap::new(), ..usage }
            }
        }
    }

    /// Updates which calls count as unpriced or held, after a correction of one of them.
    pub(crate) fn correct(&mut self, correction: Posting<'_>, counts_estimates: bool) {
        let call = Self {
            calls: 0,
            tokens: 0,
            ..Self::with_basis(correction.call(), correction.basis(), counts_estimates)
        };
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

/// Visits the records of `from..to` that change a cost or a number of calls, each with its amount.
pub(crate) async fn each_record<S: Source<Error: From<ChargebackError>>>(
    history: &CostHistory<'_, S>,
    (from, to): (TimestampMs, TimestampMs),
    progress: Progress<'_>,
    mut visit: impl FnMut(Posting<'_>, PicoUsd) -> Result<(), ChargebackError>,
) -> Result<(), S::Error> {
    let (mut scan, mut read) = (history.scan(from, to), 0_u64);
    while let Some(records) = scan.page().await? {
        for record in &records {
            let original = history.original(record).await?;
            let posting = Posting { record, original: original.as_ref() };
            let amount = record.amount().map_err(ChargebackError::from)?;
            if posting.calls() != 0 || amount != PicoUsd::ZERO {
                visit(posting, amount)?;
            }
            read += 1;
            if read.is_multiple_of(PROGRESS_RECORDS) {
                progress(read);
            }
        }
    }
    Ok(())
}
