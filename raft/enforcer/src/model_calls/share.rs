//! Divides the end of a budget, so that one request does not hold all of it while the others time out.

use std::collections::BTreeSet;

use only1mcp_domain::ledger::{AccountKey, Limit, headroom};
use only1mcp_domain::model::{Measure, PeriodKind};

/// How many requests should fit into the remainder of a crowded account.
const SHARES: u8 = 4;

/// What a request has met in the queue. It only grows, so that a new plan fits what was reserved for an earlier one.
#[derive(Default)]
pub(crate) struct Crowding {
    /// The accounts for which other requests have waited too.
    pub(super) accounts: BTreeSet<AccountKey>,
    pub(super) is_overdue: bool,
}

/// The part of an account's remainder that one request should hold.
#[derive(Clone, Copy)]
pub(super) struct Share {
    pub(super) amount: i128,
    /// Whether it also applies to a request that fits the remainder.
    pub(super) is_forced: bool,
}

impl Share {
    /// Returns `None` for a rate limit, whose remainder is renewed before a request times out.
    pub(super) fn of(
        crowding: Option<&Crowding>,
        account: &AccountKey,
        limit: &Limit,
        left: i128,
    ) -> Option<Self> {
        let usable = if limit.measure == Measure::Cost { left - headroom(left) } else { left };
        let share = match crowding.filter(|crowding| crowding.accounts.contains(account)) {
            Some(crowding) => Self { amount: usable / i128::from(SHARES), is_forced: crowding.is_overdue },
            None => Self { amount: usable, is_forced: false },
        };
        (limit.period != PeriodKind::Minute).then_some(share)
    }

    /// Returns the output that a request keeps even if its input alone exceeds its share.
    pub(super) fn output_min(output: u64) -> u64 {
        output / u64::from(SHARES)
    }
}
