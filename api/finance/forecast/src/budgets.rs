//! Forecasts when the accounts of budgets run out.

use std::sync::Arc;

use only1mcp_domain::ids::{BudgetId, TenantId};
use only1mcp_domain::ledger::{AccountKey, LimitId, Period};
use only1mcp_domain::model::{Budget, Measure, PeriodKind};
use only1mcp_domain::time::{DAY_MS, TimestampMs, Zones};
use only1mcp_domain::{State, limits};
use only1mcp_totals::{CostHistory, Source, account_key};

use crate::history::{DAYS_READ, History, by_call_date, day_before, readings, used};
use crate::profile::{Estimate, Method, Profile};

/// How far a forecast looks ahead for a budget whose period never ends.
const HORIZON_MS: u64 = 5 * 365 * DAY_MS;

/// The forecast for one account of a budget. Amounts are in the units of the budget's measure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BudgetForecast<'s> {
    pub budget: &'s Budget,
    pub subject: Arc<str>,
    /// The budget's amount, or that of the subject's override.
    pub amount: i128,
    pub posted: i128,
    /// `None` if the period never ends.
    pub end: Option<TimestampMs>,
    /// `None` if too little is known for a forecast.
    pub method: Option<Method>,
    pub history_days: usize,
    /// The demand by the end of the period. It may exceed a hard limit.
    pub projection: Option<Estimate<i128>>,
    /// When the account runs out at each rate of use, if that is within the period and has not happened yet.
    pub runs_out: Estimate<Option<TimestampMs>>,
}

impl BudgetForecast<'_> {
    pub fn is_exhausted(&self) -> bool {
        self.posted >= self.amount
    }
}

/// An account of the current period, and what was posted on its predecessors and itself.
struct OpenAccount<'s> {
    budget: &'s Budget,
    subject: Arc<str>,
    period: Period,
    posted: i128,
    /// Its key in the totals, and its amount on each day from yesterday back. `None` if they are not known.
    days: Option<(String, Vec<i128>)>,
}

/// Forecasts the current accounts of a tenant's budgets, or of one budget. Those that run out first come first.
pub async fn forecast_budgets<'s, S: Source>(
    costs: &CostHistory<'_, S>,
    state: &'s State,
    zones: &dyn Zones,
    tenant: &TenantId,
    only: Option<&BudgetId>,
) -> Result<Vec<BudgetForecast<'s>>, S::Error> {
    let now = state.log_time;
    let mut accounts = open_accounts(state, zones, tenant, only);
    // Cost records hold no charges on budgets of calls.
    let recorded = accounts.iter_mut().filter(|account| account.budget.measure != Measure::Calls);
    for account in recorded.take(limits::REPORT_GROUPS_HELD_MAX) {
        let key = account_key(&account.budget.id, account.budget.measure, &account.subject);
        account.days = Some((key, Vec::new()));
    }
    let costs = &by_call_date(costs, now, now).await?;
    for ago in 1..=DAYS_READ {
        if accounts.iter().all(|account| account.days.is_none()) {
            break;
        }
        let (from, to) = day_before(now, ago);
        let mut posted = Vec::new();
        for costs in readings(costs) {
            posted.push(costs.posted_on_budgets(from, to).await?.groups);
        }
        for account in &mut accounts {
            account.days = account.days.take().and_then(|(key, mut days)| {
                let amounts: Option<Vec<_>> = posted.iter().map(|one| Some(one.cost_of(&key)?.0)).collect();
                days.push(used(&amounts?, from < account.period.start));
                Some((key, days))
            });
        }
    }
    let mut forecasts: Vec<_> = accounts.into_iter().map(|account| account.forecast(state)).collect();
    forecasts.sort_by_key(|forecast| {
        let Estimate { expected, high, .. } = forecast.runs_out.map(|at| at.map_or(u64::MAX, |at| at.0));
        let used = forecast.posted.saturating_mul(1_000) / forecast.amount.max(1);
        (!forecast.is_exhausted(), expected, high, std::cmp::Reverse(used))
    });
    Ok(forecasts)
}

fn open_accounts<'s>(
    state: &'s State,
    zones: &dyn Zones,
    tenant: &TenantId,
    only: Option<&BudgetId>,
) -> Vec<OpenAccount<'s>> {
    let now = state.log_time;
    let budgets = state.budgets.values().map(|record| &record.value).filter(|budget| {
        let is_rate_limit = matches!(budget.period, PeriodKind::Minute | PeriodKind::Hour);
        budget.tenant == *tenant && only.is_none_or(|id| budget.id == *id) && !is_rate_limit
    });
    let mut all = Vec::new();
    for budget in budgets {
        let (limit, before) = (LimitId::Budget(budget.id.clone()), all.len());
        let first = AccountKey {
            tenant: tenant.clone(),
            limit: limit.clone(),
            subject: "".into(),
            start: TimestampMs(0),
        };
        let own = state.ledger.accounts.range(first..);
        for (key, account) in own.take_while(|(key, _)| key.tenant == *tenant && key.limit == limit) {
            let (period, posted) = (Period { start: key.start, end: account.end }, account.posted);
            if period.contains(now) {
                all.push(OpenAccount { budget, subject: key.subject.clone(), period, posted, days: None });
            }
        }
        // An account is opened by its first call.
        if budget.per.is_none()
            && all.len() == before
            && let Some(period) = zones.period(&budget.zone, budget.period, now)
        {
            all.push(OpenAccount { budget, subject: "".into(), period, posted: 0, days: None });
        }
    }
    all
}

impl<'s> OpenAccount<'s> {
    fn forecast(self, state: &State) -> BudgetForecast<'s> {
        let Self { budget, subject, period, posted, days } = self;
        let (now, amount) = (state.log_time, state.amount_for(budget, &subject));
        let history = History::new(&days.map(|(_, days)| days).unwrap_or_default());
        let profile = Profile::of(&history, now).or_else(|| {
            let elapsed_ms = now.since_ms(period.start.max(budget.created_at));
            Profile::steady(posted, elapsed_ms).filter(|_| posted > 0)
        });
        let end = (period.end != Period::TOTAL.end).then_some(period.end);
        let (left, until) = (amount.saturating_sub(posted), end.unwrap_or(now.plus_ms(HORIZON_MS)));
        let runs_out = profile.as_ref().filter(|_| left > 0).map(|profile| profile.reaches(left, now, until));
        BudgetForecast {
            budget,
            subject,
            amount,
            posted,
            end,
            method: profile.as_ref().map(|profile| profile.method),
            history_days: profile.as_ref().map_or(history.days().len(), |profile| profile.days),
            projection: profile.zip(end).map(|(profile, end)| profile.project(posted, now, end)),
            runs_out: runs_out.unwrap_or_default(),
        }
    }
}
