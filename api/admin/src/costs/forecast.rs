//! The Forecasts service: the cost of the month, and when budgets run out.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::ids::BudgetId;
use only1mcp_domain::limits::REPORT_GROUPS_MAX;
use only1mcp_domain::model::{Measure, PeriodKind};
use only1mcp_domain::time::TimestampMs;
use only1mcp_forecast::{BudgetForecast, Estimate, Method, forecast_budgets, forecast_costs};
use only1mcp_proto::admin as pb;
use only1mcp_totals::CostHistory;

use super::period;
use super::report::{rows_max, shares_to_wire};
use super::scope::Scope;
use super::source::PortSource;
use crate::audit::read_record::record_cost_read;
use crate::budgets::amount;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

pub(crate) async fn costs(
    core: &Core,
    call: &AdminCall,
    message: pb::ForecastCostsRequest,
) -> Result<pb::ForecastCostsResponse, AdminError> {
    let scope = Scope::new(core, call, &message.tenant, message.own, &message.filter)?;
    let view = core.view(call, message.consistency).await?;
    scope.authorize(core, call, &view)?;
    let (now, filter) = (view.state.log_time, scope.conditions()?);
    let month =
        period::containing(&*core.ports.zones, period::zone_or_utc(&message.zone), PeriodKind::Month, now)?;
    let _walk = core.long_reads.begin()?;
    let source = PortSource { ports: &core.ports, deadline: Some(call.deadline) };
    let history = CostHistory::new(&source, &view.state, &scope.tenant).with_cache(&core.cost_reports);
    let history = history.since(scope.since(call, &view));
    let forecast = forecast_costs(&history, &filter, month, now).await?;
    // The caller may have lost the permission during a long read.
    scope.authorize(core, call, &core.ports.cluster.view())?;
    let text = format!("forecast=month{}", scope.text());
    record_cost_read(core, call, AuditReadKind::CostReport, &scope.tenant, text, forecast.records)?;
    let (method, estimate) = forecast.projection.unzip();
    Ok(pb::ForecastCostsResponse {
        read: core.read_info(&view),
        month: Some(pb::CostPeriod { from_ms: month.start.0, to_ms: month.end.0 }),
        at_ms: now.0,
        spent: forecast.spent.to_string(),
        shares: shares_to_wire(&forecast.shares),
        projection: estimate.map(|estimate| projection(Measure::Cost, estimate.map(|cost| cost.0), true)),
        method: method_name(method),
        history_days: u32::try_from(forecast.history_days).unwrap_or(u32::MAX),
    })
}

pub(crate) async fn budgets(
    core: &Core,
    call: &AdminCall,
    message: pb::ForecastBudgetsRequest,
) -> Result<pb::ForecastBudgetsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let accounts_max = rows_max("accounts_max", message.accounts_max)?;
    if message.subjects.len() > REPORT_GROUPS_MAX {
        return Err(AdminError::invalid("subjects", format!("has more than {REPORT_GROUPS_MAX} entries")));
    }
    let only: Option<BudgetId> = wire::optional_id("budget", &message.budget)?;
    if let Some(id) = &only {
        let budget = view.state.budgets.get(&(tenant.clone(), id.clone()));
        let budget = budget.ok_or_else(|| AdminError::not_found_in("budget", (&tenant, id)))?;
        if matches!(budget.value.period, PeriodKind::Minute | PeriodKind::Hour) {
            return Err(AdminError::invalid("budget", "needs a period of at least a day to have a forecast"));
        }
    }
    let _walk = core.long_reads.begin()?;
    let source = PortSource { ports: &core.ports, deadline: Some(call.deadline) };
    let history = CostHistory::new(&source, &view.state, &tenant).with_cache(&core.cost_reports);
    let all = forecast_budgets(&history, &view.state, &*core.ports.zones, &tenant, only.as_ref()).await?;
    core.authorize(call, &core.ports.cluster.view(), &tenant)?;
    record_cost_read(core, call, AuditReadKind::CostReport, &tenant, "forecast=budgets".to_owned(), 0)?;
    let accounts = select(&all, &message, accounts_max);
    Ok(pb::ForecastBudgetsResponse {
        read: core.read_info(&view),
        more_accounts: all.len().saturating_sub(accounts.len()) as u64,
        accounts,
    })
}

/// Returns the first accounts that the request asks for.
fn select(
    all: &[BudgetForecast<'_>],
    message: &pb::ForecastBudgetsRequest,
    accounts_max: usize,
) -> Vec<pb::BudgetForecast> {
    let subjects: BTreeSet<&str> = message.subjects.iter().map(String::as_str).collect();
    let (mut selected, mut others) = (Vec::new(), BTreeMap::<&BudgetId, u64>::new());
    for forecast in all.iter().filter(|one| subjects.is_empty() || subjects.contains(&*one.subject)) {
        let id = &forecast.budget.id;
        if !message.first_per_budget || *others.entry(id).and_modify(|count| *count += 1).or_default() == 0 {
            selected.push(forecast);
        }
    }
    let listed = selected.into_iter().take(accounts_max);
    listed.map(|one| to_wire(one, others.get(&one.budget.id).copied().unwrap_or_default())).collect()
}

fn to_wire(forecast: &BudgetForecast<'_>, other_accounts: u64) -> pb::BudgetForecast {
    let (budget, has_range) = (forecast.budget, forecast.method != Some(Method::PeriodRate));
    let runs_out = forecast.runs_out.map(|at: Option<TimestampMs>| at.map(|at| at.0));
    pb::BudgetForecast {
        budget: budget.id.to_string(),
        subject: forecast.subject.to_string(),
        measure: budget.measure.text().to_owned(),
        amount: amount::text(budget.measure, forecast.amount),
        posted: amount::text(budget.measure, forecast.posted),
        zone: budget.zone.clone(),
        period_end_ms: forecast.end.map(|end| end.0),
        projection: forecast.projection.map(|estimate| projection(budget.measure, estimate, has_range)),
        method: method_name(forecast.method),
        history_days: u32::try_from(forecast.history_days).unwrap_or(u32::MAX),
        exhausted: forecast.is_exhausted(),
        runs_out_at_ms: runs_out.expected,
        earliest_at_ms: runs_out.high.filter(|_| has_range),
        latest_at_ms: runs_out.low.filter(|_| has_range),
        other_accounts,
    }
}

fn projection(measure: Measure, estimate: Estimate<i128>, has_range: bool) -> pb::Projection {
    let Estimate { low, expected, high } = estimate.map(|value| amount::text(measure, value));
    let (low, high) = if has_range { (low, high) } else { Default::default() };
    pb::Projection { expected, low, high }
}

fn method_name(method: Option<Method>) -> String {
    method.map_or("none", Method::name).to_owned()
}
