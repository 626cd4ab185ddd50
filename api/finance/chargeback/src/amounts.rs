//! Converts costs to the statement's currency, and rounds them so that every sum holds.
//!
//! Units: amounts are whole numbers of 10^-12 of the currency.

use std::cmp::Reverse;
use std::num::NonZeroU128;

use only1mcp_domain::cost::PricedLine;
use only1mcp_domain::money::{Exact, Overflow, PICO_PLACES, PicoUsd, mul_div_ceil};
use only1mcp_domain::price::Currency;

use crate::error::ChargebackError;

/// The currencies whose minor unit is not a hundredth. Source: ISO 4217.
const WHOLE: [&str; 16] = [
    "BIF", "CLP", "DJF", "GNF", "ISK", "JPY", "KMF", "KRW", "PYG", "RWF", "UGX", "VND", "VUV", "XAF", "XOF",
    "XPF",
];
const THOUSANDTHS: [&str; 7] = ["BHD", "IQD", "JOD", "KWD", "LYD", "OMR", "TND"];

/// An exchange rate and a markup.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Rates {
    usd_per_unit: Exact,
    markup_percent: Exact,
}

impl Rates {
    pub(crate) fn parse(usd_per_unit: &str, markup_percent: &str) -> Result<Self, ChargebackError> {
        let number = |text| Exact::parse(text).map_err(ChargebackError::malformed);
        Ok(Self { usd_per_unit: number(usd_per_unit)?, markup_percent: number(markup_percent)? })
    }

    /// Returns the cost in the currency, and the markup on it. The part `own` is not converted.
    pub(crate) fn apply(self, cost: PicoUsd, own: OwnCurrency) -> Result<(i128, i128), Overflow> {
        let Self { usd_per_unit: rate, markup_percent: percent } = self;
        let amount = sum([converted(cost.checked_sub(own.cost)?, rate)?, own.amount])?;
        Ok((amount, scaled(amount, percent.digits(), ten_to(percent.scale() + 2)?)?))
    }
}

/// The part of a cost that was priced in the statement's currency.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct OwnCurrency {
    cost: PicoUsd,
    /// In the currency.
    amount: i128,
}

impl OwnCurrency {
    pub(crate) fn of(parts: &[PricedLine], currency: &str) -> Result<Self, Overflow> {
        parts.iter().try_fold(Self::default(), |own, part| {
            let Some(exchange) = part.exchange.filter(|of| Currency::parse(currency) == Ok(of.currency))
            else {
                return Ok(own);
            };
            own.plus(Self { cost: part.pico_usd, amount: converted(part.pico_usd, exchange.usd_per_unit)? })
        })
    }

    pub(crate) fn plus(self, other: Self) -> Result<Self, Overflow> {
        Ok(Self { cost: self.cost.checked_add(other.cost)?, amount: sum([self.amount, other.amount])? })
    }
}

fn ten_to(places: u8) -> Result<u128, Overflow> {
    10_u128.checked_pow(places.into()).ok_or(Overflow)
}

fn converted(cost: PicoUsd, usd_per_unit: Exact) -> Result<i128, Overflow> {
    scaled(cost.0, ten_to(usd_per_unit.scale())?, usd_per_unit.digits())
}

/// Rounds away from zero, so that a full refund cancels its charge.
fn scaled(amount: i128, times: u128, over: u128) -> Result<i128, Overflow> {
    let magnitude = mul_div_ceil(amount.unsigned_abs(), times, NonZeroU128::new(over).ok_or(Overflow)?)?;
    Ok(i128::try_from(magnitude).map_err(|_| Overflow)? * amount.signum())
}

pub(crate) fn sum(amounts: impl IntoIterator<Item = i128>) -> Result<i128, Overflow> {
    amounts.into_iter().try_fold(0_i128, i128::checked_add).ok_or(Overflow)
}

/// The smallest unit of a currency.
#[derive(Clone, Copy)]
pub(crate) struct MinorUnit {
    places: u8,
}

impl MinorUnit {
    pub(crate) fn of(currency: &str) -> Self {
        let places = match currency {
            _ if WHOLE.contains(&currency) => 0,
            _ if THOUSANDTHS.contains(&currency) => 3,
            _ => 2,
        };
        Self { places }
    }

    pub(crate) fn text(self, amount: i128) -> String {
        PicoUsd(amount).rounded(self.places)
    }

    /// Rounds the sum of the amounts half to even, and each of them so that they add up to that.
    pub(crate) fn round_together(self, exact: &[i128]) -> Result<Vec<i128>, Overflow> {
        let total = PicoUsd::parse(&self.text(sum(exact.iter().copied())?)).map_err(|_| Overflow)?;
        self.apportion(exact, total.0)
    }

    /// Rounds each amount down or up so that they add up to `total`, which is their sum rounded down or up. Those with
    /// the largest remainders are rounded up. Unlike a split by weights, it allows amounts of both signs.
    pub(crate) fn apportion(self, exact: &[i128], total: i128) -> Result<Vec<i128>, Overflow> {
        let unit = 10_i128.pow((PICO_PLACES - self.places).into());
        let down =
            |amount: &i128| Some((amount.checked_sub(amount.rem_euclid(unit))?, amount.rem_euclid(unit)));
        let mut shares: Vec<(i128, i128)> = exact.iter().map(down).collect::<Option<_>>().ok_or(Overflow)?;
        let mut missing = total.checked_sub(sum(shares.iter().map(|(share, _)| *share))?).ok_or(Overflow)?;
        let mut by_remainder: Vec<&mut (i128, i128)> = shares.iter_mut().collect();
        by_remainder.sort_by_key(|(_, remainder)| Reverse(*remainder));
        for (share, _) in by_remainder {
            if missing > 0 {
                *share = share.checked_add(unit).ok_or(Overflow)?;
                missing -= unit;
            }
        }
        Ok(shares.into_iter().map(|(share, _)| share).collect())
    }
}
