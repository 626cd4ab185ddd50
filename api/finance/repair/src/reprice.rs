//! Prices a recorded call by the prices that are now known to have been valid when it began.

use std::collections::BTreeMap;

use only1mcp_domain::State;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::cost::{Cost, CostBasis, CostRecord, MonthUsage, PricedLine};
use only1mcp_domain::ids::{DiscountId, PriceId, TenantId};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::{
    Amounts, DiscountKind, FREE_CALLS, Meter, PriceBook, PriceEntry, Quote, QuoteLine, Validity,
};
use only1mcp_domain::time::TimestampMs;

use crate::balance::{Balance, Prices};
use crate::first_price::LaterPrices;
use crate::source::RepairSource;
use crate::summary::Skip;

/// A record has only the end of its call. The start is looked up if prices changed within this time before it.
const CALL_MS_MAX: u64 = 3_600_000;
/// The audit events that one lookup reads, because the next records need them too.
const EVENTS_AHEAD: u64 = 255;

/// A quote, and the provider and model that it is for if the record names others.
pub(crate) type Quoted = (Quote, Option<(String, String)>);

/// Whether the cost of a call can depend on the earlier calls of its month.
pub(crate) fn depends_on_month(state: &State) -> bool {
    state.prices.values().any(|price| price.value.has_tiers())
        || state.discounts.values().any(|discount| matches!(discount.value.kind, DiscountKind::Volume(_)))
}

pub(crate) struct Repricer<'a, S> {
    source: &'a S,
    pub(crate) state: &'a State,
    pub(crate) tenant: &'a TenantId,
    book: PriceBook,
    pub(crate) later: LaterPrices,
    /// The usage of the calls so far, for tiers and volume discounts.
    pub(crate) used: MonthUsage,
    has_tiers: bool,
    /// `used` lacks the calls before this time.
    counted_from: TimestampMs,
    /// By audit index; 0 if the event has expired.
    durations_ms: BTreeMap<u64, u64>,
}

impl<'a, S: RepairSource> Repricer<'a, S> {
    pub(crate) fn new(
        source: &'a S,
        state: &'a State,
        tenant: &'a TenantId,
        counted_from: TimestampMs,
    ) -> Self {
        let book = PriceBook::of(state);
        Self {
            source,
            state,
            tenant,
            later: LaterPrices::new(state, tenant, book.clone()),
            book,
            used: MonthUsage::default(),
            has_tiers: state.prices.values().any(|price| price.value.has_tiers()),
            counted_from,
            durations_ms: BTreeMap::new(),
        }
    }

    /// Must see every call from the start of the month, each after it was repriced.
    pub(crate) fn count(&mut self, cost: &Cost, at: TimestampMs) {
        // A call counts under the price that should have applied to it.
        let mut quote = self.has_tiers.then(|| self.quote(cost, at)).flatten();
        quote.iter_mut().for_each(|quoted| self.complete(quoted, cost, &cost.lines, at));
        let lines = quote.iter().flat_map(|(quote, _)| &quote.lines);
        let prices = lines
            .filter_map(|line| line.rate.as_ref().map(|rate| (line.meter, &rate.price, rate.price_version)));
        for (scope, used) in self.state.usage_by_scope(self.tenant, cost, prices) {
            self.used.add((self.tenant.clone(), cost.month, scope), &used);
        }
    }

    pub(crate) async fn reprice(
        &mut self,
        record: &CostRecord,
        now: &Balance,
    ) -> Result<Result<Balance, Skip>, S::Error> {
        let Some(cost) = record.cost.as_deref() else { return Ok(Err(Skip::NoCall)) };
        if now.is_refunded {
            return Ok(Err(Skip::Refunded));
        }
        let (at, quoted) = self.quote_at_start(record, cost, now).await?;
        Ok(quoted.and_then(|(quote, model)| Ok(Balance { model, ..self.balance(cost, now, &quote, at)? })))
    }

