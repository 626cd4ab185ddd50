//! Why a month cannot be closed, or its statements cannot be read.

use only1mcp_domain::limits::STATEMENTS_PER_MONTH_MAX;
use only1mcp_domain::money::{Overflow, PicoUsd};

use crate::month::Month;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ChargebackError {
    #[error("{text:?} is not a month: write 2026-11, last-month or this-month")]
    NotAMonth { text: String },
    #[error("{zone:?} is not a known time zone: set one with `ctl statement configure --zone`")]
    UnknownZone { zone: String },
    #[error("{month} has not ended in the time zone {zone}: `ctl statement preview` shows its costs so far")]
    NotEnded { month: Month, zone: String },
    #[error("months are closed in order: close {next} first")]
    NotNext { next: Month },
    #[error("{month} cannot be closed, because the later month {last} is closed: use `ctl cost report`")]
    TooEarly { month: Month, last: Month },
    #[error("{month} is closed: `ctl statement get` writes its statements")]
    Closed { month: Month },
    #[error("{month} is not closed: run `ctl statement close {month}`, or see `ctl statement preview`")]
    Open { month: Month },
    #[error(
        "cost records of {month} have expired, so its statements would be incomplete: close a later month"
    )]
    RecordsExpired { month: Month },
    #[error("the statements of {month} have expired with the retention of compliance events")]
    StatementsExpired { month: Month },
    #[error(
        "{currency} has no exchange rate: an operator sets one with `ctl price rate set {currency} USD_PER_UNIT`"
    )]
    NoRate { currency: String },
    #[error("the month has more than {STATEMENTS_PER_MONTH_MAX} cost centers: use `ctl cost export`")]
    TooManyCostCenters,
    #[error(
        "this node's cost records add up to {records} USD, and its totals to {totals} USD: use another node"
    )]
    LedgerMismatch { records: PicoUsd, totals: PicoUsd },
    #[error("an amount is too large to be counted: check the exchange rate")]
    TooLarge,
    #[error("a statement cannot be read: {detail}")]
    Malformed { detail: String },
}

impl ChargebackError {
    /// Returns the stable public code.
    pub fn code(&self) -> &'static str {
        match self {
            Self::NotAMonth { .. } | Self::UnknownZone { .. } | Self::TooLarge => "INVALID",
            Self::NotEnded { .. } => "MONTH_NOT_ENDED",
            Self::NotNext { .. } | Self::TooEarly { .. } => "MONTH_OUT_OF_ORDER",
            Self::Closed { .. } => "MONTH_CLOSED",
            Self::Open { .. } => "MONTH_OPEN",
            Self::RecordsExpired { .. } | Self::StatementsExpired { .. } => "MONTH_EXPIRED",
            Self::NoRate { .. } => "EXCHANGE_RATE_MISSING",
            Self::TooManyCostCenters => "LIMIT_REACHED",
            Self::LedgerMismatch { .. } => "LEDGER_MISMATCH",
            Self::Malformed { .. } => "INTERNAL",
        }
    }

    pub(crate) fn malformed(detail: impl ToString) -> Self {
        Self::Malformed { detail: detail.to_string() }
    }
}

impl From<Overflow> for ChargebackError {
    fn from(_: Overflow) -> Self {
        Self::TooLarge
    }
}
