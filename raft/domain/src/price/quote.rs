//! The price of one call, which is fixed before it is sent and stored in its hold.

use std::sync::Arc;

use crate::cost::UsedBefore;
use crate::ids::PriceId;
use crate::money::Exact;
use crate::price::model_rate::Rate;
use crate::price::{Amounts, Currency, Discounts, Exchange, Meter, Metering, PriceEntry, UsageSource};

/// The price of one call. It is complete: with the usage it gives the cost.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Quote {
    /// Every meter that the call uses, each once, in the order of the meters.
    pub lines: Vec<QuoteLine>,
    pub discounts: Discounts,
    /// What the tenant had used this month before the call, as far as the node that took the hold knew.
    pub used_before: Amounts,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuoteLine {
    pub meter: Meter,
    /// The most that the call can use. Never `None` under a hard limit on cost.
    pub bound: Option<u64>,
    /// `None` if there is no price. Never under a hard limit on cost.
    pub rate: Option<QuoteRate>,
}

/// The price of one meter's units. A free meter has no steps.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuoteRate {
    pub price: PriceId,
    pub price_version: u64,
    pub unit: u64,
    /// The price tiers, ascending, without those that ended before the call.
    pub steps: Vec<Step>,
    pub usd_per_unit: Exact,
    /// 0 for USD.
    pub exchange_version: u64,
    /// `None` for USD, and before release 36.
    pub currency: Option<Currency>,
    /// The rate is unknown, and this is an upper bound. Never set in a held quote.
    pub is_bound: bool,
}

impl QuoteLine {
    pub fn is_priced(&self) -> bool {
        self.rate.as_ref().is_some_and(|rate| !rate.is_bound)
    }
}

impl QuoteRate {
    pub fn exchange(&self) -> Option<Exchange> {
        Some(Exchange { currency: self.currency?, usd_per_unit: self.usd_per_unit })
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Step {
    pub from: u64,
    pub price: Exact,
}

/// Why a call under a hard limit on cost cannot be sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum QuoteError {
    #[error("there is no price for {meter}")]
    NoPrice { meter: Meter },
    #[error("there is no bound on {meter}")]
    NoBound { meter: Meter },
    #[error("there is no exchange rate for {currency}")]
    NoRate { currency: Currency },
    #[error(
        "servers may read this URI as resources with different meterings: write it as the server lists it"
    )]
    AmbiguousMetering,
}

impl QuoteError {
    /// The public code of the refusal.
    pub fn code(self) -> &'static str {
        match self {
            Self::NoPrice { .. } | Self::NoRate { .. } | Self::AmbiguousMetering => "no_price",
            Self::NoBound { .. } => "no_bound",
        }
    }
}

/// The records that the price book found for one call.
pub(super) struct ApplicableRecords<'a> {
    pub metering: Option<&'a Metering>,
    pub tool: Option<&'a Arc<PriceEntry>>,
    pub model: Option<&'a Arc<PriceEntry>>,
    pub discounts: Discounts,
    pub used_before: &'a UsedBefore,
    pub raised: Amounts,
}

impl Quote {
    /// Makes the quote. If both the tool and its model have a price for a meter, the tool's applies, because it is more
    /// specific.
    ///
    /// The meters of a call are those that its metering reads, those that the tool's own price names, and those that
    /// the gateway counts and the model's price names. If `hard` is true, each must have a price and a bound, and there
    /// must be at least one. Otherwise a meter without a price costs nothing, and one without a bound holds nothing.
    pub(super) fn resolve(
        found: ApplicableRecords<'_>,
        in_usd: impl Fn(&Arc<PriceEntry>, Rate) -> Result<QuoteRate, QuoteError>,
        hard: bool,
    ) -> Result<Self, QuoteError> {
        let mut lines = Vec::new();
        for meter in Meter::ALL.into_iter().filter(|meter| found.uses(*meter)) {
            let rate = match found.price(meter) {
                None => Err(QuoteError::NoPrice { meter }),
                Some(entry) => {
                    let rate =
                        found.used_before.rate(entry, meter, |used| Rate::of(&entry.lines, meter, used));
                    in_usd(entry, rate.unwrap_or(Rate::FREE))
                }
            };
            let bound = found.bound(meter);
            if hard && bound.is_none() {
                // A missing price is reported first: without one a bound is of no use.
                return Err(rate.err().unwrap_or(QuoteError::NoBound { meter }));
            }
            let rate = if hard { Some(rate?) } else { rate.ok() };
            lines.push(QuoteLine { meter, bound, rate });
        }
        if hard && lines.is_empty() {
            return Err(QuoteError::NoPrice { meter: Meter::Call });
        }
        Ok(Self { lines, discounts: found.discounts, used_before: found.used_before.all })
    }

    /// Returns the bounds of the call's usage, where there are any.
    pub fn bounds(&self) -> Amounts {
        let bounded = self.lines.iter().filter_map(|line| Some((line.meter, line.bound?)));
        bounded.fold(Amounts::default(), |bounds, (meter, units)| bounds.with(meter, units))
    }
}

impl ApplicableRecords<'_> {
    fn price(&self, meter: Meter) -> Option<&Arc<PriceEntry>> {
        let of = |entry: &Option<&Arc<PriceEntry>>| entry.is_some_and(|entry| entry.prices(meter));
        let tool = self.tool.filter(|_| of(&self.tool));
        let model = self.model.filter(|_| of(&self.model));
        // The presumed price of free calls yields to any price that an administrator set.
        tool.filter(|price| !price.is_presumed()).or(model).or(tool)
    }

    fn source(&self, meter: Meter) -> Option<&UsageSource> {
        self.metering.and_then(|metering| metering.source(meter))
    }

    fn uses(&self, meter: Meter) -> bool {
        self.source(meter).is_some()
            || self.tool.is_some_and(|tool| tool.prices(meter))
            || (meter.is_counted() && self.price(meter).is_some())
    }

    /// Returns the bound of a meter: the declared one, or a higher one that was seen. The number of calls is 1 unless
    /// the response states it.
    fn bound(&self, meter: Meter) -> Option<u64> {
        let declared = self.metering.and_then(|metering| metering.bounds.get(meter));
        let counted = matches!(self.source(meter), None | Some(UsageSource::Counted));
        let declared = declared.or((meter == Meter::Call && counted).then_some(1));
        // Estimated arguments are known before the call.
        let declared =
            declared.or(self.raised.get(meter).filter(|_| meter == Meter::UncachedInput && counted));
        declared.map(|bound| bound.max(self.raised.get(meter).unwrap_or(0)))
    }
}