    /// Returns when a call began, and the prices of that time. What they leave unpriced has its first price.
    pub(crate) async fn quote_at_start(
        &mut self,
        record: &CostRecord,
        cost: &Cost,
        now: &Balance,
    ) -> Result<(TimestampMs, Result<Quoted, Skip>), S::Error> {
        let before = |ms: u64| TimestampMs(record.observed_at.0.saturating_sub(ms));
        let (mut at, mut quote) = (before(0), self.quote(cost, before(0)));
        if quote != self.quote(cost, before(CALL_MS_MAX)) {
            at = before(self.duration_ms(record.audit_index.0).await?);
            quote = self.quote(cost, at);
        }
        let Some(mut quoted) = quote else {
            return Ok((
                at,
                Err(if cost.kind == ItemKind::Model { Skip::VariantUnknown } else { Skip::NoPrice }),
            ));
        };
        self.complete(&mut quoted, cost, now.prices.as_ref().map_or(&cost.lines, |of| &of.lines), at);
        // Content outside a call costs only its tokens.
        quoted.0.lines.retain(|line| line.meter == Meter::Output || !cost.delivered);
        Ok((at, Ok(quoted)))
    }

    fn quote(&self, cost: &Cost, at: TimestampMs) -> Option<Quoted> {
        self.book.quote_recorded(self.tenant, cost, &self.used.of(self.tenant, cost.month), at)
    }

    async fn duration_ms(&mut self, index: u64) -> Result<u64, S::Error> {
        if !self.durations_ms.contains_key(&index) {
            let last = index.saturating_add(EVENTS_AHEAD).min(self.state.chain.index.0);
            self.durations_ms = self.source.durations_ms(index, last).await?;
        }
        Ok(self.durations_ms.get(&index).copied().unwrap_or(0))
    }

    fn balance(&self, cost: &Cost, now: &Balance, quote: &Quote, at: TimestampMs) -> Result<Balance, Skip> {
        let original = Prices { lines: cost.lines.clone(), discounts: cost.discounts.clone() };
        let (current, mut new) = (now.prices.as_ref().unwrap_or(&original), prices_of(cost, quote)?);
        // Nodes knew the month's usage with a delay, so the same prices can give another amount near a tier.
        // The new one is exact only if the call's usage and all earlier records of its month are known.
        let is_exact = !cost.at_hold && cost.month >= self.counted_from;
        let agrees_with =
            |old: &Prices| have_same_versions(&new, old) && (!is_exact || sum(&new) == sum(old));
        if agrees_with(current) {
            let lacks_price = now.basis == Some(CostBasis::Unpriced);
            return Err(if lacks_price { Skip::NoPrice } else { Skip::Unchanged });
        }
        if self.was_overwritten(current, &new, at) {
            return Err(Skip::PriceOverwritten);
        }
        if agrees_with(&original) {
            new = original;
        } else if cost.lines.iter().any(|line| has_lost_its_price(line, &new)) {
            return Err(Skip::NoPrice);
        }
        let repriced = Cost { lines: new.lines.clone(), ..cost.clone() };
        let amount = repriced.total().map_err(|_| Skip::NoPrice)?;
        Ok(Balance { amount, basis: Some(repriced.basis()), prices: Some(new), ..now.clone() })
    }

