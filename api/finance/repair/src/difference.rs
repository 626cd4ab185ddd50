//! The corrections that take a record from one balance to another, with their effect on each account. INVARIANT: P1

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::cost::{
    Adjustment, AdjustmentKind, ChargeChange, Correction, CostCharge, CostPosition, CostRecord, PricedLine,
    parts_between, scaled_parts,
};
use only1mcp_domain::ledger::{AccountKey, LimitId, Period, budgets_of_cost, limit_of_account};
use only1mcp_domain::model::{Budget, Measure};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_domain::{State, limits};

use crate::balance::Balance;
use crate::counted::opening_period;

pub struct Difference<'a> {
    pub state: &'a State,
    pub zones: &'a dyn Zones,
    pub record: &'a CostRecord,
    /// What the record and its corrections have posted.
    pub posted: &'a [CostCharge],
    pub before: &'a Balance,
    pub after: &'a Balance,
}

impl Difference<'_> {
    /// Returns one correction, two if the basis, the model or the owner changes, and none if nothing does.
    pub fn corrections(&self, action: AdjustmentKind) -> Vec<Correction> {
        let Self { before, after, .. } = *self;
        let (record, charges) = (CostPosition::of(self.record), self.charges());
        let amount = PicoUsd(after.amount.0.saturating_sub(before.amount.0));
        let tokens = after.tokens.saturating_sub(before.tokens);
        let Balance { model, owner, .. } = if after.basis.is_some() { after.clone() } else { before.clone() };
        let keeps_place = model == before.model && owner == before.owner;
        let keeps_basis = before.basis == after.basis || action == AdjustmentKind::Refund;
        // A tenant's corrections do not lower these charges, so a difference there can stay.
        let keeps_charges = charges.iter().all(|one| one.charge.account.limit.is_set_by_operators());
        if amount.0 == 0 && tokens == 0 && keeps_charges && keeps_basis && keeps_place {
            return Vec::new();
        }
        let basis = after.basis.or(before.basis).unwrap_or_else(|| self.record.basis());
        let calls = i8::from(after.basis.is_some()) - i8::from(before.basis.is_some());
        let (lines, discounts) = after.prices.clone().map(|of| (of.lines, of.discounts)).unwrap_or_default();
        let [old_parts, new_parts] = [before, after].map(|balance| self.parts(balance));
        let parts = parts_between(&old_parts, &new_parts);
        let adjustment = Adjustment {
            action,
            amount,
            tokens,
            basis,
            calls,
            lines,
            discounts,
            model,
            earlier_calls: 0,
            owner,
            parts,
        };
        let Some(old) = before.basis.filter(|old| *old != basis || !keeps_place) else {
            return vec![Correction { record, adjustment, charges }];
        };
        let reversal = Adjustment {
            amount: PicoUsd(before.amount.0.saturating_neg()),
            calls: -1,
            model: before.model.clone(),
            owner: before.owner.clone(),
            parts: parts_between(&old_parts, &[]),
            ..Adjustment::new(action, old)
        };
        let adjustment = Adjustment { amount: after.amount, calls: 1, parts: new_parts, ..adjustment };
        vec![
            Correction { record, adjustment: reversal, charges: Vec::new() },
            Correction { record, adjustment, charges },
        ]
    }

    /// Returns the amount of a balance by meter and currency.
    fn parts(&self, balance: &Balance) -> Vec<PricedLine> {
        self.record
            .cost
            .as_deref()
            .map(|cost| {
                scaled_parts(balance.prices.as_ref().map_or(&cost.lines, |of| &of.lines), balance.amount)
            })
            .unwrap_or_default()
    }

    /// Returns the budgets that cover the call while it has this owner, each with its subject.
    fn budgets(&self, owner: Option<&(String, String)>) -> Vec<(&Budget, Arc<str>)> {
        let Self { state, record, .. } = *self;
        let Some(mut cost) = record.cost.clone() else { return Vec::new() };
        cost.count_under(None, owner);
        budgets_of_cost(state, &record.tenant, &cost, record.log_time)
    }

    fn charges(&self) -> Vec<ChargeChange> {
        let Self { record, before, after, .. } = *self;
        let original = record.amount().unwrap_or_default().0;
        let mut changes: BTreeMap<AccountKey, ChargeChange> = BTreeMap::new();
        let mut add = |account: &AccountKey, measure, amount: i128, end: TimestampMs| {
            let charge = CostCharge { account: account.clone(), measure, amount: 0 };
            let sum = changes.entry(account.clone()).or_insert(ChargeChange { charge, end });
            (sum.charge.amount, sum.end) = (sum.charge.amount.saturating_add(amount), sum.end.max(end));
        };
        for charge in self.posted.iter().filter(|charge| self.is_own_charge(charge)) {
            add(&charge.account, charge.measure, charge.amount.max(0).saturating_neg(), TimestampMs(0));
        }
        let [first, old, new] =
            [None, before.owner.as_ref(), after.owner.as_ref()].map(|owner| self.budgets(owner));
        let has = |budgets: &[(&Budget, Arc<str>)], account: &AccountKey| {
            budgets.iter().any(|(budget, subject)| budget.account(subject.clone(), account.start) == *account)
        };
        let stays = |account: &AccountKey| has(&new, account) || !has(&first, account);
        let own = record.charges.iter().filter(|charge| after.basis.is_some() && self.is_own_charge(charge));
        for charge in own.filter(|charge| stays(&charge.account)) {
            let change = if charge.measure == Some(Measure::Cost) {
                after.amount.0.saturating_sub(original)
            } else {
                0
            };
            add(&charge.account, charge.measure, charge.amount.saturating_add(change).max(0), TimestampMs(0));
        }
        let counted = |budget: &Budget, of: &Balance| {
            if budget.measure == Measure::Cost { of.amount.0 } else { of.tokens }
        };
        for (budgets, balance, sign) in [(&old, before, -1), (&new, after, 1)] {
            for (budget, subject) in budgets {
                if let Some(period) = opening_period(budget, record) {
                    let amount = counted(budget, balance).saturating_mul(sign);
                    add(
                        &budget.account(subject.clone(), period.start),
                        Some(budget.measure),
                        amount,
                        period.end,
                    );
                }
            }
        }
        // A call has no charge on its limits if it cost nothing, nor on the budgets of a new owner.
        let (tenant, start) = (record.tenant.clone(), TimestampMs(0));
        let daily = AccountKey { tenant, limit: LimitId::TenantCost, subject: "".into(), start };
        let mut uncharged = Vec::from_iter((original == 0).then_some((daily, Measure::Cost, after.amount.0)));
        for (budget, subject) in &new {
            let account = budget.account(subject.clone(), start);
            let is_uncharged = !has(&first, &account) || (original == 0 && budget.measure == Measure::Cost);
            if is_uncharged
                && budget.measure != Measure::Calls
                && budget.created_at <= record.log_time
                && opening_period(budget, record).is_none()
            {
                uncharged.push((account, budget.measure, counted(budget, after)));
            }
        }
        for (account, measure, amount) in uncharged.into_iter().filter(|(.., amount)| *amount > 0) {
            if let Some(Period { start, end }) = self.period_of(&account) {
                add(&AccountKey { start, ..account }, Some(measure), amount, end);
            }
        }
        changes
            .into_values()
            .filter(|change| change.charge.amount != 0)
            .take(limits::COST_CHARGES_MAX)
            .collect()
    }

    /// False for a guest's limits in its own tenant, and for a charge that an opening balance has replaced.
    fn is_own_charge(&self, CostCharge { account, .. }: &CostCharge) -> bool {
        let is_replaced = || {
            let LimitId::Budget(id) = &account.limit else { return false };
            let budget = self.state.budgets.get(&(account.tenant.clone(), id.clone()));
            budget.is_some_and(|budget| opening_period(&budget.value, self.record).is_some())
        };
        account.tenant == self.record.tenant && !is_replaced()
    }

    fn period_of(&self, account: &AccountKey) -> Option<Period> {
        let (limit, at) = (limit_of_account(self.state, account)?, self.record.log_time);
        match self.state.ledger.account_at(account, at) {
            Some((key, open)) => Some(Period { start: key.start, end: open.end }),
            None => self.zones.period(&limit.zone, limit.period, at),
        }
    }
}
