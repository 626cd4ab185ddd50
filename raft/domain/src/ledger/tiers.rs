//! The amount that a budget allows one subject: its tier, changed by an override, plus the approved increases.
//!
//! *Tiers* are budgets for each principal that differ only in their group. A person's calls count on each of their tiers,
//! and every such account has the amount of the highest. So no use moves between accounts when groups change, and the
//! account that has counted longest is the one that stops them. INVARIANT: P1

use std::collections::BTreeSet;

use crate::ids::PrincipalId;
use crate::ledger::{AccountKey, LimitId, principal_of};
use crate::lookup::{self, members_of_tenant};
use crate::model::{Budget, BudgetScope, Dimension};
use crate::state::State;
use crate::time::TimestampMs;

impl Budget {
    pub(crate) fn is_for_each_member(&self) -> bool {
        self.per == Some(Dimension::Principal) && self.scope.group.is_some()
    }

    /// Whether the two are tiers of one another. Two budgets from before release 37 are not, so that the upgrade lifts
    /// no limit.
    pub fn is_tier_with(&self, other: &Self) -> bool {
        let kind = |one: &Self| (one.per, one.measure, one.period, one.hard);
        (self.is_tier || other.is_tier)
            && self.id != other.id
            && kind(self) == kind(other)
            && self.scope.without_group() == other.scope.without_group()
    }
}

impl BudgetScope {
    fn without_group(&self) -> Self {
        Self { group: None, ..self.clone() }
    }
}

impl State {
    /// Returns the amount that `budget` allows the subject of one of its accounts now.
    pub fn amount_for(&self, budget: &Budget, subject: &str) -> i128 {
        self.amount_at(budget, subject, self.log_time)
    }

    /// Like [`Self::amount_for`], without the increases that have ended by `at`.
    pub(super) fn amount_at(&self, budget: &Budget, subject: &str, at: TimestampMs) -> i128 {
        let is_personal = budget.per == Some(Dimension::Principal);
        let subject = if is_personal { principal_of(subject) } else { subject };
        let tiers = if is_personal { self.tiers_of(budget, subject) } else { Vec::new() };
        let own = [budget];
        let tiers = if tiers.is_empty() { &own[..] } else { &tiers[..] };
        let amounts = tiers.iter().map(|tier| (self.overridden_amount(tier, subject), tier.amount));
        // An override that lowers an amount is meant to stop this person, whatever their groups.
        let lowered = amounts.clone().filter(|(own, usual)| own < usual).map(|(own, _)| own).min();
        let amount = lowered.or_else(|| amounts.map(|(own, _)| own).max()).unwrap_or(budget.amount);
        amount.saturating_add(self.approved_increase(budget, subject, at))
    }

    /// Returns the name under which people see an account: that of its subject's highest tier, if it is a tier's.
    pub fn shown_limit(&self, key: &AccountKey) -> LimitId {
        let tiers = self.personal_budget(key).map(|budget| self.tiers_of(budget, principal_of(&key.subject)));
        let highest = tiers.into_iter().flatten().max_by_key(|tier| tier.amount);
        highest.map_or_else(|| key.limit.clone(), |tier| LimitId::Budget(tier.id.clone()))
    }

    /// Returns what is posted to an account. For a tier in its current period, that is all that the subject has spent,
    /// which is on the tier that has counted longest.
    pub fn shown_posted(&self, key: &AccountKey) -> i128 {
        let own = self.ledger.accounts.get(key);
        let posted = own.map_or(0, |account| account.posted);
        let is_current = key.start <= self.log_time && own.is_none_or(|account| self.log_time < account.end);
        let Some(budget) = self.personal_budget(key).filter(|_| is_current) else { return posted };
        let mut tiers = self.tiers_of(budget, principal_of(&key.subject));
        tiers.extend(self.former_tiers(budget, &key.subject));
        let keys = tiers.into_iter().map(|tier| tier.account(key.subject.clone(), TimestampMs(0)));
        keys.filter_map(|key| Some(self.ledger.account_at(&key, self.log_time)?.1.posted))
            .fold(posted, i128::max)
    }

    fn personal_budget(&self, key: &AccountKey) -> Option<&Budget> {
        let LimitId::Budget(id) = &key.limit else { return None };
        let budget = &self.budgets.get(&(key.tenant.clone(), id.clone()))?.value;
        (budget.per == Some(Dimension::Principal)).then_some(budget)
    }

    /// Returns those of `budget` and its tiers whose group includes the principal; none in a tenant without tiers.
    fn tiers_of<'s>(&'s self, budget: &Budget, principal: &str) -> Vec<&'s Budget> {
        let tenant = &budget.tenant;
        let has_tiers = members_of_tenant(&self.lookup.group_tiers, tenant).next().is_some();
        let Some(principal) = has_tiers.then(|| PrincipalId::new(principal).ok()).flatten() else {
            return Vec::new();
        };
        let groups = self.groups_of(tenant, &principal);
        let names = self.references_to_groups(tenant, &groups).into_iter().map(str::to_owned);
        let keys: BTreeSet<String> = names.chain([budget.scope.without_group().index_key()]).collect();
        let ids = keys.iter().flat_map(|key| lookup::of(&self.lookup.budgets_by_scope, tenant, key));
        let includes = |scope: &BudgetScope| {
            scope.group.is_none() || groups.iter().any(|group| self.covers_group(tenant, scope, group))
        };
        ids.filter_map(|id| Some(&self.budgets.get(&(tenant.clone(), id.clone()))?.value))
            .filter(|other| (other.id == budget.id || other.is_tier_with(budget)) && includes(&other.scope))
            .collect()
    }

    /// Returns the tiers that the subject has left in this period. They keep counting, or a move would start again from
    /// zero. `own` is one of the subject's tiers. None is needed beside a tier for everybody, which has counted all.
    pub(super) fn former_tiers(&self, own: &Budget, subject: &std::sync::Arc<str>) -> Vec<&Budget> {
        let (tenant, current) = (&own.tenant, self.tiers_of(own, principal_of(subject)));
        if current.iter().any(|tier| tier.scope.group.is_none()) {
            return Vec::new();
        }
        let ids = members_of_tenant(&self.lookup.group_tiers, tenant).map(|(.., id)| id.clone());
        let has_account = |tier: &Budget| {
            self.ledger.account_at(&tier.account(subject.clone(), TimestampMs(0)), self.log_time).is_some()
        };
        ids.filter_map(|id| Some(&self.budgets.get(&(tenant.clone(), id))?.value))
            .filter(|other| other.is_tier_with(own) && has_account(other))
            .filter(|other| current.iter().all(|tier| tier.id != other.id))
            .collect()
    }
}
