//! When the accounts of budgets run out.

use futures_util::FutureExt as _;
use only1mcp_domain::cost::CostCharge;
use only1mcp_domain::ids::BudgetId;
use only1mcp_domain::ledger::{Account, AccountKey, LimitId, Period};
use only1mcp_domain::model::{Budget, BudgetScope, Dimension, Measure, PeriodKind};
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::{LocalTime, TimestampMs, Zones};
use only1mcp_forecast::{BudgetForecast, Method, forecast_budgets};

use crate::world::{USD, World, at, is_weekend};

/// The current month is the days 35 to 64.
struct Calendar;

impl Zones for Calendar {
    fn local(&self, _: &str, _: TimestampMs) -> Option<LocalTime> {
        None
    }

    fn period(&self, _: &str, kind: PeriodKind, time: TimestampMs) -> Option<Period> {
        Period::without_calendar(kind, time).or(Some(Period { start: at(35, 0), end: at(65, 0) }))
    }
}

impl World {
    fn budget(&mut self, id: &str, measure: Measure, amount: i128) -> &mut Budget {
        let key = (self.tenant.clone(), BudgetId::new(id).unwrap());
        let value = Budget {
            tenant: key.0.clone(),
            id: key.1.clone(),
            scope: BudgetScope::default(),
            per: None,
            measure,
            period: PeriodKind::Month,
            zone: "UTC".to_owned(),
            amount,
            hard: true,
            description: String::new(),
            created_at: at(0, 0),
            created_by: String::new(),
            earlier: None,
            is_tier: false,
        };
        &mut self.state.budgets.entry(key).or_insert(Versioned { revision: 1, value }).value
    }

    /// Posts an amount on the account of the day's month, with its cost record.
    fn post(&mut self, day: u64, id: &str, subject: &str, amount: i128) {
        let (tenant, id) = (self.tenant.clone(), BudgetId::new(id).unwrap());
        let measure = self.state.budgets[&(tenant.clone(), id.clone())].value.measure;
        let (start, end) = if day < 35 { (at(0, 0), at(35, 0)) } else { (at(35, 0), at(65, 0)) };
        let account = AccountKey { tenant, limit: LimitId::Budget(id), subject: subject.into(), start };
        self.state.ledger.accounts.entry(account.clone()).or_insert(Account::new(end)).posted += amount;
        if measure != Measure::Calls {
            self.spend(day, "t/ann", "a", 1).charges =
                vec![CostCharge { account, measure: Some(measure), amount }];
        }
    }

    fn forecasts(&self) -> Vec<BudgetForecast<'_>> {
        forecast_budgets(&self.costs(), &self.state, &Calendar, &self.tenant, None)
            .now_or_never()
            .unwrap()
            .unwrap()
    }
}

#[test]
fn each_account_runs_out_by_its_own_history_and_the_soonest_comes_first() {
    let mut world = World::new(at(42, 0));
    world.budget("each", Measure::Cost, 110 * USD).per = Some(Dimension::Principal);
    world.budget("tokens", Measure::Tokens, 750);
    world.budget("calls", Measure::Calls, 140);
    world.budget("rate", Measure::Calls, 1).period = PeriodKind::Hour;
    for day in (0..42).filter(|day| !is_weekend(*day)) {
        for (subject, usd) in [("ann", 1), ("bob", 10), ("eve", 22)] {
            world.post(day, "each", subject, usd * USD);
        }
        world.post(day, "tokens", "", 100);
        world.post(day, "calls", "", 14);
    }
    let all = world.forecasts();
    let rows: Vec<_> = all
        .iter()
        .map(|one| (one.budget.id.as_str(), &*one.subject, one.method, one.runs_out.expected))
        .collect();
    let (weekday, rate) = (Some(Method::Weekday), Some(Method::PeriodRate));
    let expected = [
        ("each", "eve", weekday, None),
        ("tokens", "", weekday, Some(at(44, 12))),
        ("calls", "", rate, Some(at(49, 0))),
        ("each", "bob", weekday, Some(at(50, 0))),
        ("each", "ann", weekday, None),
    ];
    assert_eq!(rows, expected);
    assert!(all[0].is_exhausted() && !all[4].is_exhausted());
    assert_eq!(all[4].projection.unwrap().expected, (5 + 17) * USD);
}

#[test]
fn new_period_uses_the_last_one_and_a_new_budget_its_rate() {
    let mut world = World::new(at(35, 12));
    world.budget("old", Measure::Cost, 48 * USD);
    (0..35).for_each(|day| world.post(day, "old", "", 24 * USD));
    world.budget("new", Measure::Cost, 30 * USD).created_at = at(35, 6);
    world.post(35, "new", "", 6 * USD);
    world.budget("unused", Measure::Cost, USD).period = PeriodKind::Total;
    let all = world.forecasts();
    let rows: Vec<_> = all.iter().map(|one| (one.method, one.runs_out.expected, one.end.is_some())).collect();
    let expected = [
        (Some(Method::PeriodRate), Some(at(36, 12)), true),
        (Some(Method::Weekday), Some(at(37, 12)), true),
        (None, None, false),
    ];
    assert_eq!(rows, expected);
}
