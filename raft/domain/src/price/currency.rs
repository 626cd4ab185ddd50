//! Currencies and their exchange rates.

use crate::ids::TenantId;
use crate::limits;
use crate::limits::EXCHANGE_RATE_MAX;
use crate::lookup::Lifetime;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::money::Exact;
use crate::price::{Problem, ValidationError};
use crate::records::{CountBound, Keyed, Record, texts};
use crate::time::TimestampMs;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("is not three capital letters, such as EUR")]
pub struct CurrencyError;

/// A currency: three capital letters. Prices in a currency other than USD need an [`ExchangeRate`].
/// Source: the form of ISO 4217. Only those with an exchange rate can be used.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Currency([u8; 3]);

impl Currency {
    pub const USD: Self = Self(*b"USD");

    pub fn parse(text: &str) -> Result<Self, CurrencyError> {
        let letters: [u8; 3] = text.as_bytes().try_into().map_err(|_| CurrencyError)?;
        if letters.iter().all(u8::is_ascii_uppercase) { Ok(Self(letters)) } else { Err(CurrencyError) }
    }
}

impl std::fmt::Display for Currency {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(std::str::from_utf8(&self.0).unwrap_or_default())
    }
}

impl std::fmt::Debug for Currency {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{self}")
    }
}

/// The currency of a price other than USD, and the rate at which a cost was converted from it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Exchange {
    pub currency: Currency,
    pub usd_per_unit: Exact,
}

/// The value in USD of one unit of a currency from a certain time on, for all tenants.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExchangeRate {
    pub currency: Currency,
    pub usd_per_unit: Exact,
    pub valid_from: TimestampMs,
    /// Set by `apply`.
    pub version: u64,
}

impl ExchangeRate {
    pub fn validate(&self) -> Result<(), ValidationError> {
        let fault = |field: &str, problem| Err(ValidationError::new(field, problem));
        if self.currency == Currency::USD {
            return fault("currency", Problem::Usd);
        }
        if self.usd_per_unit.is_zero() {
            return fault("usd_per_unit", Problem::Zero);
        }
        if self.usd_per_unit > Exact::from(EXCHANGE_RATE_MAX) {
            return fault("usd_per_unit", Problem::TooLarge { max: EXCHANGE_RATE_MAX });
        }
        Ok(())
    }
}

static SYSTEM: std::sync::LazyLock<TenantId> = std::sync::LazyLock::new(TenantId::system);

impl Keyed for ExchangeRate {
    type Key = (Currency, TimestampMs);

    fn key(&self) -> Self::Key {
        (self.currency, self.valid_from)
    }

    fn tenant(&self) -> &TenantId {
        &SYSTEM
    }
}

impl Record for ExchangeRate {
    const INFO: KindInfo = KindInfo::new("exchange_rate", "exchange rate")
        .summary("Converts other currencies to USD. Rates belong to the tenant system.")
        .listed(KindGroup::Costs, 50)
        .columns("usd_per_unit valid_from")
        .impact(ReplayImpact::None);
    const BOUND: CountBound = (limits::rates_max, "exchange rates");

    fn size_bytes(&self) -> usize {
        texts([self.currency.to_string(), self.usd_per_unit.to_string()])
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime::UntilSuperseded {
            subject: self.currency.to_string(),
            valid_from: self.valid_from,
            kept_from_level: limits::RELEASE_36,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(currency: &str, usd: &str) -> Option<Problem> {
        let rate = ExchangeRate {
            currency: Currency::parse(currency).unwrap(),
            usd_per_unit: Exact::parse(usd).unwrap(),
            valid_from: TimestampMs(0),
            version: 0,
        };
        rate.validate().err().map(|fault| fault.problem)
    }

    #[test]
    fn currency_is_three_capital_letters() {
        assert_eq!(Currency::parse("EUR").unwrap().to_string(), "EUR");
        for text in ["", "EU", "EURO", "eur", "E1R", "€", "US "] {
            assert_eq!(Currency::parse(text), Err(CurrencyError), "{text}");
        }
    }

    #[test]
    fn exchange_rate_max() {
        assert_eq!(problem("EUR", "1.08"), None);
        assert_eq!(problem("USD", "1"), Some(Problem::Usd));
        assert_eq!(problem("EUR", "0"), Some(Problem::Zero));
        assert_eq!(problem("EUR", "1000000"), None);
        assert_eq!(problem("EUR", "1000000.1"), Some(Problem::TooLarge { max: EXCHANGE_RATE_MAX }));
    }
}
