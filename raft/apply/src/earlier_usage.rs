//! Posts the usage from before a budget was set: see `ledger/earlier.rs`. INVARIANT: P1

use only1mcp_domain::activity::Completion;
use only1mcp_domain::cost::{Adjustment, AdjustmentKind, Cost, CostBasis, CostCharge};
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::ledger::{Charge, EarlierUsage, OpeningBalances, Posted, budgets_of_cost};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Budget, Measure};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::corrections::{advance_revision, correction_record};
use crate::validate::{ensure, invalid, list_of};

const FIELD: &str = "count_earlier";

/// Returns what to store in a budget that replaces `old`.
pub(super) fn accept(
    change: &mut Change<'_>,
    new: &Budget,
    old: Option<&Budget>,
) -> Result<Option<EarlierUsage>, Rejection> {
    let now = change.now();
    match (old.and_then(|old| old.earlier), new.earlier) {
        (None, None) => Ok(None),
        (Some(stored), Some(_)) => Ok(Some(stored)),
        (Some(stored), None) if change.state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS => {
            Ok(Some(stored))
        }
        (Some(stored), None) => {
            let problem = "cannot be turned off in a period whose earlier usage is counted: keep it \
                (--count-earlier), or create a budget with another id";
            ensure(stored.balances_posted == 0 || stored.period.end <= now, FIELD, problem).map(|()| None)
        }
        (None, Some(EarlierUsage { period, .. })) => {
            let problem = "needs a budget of money or tokens, because free calls have no cost record";
            ensure(new.measure != Measure::Calls, FIELD, problem)?;
            let problem =
                "cannot continue accounts of another period or zone: choose another id for the budget";
            ensure(change.state.can_open_period(new, period), FIELD, problem)?;
            // Corrections of earlier records must now reach this budget too.
            advance_revision(change, &new.tenant);
            Ok(Some(EarlierUsage { through: change.state.chain.index, ..EarlierUsage::requested(period) }))
        }
    }
}

pub(super) fn post_balances(change: &mut Change<'_>, command: &OpeningBalances) -> Result<Report, Rejection> {
    let OpeningBalances { tenant, budget, earlier, balances, is_last, shares } = command;
    list_of("shares", shares.len(), CostBasis::ALL.len())?;
    let moved = shares.iter().try_fold(0_i128, |sum, share| sum.checked_add(share.amount));
    ensure(moved == Some(0), "shares", "do not add up to zero")?;
    list_of("balances", balances.len(), limits::CORRECTIONS_PER_ENTRY_MAX)?;
    let stored = change.state.budgets.get(&(tenant.clone(), budget.clone()));
    let stored = stored.filter(|stored| stored.value.earlier == Some(*earlier) && !earlier.is_counted);
    let mut stored = stored.cloned().ok_or_else(|| invalid("budget", "does not await these balances"))?;
    let mut charges = Vec::new();
    for (subject, amount) in balances {
        let account = stored.value.account(only1mcp_domain::ledger::subject(subject), earlier.period.start);
        if let Some(amount) = change.state.adjust_posted(&account, earlier.period.end, *amount) {
            change.touch(&account);
            charges.push(CostCharge { account, measure: Some(stored.value.measure), amount });
        }
    }
    let opening = |basis: CostBasis| Adjustment::new(AdjustmentKind::OpeningBalance, basis);
    let mut records: Vec<_> = charges
        .chunks(limits::COST_CHARGES_MAX)
        .map(|some| (opening(CostBasis::Reported), some.to_vec()))
        .collect();
    for share in shares {
        let account = stored.value.account("".into(), earlier.period.start);
        let charge = CostCharge { account, measure: Some(stored.value.measure), amount: share.amount };
        records.push((Adjustment { earlier_calls: share.calls, ..opening(share.basis) }, vec![charge]));
    }
    for (part, (adjustment, charges)) in (0..).zip(records) {
        change.put_cost(correction_record(change, tenant, part, None, Some(adjustment), charges));
    }
    let balances_posted = earlier.balances_posted.saturating_add(balances.len() as u64);
    stored.value.earlier = Some(EarlierUsage { balances_posted, is_counted: *is_last, ..*earlier });
    change.put_unchanged(stored);
    let sum = charges.iter().fold(0, |sum: i128, charge| sum.saturating_add(charge.amount));
    Ok(Report::changed(None, None)
        .detail("accounts", charges.len().to_string())
        .detail("posted", sum.to_string()))
}

/// Whether the cost's lines have all tokens of the call. Of an estimate they have only the priced part.
fn has_reported_tokens(state: &State, tenant: &TenantId, cost: &Cost) -> bool {
    let Some(id) = &cost.metering else { return false };
    let metering = [tenant.clone(), TenantId::system()]
        .into_iter()
        .find_map(|of| state.meterings.get(&(of, id.clone())));
    cost.lines.iter().any(|line| line.meter.is_token())
        && (!cost.estimated || metering.is_none_or(|record| record.value.reports_tokens()))
}

/// Posts a call on the budgets that were set while it ran.
pub(super) fn charge_unheld(change: &mut Change<'_>, node: NodeId, completion: &Completion) -> Vec<Posted> {
    let (state, tenant) = (&*change.state, &completion.tenant);
    let cost = completion.cost.as_deref().filter(|_| state.may_predate_budget(tenant, node));
    let Some(cost) = cost else { return Vec::new() };
    let mut due = Vec::new();
    for (budget, subject) in budgets_of_cost(state, tenant, cost, completion.observed_at) {
        let period = budget.earlier.map(|earlier| earlier.period);
        let Some(period) = period.filter(|period| period.contains(state.log_time)) else { continue };
        let account = budget.account(subject, period.start);
        let amount = match completion.tokens {
            Some(tokens)
                if budget.measure == Measure::Tokens && !has_reported_tokens(state, tenant, cost) =>
            {
                i128::from(tokens.total())
            }
            _ => cost.counted_as(budget.measure),
        };
        if amount > 0 && completion.charges.iter().all(|charge| charge.account.limit != account.limit) {
            let charge = Charge { account, end: period.end, amount, held: false, beyond: 0 };
            let limit = budget.hard.then(|| state.amount_for(budget, &charge.account.subject));
            due.push((charge, limit));
        }
    }
    due.truncate(limits::COST_CHARGES_MAX.saturating_sub(completion.charges.len()));
    let post = |(charge, limit): (Charge, Option<i128>)| {
        let posted = change.state.post(node, &charge)?;
        change.touch(&charge.account);
        // Nothing was held, so whatever passes a hard limit is reported as an overrun.
        let account = change.state.ledger.accounts.get(&charge.account)?;
        let overrun = limit.map_or(0, |limit| account.excess(limit).min(posted.due));
        Some(Posted { overrun, ..posted })
    };
    due.into_iter().filter_map(post).collect()
}