    /// Whether a price or discount of the call now begins after it and has no predecessor. Setting one again did that
    /// before release 0.36, and does not mean that the call was charged wrongly.
    fn was_overwritten(&self, current: &Prices, new: &Prices, at: TimestampMs) -> bool {
        let owners = || [self.tenant.clone(), TenantId::system()].into_iter();
        let price = |id: &PriceId| {
            owners().find_map(|of| self.state.prices.get(&(of, id.clone()))).map(|one| &*one.value)
        };
        let discount = |id: &DiscountId| {
            owners().find_map(|of| self.state.discounts.get(&(of, id.clone()))).map(|one| &*one.value)
        };
        let is_later = |from: TimestampMs, validity: Validity| from > at && validity.is_dated.is_none();
        let has_lost_price = current.lines.iter().any(|line| {
            let successor = price_of(new, line.meter).and_then(price);
            let is_continued = |old: &PriceEntry| {
                successor.is_some_and(|new| (&new.tenant, &new.subject) == (&old.tenant, &old.subject))
            };
            line.price
                .as_ref()
                .and_then(price)
                .is_some_and(|old| is_later(old.valid_from, old.validity) && !is_continued(old))
        });
        has_lost_price
            || current.discounts.iter().filter_map(|(id, _)| discount(id)).any(|old| {
                let mut others = new.discounts.iter().filter_map(|(id, _)| discount(id));
                let kind = std::mem::discriminant(&old.kind);
                is_later(old.valid_from, old.validity)
                    && !others
                        .any(|new| new.tenant == old.tenant && std::mem::discriminant(&new.kind) == kind)
            })
    }
}

/// The built-in price of free calls only stands for a missing one.
pub(crate) fn set_price(line: &PricedLine) -> Option<&PriceId> {
    line.price.as_ref().filter(|id| id.as_str() != FREE_CALLS || line.pico_usd.0 > 0)
}

fn price_of(prices: &Prices, meter: Meter) -> Option<&PriceId> {
    prices.lines.iter().find(|line| line.meter == meter).and_then(set_price)
}

/// Whether a charge would be dropped for lack of a price, and not because its own price was corrected.
fn has_lost_its_price(line: &PricedLine, new: &Prices) -> bool {
    let is_corrected = new.lines.iter().any(|other| other.price.is_some() && other.price == line.price)
        && new.lines.iter().all(|other| other.meter != line.meter || other.price.is_some());
    line.pico_usd.0 > 0 && price_of(new, line.meter).is_none() && !is_corrected
}

fn sum(prices: &Prices) -> i128 {
    prices.lines.iter().map(|line| line.pico_usd.0).fold(0, i128::saturating_add)
}

fn have_same_versions(one: &Prices, other: &Prices) -> bool {
    let version = |line: &PricedLine| {
        Some((line.meter, set_price(line)?.clone(), line.price_version, line.exchange_version))
    };
    one.discounts == other.discounts
        && one.lines.iter().filter_map(version).eq(other.lines.iter().filter_map(version))
}

pub(crate) fn prices_of(cost: &Cost, quote: &Quote) -> Result<Prices, Skip> {
    let (recorded, mut quote) = (cost.usage(), quote.clone());
    // A free call that was recorded for a token budget has no lines.
    let has_run = cost.estimated || recorded.iter().any(|(_, units)| units > 0);
    quote.lines.retain(|line| line.rate.is_some() || !is_from_price(cost, line.meter));
    for line in quote.lines.iter_mut().filter(|line| recorded.get(line.meter).is_none()) {
        if has_run
            && line.meter != Meter::Call
            && line.rate.as_ref().is_none_or(|rate| !rate.steps.is_empty())
        {
            return Err(Skip::UsageUnknown);
        }
        line.bound = Some(u64::from(has_run && line.meter == Meter::Call));
    }
    // Without usage, a quote charges its bounds with the discounts of a hold.
    let usage = if cost.at_hold { Amounts::default() } else { quote.bounds() };
    let costed = quote.cost(&usage).map_err(|_| Skip::NoPrice)?;
    let line = |line: &QuoteLine| {
        let priced = costed.lines.iter().find(|priced| priced.meter == line.meter);
        PricedLine::of(line, line.bound.unwrap_or(0), priced.map_or(PicoUsd::ZERO, |priced| priced.pico_usd))
    };
    Ok(Prices { lines: quote.lines.iter().map(line).collect(), discounts: quote.discounts.versions() })
}

/// Whether a meter was recorded because a price named it. If none does any more, it leaves nothing unpriced.
fn is_from_price(cost: &Cost, meter: Meter) -> bool {
    (meter.is_counted() || (cost.metering.is_none() && cost.kind != ItemKind::Model))
        && cost.lines.iter().any(|line| line.meter == meter && line.price.is_some())
}
