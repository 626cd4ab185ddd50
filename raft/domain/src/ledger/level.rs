//! The shares of a budget that are reported when its use reaches them: each once a period, whatever caused it.

use crate::ledger::{AccountKey, LimitId, Period, limit_of_account};
use crate::limits;
use crate::state::State;

/// A share of a limit whose reaching is reported.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Level {
    Notice,
    Warning,
    Exceeded,
}

impl Level {
    pub const ALL: [Self; 3] = [Self::Notice, Self::Warning, Self::Exceeded];

    /// Returns the share in percent of the limit. Source: specification, "Cost Tracking & Chargeback".
    pub fn percent(self) -> u8 {
        match self {
            Self::Notice => 75,
            Self::Warning => 90,
            Self::Exceeded => 100,
        }
    }

    pub fn text(self) -> &'static str {
        match self {
            Self::Notice => "notice",
            Self::Warning => "warning",
            Self::Exceeded => "exceeded",
        }
    }

    fn reached(self, posted: i128, limit: i128) -> bool {
        // Budgets are small enough that this does not overflow. If it saturated, the level would count as reached.
        posted.saturating_mul(100) >= limit.saturating_mul(i128::from(self.percent()))
    }
}

/// A level reached for the first time in its period.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ReachedLevel {
    pub level: Level,
    /// The amount when the level was reached. Units: those of the limit's measure.
    pub posted: i128,
    pub limit: i128,
}

impl State {
    /// Returns the levels that a budget's account has reached and that were not reported yet, lowest first, and marks
    /// them as reported.
    pub fn take_new_levels(&mut self, key: &AccountKey) -> Vec<ReachedLevel> {
        let mut due = self.unreported_levels(key);
        if !self.reports_every_level() {
            due.drain(..due.len().saturating_sub(1));
        }
        if let Some(highest) = due.last()
            && let Some(account) = self.ledger.accounts.get_mut(key)
        {
            account.level = highest.level.percent();
        }
        due
    }

    fn unreported_levels(&self, key: &AccountKey) -> Vec<ReachedLevel> {
        if !matches!(key.limit, LimitId::Budget(_)) {
            return Vec::new();
        }
        let found = self.ledger.accounts.get(key).zip(limit_of_account(self, key));
        let Some((account, limit)) = found else { return Vec::new() };
        let (posted, limit) = (account.posted, limit.amount);
        let due = |level: &Level| level.percent() > account.level && level.reached(posted, limit);
        Level::ALL.into_iter().filter(due).map(|level| ReachedLevel { level, posted, limit }).collect()
    }

    /// Returns the accounts of one limit that have unreported levels, in periods that are not over.
    pub fn accounts_with_new_levels<'a>(
        &'a self,
        limit: &'a AccountKey,
    ) -> impl Iterator<Item = &'a AccountKey> {
        let of = self.ledger.accounts.range(limit.clone()..);
        let of = of.take_while(|(key, _)| key.limit == limit.limit && key.tenant == limit.tenant);
        let open =
            of.filter(|(key, account)| Period { start: key.start, end: account.end }.contains(self.log_time));
        open.map(|(key, _)| key).filter(|key| !self.unreported_levels(key).is_empty())
    }

    /// Whether every level is reported, whatever caused it. Below this feature level only calls report, and only the
    /// highest of several levels reached at once.
    pub fn reports_every_level(&self) -> bool {
        self.feature_level() >= limits::release_7::BUDGET_LEVELS
    }
}
