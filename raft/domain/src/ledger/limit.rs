//! What a limit allows. It is read from the record that sets it and never copied, so a change of the record changes the
//! limit at that log index.

use smol_str::SmolStr;

use crate::ids::TenantId;
use crate::ledger::{AccountKey, LimitId};
use crate::model::{Constraints, Measure, PeriodKind, Quota, RateLimit, RatePeriod};
use crate::state::State;
use crate::time::TimestampMs;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Limit {
    pub measure: Measure,
    /// Units: those of the measure.
    pub amount: i128,
    pub period: PeriodKind,
    /// IANA name. Most are stored inline, because a call reads its limits about ten times.
    pub zone: SmolStr,
    pub hard: bool,
}

const UTC: SmolStr = SmolStr::new_static("UTC");

impl Limit {
    pub(super) fn hard(measure: Measure, amount: impl Into<i128>, period: PeriodKind) -> Self {
        Self { measure, amount: amount.into(), period, zone: UTC, hard: true }
    }

    pub(super) fn of_quota(quota: Quota, measure: Measure, period: PeriodKind) -> Option<Self> {
        match quota {
            Quota::AtMost(max) => Some(Self::hard(measure, max, period)),
            Quota::Unlimited => None,
        }
    }

    pub(super) fn of_requests(constraints: &Constraints) -> Option<Self> {
        let count = constraints.max_requests_per_hour?;
        Some(Self::hard(Measure::Calls, count, PeriodKind::Hour))
    }

    pub(super) fn of_cost(constraints: &Constraints) -> Option<Self> {
        let amount = constraints.cost_limit_daily_pico_usd?;
        Some(Self::hard(Measure::Cost, amount, PeriodKind::Day))
    }

    pub(super) fn of_rate(rate: RateLimit) -> Self {
        let period = match rate.per {
            RatePeriod::Minute => PeriodKind::Minute,
            RatePeriod::Hour => PeriodKind::Hour,
            RatePeriod::Day => PeriodKind::Day,
        };
        Self::hard(Measure::Calls, rate.count, period)
    }
}

/// Returns the limit of an account; `None` if its record was deleted or sets no limit anymore.
pub fn limit_of_account(state: &State, key: &AccountKey) -> Option<Limit> {
    limit_of(state, &key.tenant, &key.limit, &key.subject, key.start)
}

/// `start` is that of the account, which may be lent before its period begins.
pub(super) fn limit_of(
    state: &State,
    tenant: &TenantId,
    limit: &LimitId,
    subject: &str,
    start: TimestampMs,
) -> Option<Limit> {
    let record = || state.tenants.get(tenant).map(|record| &record.value);
    let role = |id| crate::lookup::role(state, tenant, id).map(|role| &role.constraints);
    let grant = |id: &crate::ids::GrantId| {
        state.grants.get(&(tenant.clone(), id.clone())).map(|record| &record.value.conditions)
    };
    match limit {
        LimitId::Budget(id) => {
            let budget = &state.budgets.get(&(tenant.clone(), id.clone()))?.value;
            Some(Limit {
                measure: budget.measure,
                amount: state.amount_at(budget, subject, start.max(state.log_time)),
                period: budget.period,
                zone: SmolStr::new(&budget.zone),
                hard: budget.hard,
            })
        }
        LimitId::QuotaRequests => {
            Limit::of_quota(record()?.quotas.max_requests_per_minute, Measure::Calls, PeriodKind::Minute)
        }
        LimitId::QuotaTokens => {
            Limit::of_quota(record()?.quotas.max_tokens_per_day, Measure::Tokens, PeriodKind::Day)
        }
        LimitId::QuotaConcurrency => {
            Limit::of_quota(record()?.quotas.max_concurrent_requests, Measure::Calls, PeriodKind::Total)
        }
        LimitId::QuotaConnections => {
            Limit::of_quota(record()?.quotas.max_connections, Measure::Calls, PeriodKind::Total)
        }
        LimitId::TenantRequests => Limit::of_requests(&record()?.constraints),
        LimitId::TenantCost => Limit::of_cost(&record()?.constraints),
        LimitId::RoleRequests(id) => Limit::of_requests(role(id)?),
        LimitId::RoleCost(id) => Limit::of_cost(role(id)?),
        LimitId::GrantRequests(id) => Limit::of_requests(grant(id)?),
        LimitId::GrantCost(id) => Limit::of_cost(grant(id)?),
        LimitId::Run(id) => {
            Some(Limit::hard(Measure::Cost, state.run(id)?.budget_pico_usd?, PeriodKind::Total))
        }
        LimitId::RuleRate(id) => {
            let rule = &state.restrictions.get(&(tenant.clone(), id.clone()))?.value;
            rule.rate_limit.map(Limit::of_rate)
        }
    }
}
