//! Budgets that count the usage from before they were set.
//!
//! Every call is counted in exactly one way. If it ended before the budget was set, it is in the opening balance, which
//! a node adds up from the cost records. If it was running then, `apply` posts it when it ends. Any later call has a hold.

use std::sync::Arc;

use crate::cost::{Cost, CostBasis};
use crate::ids::{AuditIndex, BudgetId, NodeId, TenantId};
use crate::ledger::{AccountKey, LimitId, Period, limit_of_account};
use crate::limits::FEATURE_LEVEL_DEFAULTS;
use crate::model::{Budget, Measure};
use crate::state::State;
use crate::time::{HOUR_MS, TimestampMs};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EarlierUsage {
    /// The budget's period when it was set. The proposer supplies it, because `apply` has no calendar.
    pub period: Period,
    /// The last audit event before the budget was set.
    pub through: AuditIndex,
    /// The number of opening balances that have been posted.
    pub balances_posted: u64,
    /// Whether all are posted.
    pub is_counted: bool,
}

impl EarlierUsage {
    pub fn requested(period: Period) -> Self {
        Self { period, through: AuditIndex(0), balances_posted: 0, is_counted: false }
    }
}

/// Posts the next opening balances of a budget.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OpeningBalances {
    pub tenant: TenantId,
    pub budget: BudgetId,
    /// What the proposer read. The command is rejected if it has changed, so no balance is posted twice.
    pub earlier: EarlierUsage,
    /// The amount to add for each subject. Units: those of the budget's measure.
    pub balances: Vec<(Arc<str>, i128)>,
    pub is_last: bool,
    /// With the last balances of a budget of money: how all of them divide by basis.
    pub shares: Vec<OpeningShare>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct OpeningShare {
    pub basis: CostBasis,
    /// Units: pico-USD. Balances are posted as reported, and shares move them from there, so these add up to zero.
    pub amount: i128,
    pub calls: i64,
}

impl Budget {
    pub fn account(&self, subject: Arc<str>, start: TimestampMs) -> AccountKey {
        AccountKey { tenant: self.tenant.clone(), limit: LimitId::Budget(self.id.clone()), subject, start }
    }

    /// Whether opening balances remain to be posted.
    pub fn is_counting(&self) -> bool {
        self.earlier.is_some_and(|earlier| !earlier.is_counted)
    }
}

impl Cost {
    /// Returns what the call takes of a limit with this measure.
    pub fn counted_as(&self, measure: Measure) -> i128 {
        match measure {
            Measure::Cost => self.total().unwrap_or_default().0,
            Measure::Tokens => self.usage().tokens().map_or(0, i128::from),
            Measure::Calls => 1,
        }
    }
}

impl State {
    /// Returns the budgets of all tenants whose opening balances remain to be posted.
    pub fn counting_budgets(&self) -> impl Iterator<Item = &Budget> {
        self.lookup.counting_budgets.iter().filter_map(|key| Some(&self.budgets.get(key)?.value))
    }

    /// Whether the accounts under the budget's id, which may be a deleted budget's, leave room for those of `period`.
    pub fn can_open_period(&self, budget: &Budget, period: Period) -> bool {
        let first = budget.account("".into(), TimestampMs(0));
        let accounts = self.ledger.accounts.range(first.clone()..);
        accounts
            .take_while(|(key, _)| key.tenant == first.tenant && key.limit == first.limit)
            .map(|(key, account)| Period { start: key.start, end: account.end })
            .all(|other| other == period || other.end <= period.start || other.start >= period.end)
    }

    /// Whether a call of the node may have been planned before one of the tenant's budgets that count earlier usage.
    pub fn may_predate_budget(&self, tenant: &TenantId, node: NodeId) -> bool {
        // A call is planned before it waits for allowances, and on a state that may lag.
        let settled =
            self.ledger.settled_through.get(&node).filter(|_| self.feature_level() >= FEATURE_LEVEL_DEFAULTS);
        let since = TimestampMs(settled.map_or(0, |at| at.0.saturating_sub(HOUR_MS)));
        let next = self.lookup.budgets_with_earlier.get_next(&(tenant.clone(), since, None));
        next.is_some_and(|(of, ..)| of == tenant)
    }

    /// Since release 37 a budget lends while it counts, so that no call is refused for what it may have spent.
    pub(super) fn awaits_opening_balance(&self, key: &AccountKey) -> bool {
        if self.feature_level() >= FEATURE_LEVEL_DEFAULTS {
            return false;
        }
        let LimitId::Budget(id) = &key.limit else { return false };
        let id = (key.tenant.clone(), id.clone());
        let earlier = || self.budgets.get(&id)?.value.earlier;
        self.lookup.counting_budgets.contains(&id) && earlier().is_some_and(|of| of.period.start == key.start)
    }

    /// Adds an amount of either sign that no allowance covers, and returns by how much the account changed. `None` if
    /// the account does not exist and cannot be opened until `end`.
    pub fn adjust_posted(&mut self, key: &AccountKey, end: TimestampMs, amount: i128) -> Option<i128> {
        if !self.ledger.accounts.contains_key(key) {
            let kind = limit_of_account(self, key).filter(|_| amount > 0)?.period;
            let level = self.feature_level();
            self.ledger.open(key, Period { start: key.start, end }, kind, self.log_time, level)?;
        }
        if amount < 0 {
            return Some(-self.refund_posted(key, amount.saturating_neg()));
        }
        let account = self.ledger.accounts.get_mut(key)?;
        let added = amount.min(i128::MAX.saturating_sub(account.posted));
        account.posted += added;
        account.overrun = account.overrun.max(account.taken().saturating_sub(account.ceiling));
        Some(added)
    }
}
