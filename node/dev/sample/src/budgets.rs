//! The company's budgets, its spike alert, and its one correction.

use std::ops::Range;

use anyhow::Result;
use only1mcp_domain::command::{Command, CorrectCost};
use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::{BudgetId, ProjectId, RecordId, TenantId};
use only1mcp_domain::ledger::Period;
use only1mcp_domain::model::{Alert, AlertSource, Budget, BudgetScope, Measure, PeriodKind};
use only1mcp_domain::time::{DAY_MS, TimestampMs};

use crate::people::ALPHA;
use crate::timeline::Step;
use crate::{CREATOR, defaults};

const PICO_USD: i128 = 1_000_000_000_000;
const MICRO_USD: u64 = 1_000_000;
/// Whole weeks, and longer than any month.
const FIVE_WEEKS_MS: u64 = 35 * DAY_MS;

/// Returns the commands that create the budgets and the alert. The budgets are soft, so they refuse no call.
pub fn records(
    tenant: &TenantId,
    steps: &[Step],
    start: TimestampMs,
    now: TimestampMs,
    month: Period,
) -> Result<Vec<Command>> {
    let budget = |id: &str, scope: BudgetScope, usd: u64| {
        anyhow::Ok(defaults::put(Budget {
            tenant: tenant.clone(),
            id: BudgetId::new(id)?,
            scope,
            per: None,
            measure: Measure::Cost,
            period: PeriodKind::Month,
            zone: "UTC".to_owned(),
            amount: i128::from(usd) * PICO_USD,
            hard: false,
            description: "Sample data".to_owned(),
            created_at: start,
            created_by: CREATOR.to_owned(),
            earlier: None,
            is_tier: false,
        }))
    };
    let cost_center =
        |name: &str| BudgetScope { cost_center: Some(name.to_owned()), ..BudgetScope::default() };
    let alpha = ProjectId::new(ALPHA)?;
    let alpha_usd = too_little_usd(steps, &alpha, now, month);
    let alert = Alert::new(tenant.clone(), RecordId::new("cost-spike")?, AlertSource::Spike);
    Ok(vec![
        budget("company", BudgetScope::default(), 1_100)?,
        budget("engineering", cost_center("engineering"), 550)?,
        budget("support", cost_center("support"), 160)?,
        budget("project-alpha", BudgetScope { project: Some(alpha), ..BudgetScope::default() }, alpha_usd)?,
        defaults::put(Alert { created_at_ms: start.0, ..alert }),
    ])
}

/// Returns an amount that covers the project's month so far and half of the rest, which is estimated from the same
/// weekdays five weeks earlier.
fn too_little_usd(steps: &[Step], project: &ProjectId, now: TimestampMs, month: Period) -> u64 {
    let cost = |time_ms: Range<u64>| -> u64 {
        let calls = steps.iter().filter(|step| time_ms.contains(&step.at.0)).flat_map(|step| &step.calls);
        calls.filter(|call| call.project.as_ref() == Some(project)).map(|call| call.cost_micro_usd).sum()
    };
    let rest = cost(now.0.saturating_sub(FIVE_WEEKS_MS)..month.end.0.saturating_sub(FIVE_WEEKS_MS));
    ((cost(month.start.0..month.end.0) + rest / 2) / MICRO_USD).max(1)
}

/// Returns the command that refunds the most expensive of `records`.
pub fn correction(records: &[CostRecord]) -> Option<Command> {
    let record =
        records.iter().max_by_key(|record| record.usd_charges().map(|charge| charge.amount).max())?;
    Some(Command::CorrectCost(Box::new(CorrectCost {
        tenant: record.tenant.clone(),
        record: CostPosition::of(record),
        charges: record.usd_charges().map(|charge| (charge.account.clone(), charge.amount)).collect(),
        reason: "Sample data: the provider refunded this call".to_owned(),
    })))
}
