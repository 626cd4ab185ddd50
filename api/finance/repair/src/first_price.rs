//! Gives usage that had no price at its call the first price that was set for it. Usage that had one keeps it.
//!
//! A price whose author chose its start does not apply before that start.

use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::cost::{Cost, CostBasis, CostRecord, PricedLine};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::price::{ExchangeRate, FREE_CALLS, PriceBook, PriceEntry, QuoteLine, QuoteRate};
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;

use crate::balance::{Balance, Prices};
use crate::reprice::{Quoted, Repricer, prices_of, set_price};
use crate::source::RepairSource;
use crate::summary::Skip;

/// The prices that followed the calls.
pub(crate) struct LaterPrices {
    /// In this book, the first exchange rate of a currency applies to all earlier times.
    book: PriceBook,
    /// The present. A price that was just set can begin shortly after log time.
    now: TimestampMs,
}

impl LaterPrices {
    pub(crate) fn new(state: &State, tenant: &TenantId, mut book: PriceBook) -> Self {
        for rate in first_rates(state) {
            book.add_rate(ExchangeRate { valid_from: TimestampMs(0), ..rate.value.clone() });
        }
        let system = TenantId::system();
        let prices = of_tenant(&state.prices, tenant).chain(of_tenant(&state.prices, &system));
        let starts = prices.filter(|price| is_undated(price)).map(|price| price.valid_from);
        Self { book, now: starts.fold(state.log_time, Ord::max) }
    }
}

/// Returns the first exchange rate of each currency, if it has begun.
pub(crate) fn first_rates(state: &State) -> impl Iterator<Item = &Versioned<ExchangeRate>> {
    let mut last = None;
    let first = state
        .rates
        .values()
        .filter(move |rate| last.replace(rate.value.currency) != Some(rate.value.currency));
    first.filter(|rate| rate.value.valid_from <= state.log_time)
}

fn is_undated(price: &PriceEntry) -> bool {
    price.validity.is_dated == Some(false)
}

/// Returns the rate or its upper bound, unless that is the built-in price of free calls.
fn set_rate(line: &QuoteLine) -> Option<&QuoteRate> {
    line.rate.as_ref().filter(|rate| rate.price.as_str() != FREE_CALLS || !rate.steps.is_empty())
}

impl<S: RepairSource> Repricer<'_, S> {
    /// Returns the balance of a call in which only the usage without a price is charged anew.
    pub(crate) async fn price_first(
        &mut self,
        record: &CostRecord,
        now: &Balance,
    ) -> Result<Result<Balance, Skip>, S::Error> {
        let is_unpriced = now.basis == Some(CostBasis::Unpriced) && !now.is_refunded;
        let Some(cost) = record.cost.as_deref().filter(|_| is_unpriced) else {
            return Ok(Err(Skip::Unchanged));
        };
        let (_, quoted) = self.quote_at_start(record, cost, now).await?;
        Ok(quoted.and_then(|quoted| with_missing_lines(cost, now, quoted)))
    }

    /// Completes the quote of a call that began at `at`. `charged` are the lines that it has now.
    pub(crate) fn complete(&self, quoted: &mut Quoted, cost: &Cost, charged: &[PricedLine], at: TimestampMs) {
        if cost.basis() != CostBasis::Unpriced {
            return;
        }
        // A price that has completed the call comes first, because it may have ended since.
        let prices = charged.iter().filter_map(|line| {
            self.state.price_version(self.tenant, line.price.as_ref()?, line.price_version)
        });
        let completed_at = prices.map(|price| price.value.valid_from).filter(|from| *from > at).max();
        let ends = completed_at.into_iter().chain([self.later.now]);
        for (later, model) in ends.flat_map(|until| self.quotes_between(cost, at, until).into_iter().rev()) {
            let lines = &mut quoted.0.lines;
            let has_none = lines.iter().all(|line| set_rate(line).is_none());
            let is_missing = |new: &QuoteLine| has_none || lines.iter().any(|old| improves(old, new));
            let missing: Vec<QuoteLine> = later.lines.into_iter().filter(is_missing).collect();
            let mut prices = missing.iter().filter_map(|line| self.price_of(line));
            if prices.any(|price| price.valid_from > at && !is_undated(price)) {
                return;
            }
            lines.retain(|old| missing.iter().all(|new| new.meter != old.meter));
            lines.extend(missing);
            lines.sort_by_key(|line| line.meter);
            quoted.1 = quoted.1.take().or(model);
        }
    }

    /// Returns a quote for each version of the call's prices, from `until` back to `at` or to a time without any.
    fn quotes_between(&self, cost: &Cost, at: TimestampMs, mut until: TimestampMs) -> Vec<Quoted> {
        let (used, mut all) = (self.used.of(self.tenant, cost.month), Vec::new());
        while let Some(quoted) = self.later.book.quote_recorded(self.tenant, cost, &used, until.max(at))
            && let Some(from) =
                quoted.0.lines.iter().filter_map(|line| Some(self.price_of(line)?.valid_from)).max()
        {
            all.push(quoted);
            if from <= at || from > until {
                break;
            }
            until = TimestampMs(from.0 - 1);
        }
        all
    }

    fn price_of(&self, line: &QuoteLine) -> Option<&Arc<PriceEntry>> {
        let rate = set_rate(line)?;
        Some(&self.state.price_version(self.tenant, &rate.price, rate.price_version)?.value)
    }
}

fn improves(old: &QuoteLine, new: &QuoteLine) -> bool {
    old.meter == new.meter
        && set_rate(new).is_some()
        && (old.rate.is_none() || (!old.is_priced() && new.is_priced()))
}

fn with_missing_lines(cost: &Cost, now: &Balance, (quote, model): Quoted) -> Result<Balance, Skip> {
    let (Prices { lines: mut missing, discounts }, mut cost) =
        (prices_of(cost, &quote)?, now.applied_to(cost));
    let has_none = cost.lines.iter().all(|line| set_price(line).is_none());
    missing.retain(|new| {
        let old = cost.lines.iter().find(|old| old.meter == new.meter && old.price.is_none());
        match set_price(new) {
            Some(_) => has_none || old.is_some(),
            // An upper bound is better than nothing.
            None => new.pico_usd.0 > 0 && old.is_some_and(|old| old.pico_usd.0 == 0),
        }
    });
    if missing.is_empty() {
        return Err(Skip::NoPrice);
    }
    cost.lines.retain(|old| missing.iter().all(|new| new.meter != old.meter));
    cost.lines.extend(missing);
    cost.lines.sort_by_key(|line| line.meter);
    let (amount, basis) = (cost.total().map_err(|_| Skip::NoPrice)?, Some(cost.basis()));
    Ok(Balance { amount, basis, prices: Some(Prices { lines: cost.lines, discounts }), model, ..now.clone() })
}
