//! The forecast of a tenant's costs at the end of a period.

use only1mcp_domain::ledger::Period;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{BasisSums, Breakdown, Condition, CostHistory, Source, Sums};

use crate::history::{History, by_call_date};
use crate::profile::{Estimate, Method, Profile};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CostForecast {
    /// The cost of the period so far.
    pub spent: PicoUsd,
    pub shares: BasisSums,
    /// The number of the period's records.
    pub records: u64,
    pub history_days: usize,
    /// The cost at the end of the period; `None` if the history is too short.
    pub projection: Option<(Method, Estimate<PicoUsd>)>,
}

/// Forecasts the costs of the records that meet `filter`. `now` is the log time, which lies in `period`.
pub async fn forecast_costs<S: Source>(
    costs: &CostHistory<'_, S>,
    filter: &[Condition<'_>],
    period: Period,
    now: TimestampMs,
) -> Result<CostForecast, S::Error> {
    let costs = &by_call_date(costs, period.start, now).await?;
    let history = History::read(costs, filter, period.start, now).await?;
    let query = Breakdown { from: period.start, to: period.end, by: &[], filter, limit: None };
    let report = costs.breakdown(&query).await?;
    let Sums { cost: spent, shares, .. } = report.groups.total()?;
    let projection = Profile::of(&history, now)
        .map(|profile| (profile.method, profile.project(spent.0, now, period.end).map(PicoUsd)));
    Ok(CostForecast {
        spent,
        shares,
        records: report.records,
        history_days: history.days().len(),
        projection,
    })
}
