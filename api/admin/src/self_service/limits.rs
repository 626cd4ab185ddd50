//! The limits that count the caller's calls alone. The use of a shared limit would reveal what others spent.

use std::ops::Bound;

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::ledger::{AccountKey, LimitId, Period, limit_of_account, subject};
use only1mcp_domain::lookup;
use only1mcp_domain::model::{Budget, BudgetScope, Dimension};
use only1mcp_domain::query::holdings::Holdings;
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_proto::admin as pb;

use crate::budgets::amount;
use crate::call::{AdminCall, Identity};
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::wire;

/// The accounts that are listed of one budget that counts each tool, project and so on separately.
const SUBJECTS_MAX: usize = 100;

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListOwnLimitsRequest,
) -> Result<pb::ListOwnLimitsResponse, AdminError> {
    let Identity { tenant, principal, .. } = &call.identity;
    let view = core.read(call, message.consistency, tenant).await?;
    let owner = Owner { view: &view, zones: &*core.ports.zones, tenant, principal };
    let budgets = view.state.budgets.range((wire::start(tenant, None)?, Bound::Unbounded));
    let budgets = budgets.take_while(|((of, _), _)| of == tenant);
    let limits = budgets.flat_map(|(_, record)| owner.of_budget(&record.value)).chain(owner.of_roles());
    Ok(pb::ListOwnLimitsResponse { read: core.read_info(&view), limits: limits.collect() })
}

struct Owner<'a> {
    view: &'a View,
    zones: &'a dyn Zones,
    tenant: &'a TenantId,
    principal: &'a PrincipalId,
}

impl Owner<'_> {
    fn account(&self, limit: LimitId, counted: &str) -> AccountKey {
        AccountKey { tenant: self.tenant.clone(), limit, subject: subject(counted), start: TimestampMs(0) }
    }

    fn of_budget(&self, budget: &Budget) -> Vec<pb::OwnLimit> {
        let is_own = budget.scope.principal.as_ref() == Some(self.principal);
        if !is_own && (budget.scope.principal.is_some() || budget.per != Some(Dimension::Principal)) {
            return Vec::new();
        }
        let account = |counted: &str| self.account(LimitId::Budget(budget.id.clone()), counted);
        let read = |key: AccountKey| self.read(key, &budget.description);
        match budget.per {
            None => read(account("")).map(|(limit, _)| limit).into_iter().collect(),
            Some(Dimension::Principal) => {
                // A budget for some tools or teams concerns the caller once it has counted one of the caller's calls.
                let always_applies = is_own || budget.scope == BudgetScope::default();
                let found = read(account(&self.view.state.account_subject(self.tenant, self.principal)));
                found
                    .filter(|(_, is_open)| always_applies || *is_open)
                    .map(|(limit, _)| limit)
                    .into_iter()
                    .collect()
            }
            Some(_) => {
                let first = account("");
                let all = self.view.state.ledger.accounts.range(first.clone()..);
                let all = all.take_while(|(key, _)| key.tenant == first.tenant && key.limit == first.limit);
                let now = self.view.now;
                let current =
                    all.filter(|(key, found)| Period { start: key.start, end: found.end }.contains(now));
                let named = |key: &AccountKey| {
                    Some(pb::OwnLimit { subject: key.subject.to_string(), ..read(key.clone())?.0 })
                };
                current.take(SUBJECTS_MAX).filter_map(|(key, _)| named(key)).collect()
            }
        }
    }

    fn of_roles(&self) -> Vec<pb::OwnLimit> {
        let Self { view, tenant, principal, .. } = *self;
        let roles = Holdings::roles(&view.state, tenant, principal, view.now).into_iter();
        let of_roles =
            roles.map(|id| ([LimitId::RoleRequests(id.clone()), LimitId::RoleCost(id.clone())], id));
        let grants = view.state.lookup.grants_of(tenant, principal);
        let grants = grants.filter_map(|id| view.state.grants.get(&(tenant.clone(), id.clone())));
        let grants = grants.map(|record| &record.value).filter(|grant| grant.is_in_force(view.now));
        let of_grants = grants.map(|grant| {
            (
                [LimitId::GrantRequests(grant.id.clone()), LimitId::GrantCost(grant.id.clone())],
                grant.role.clone(),
            )
        });
        let holder = view.state.account_subject(tenant, principal);
        let mut found = Vec::new();
        for (limits, role) in of_roles.chain(of_grants) {
            let name = lookup::role(&view.state, tenant, &role).map_or("", |role| role.name.as_str());
            let read = |limit| self.read(self.account(limit, &holder), name);
            found.extend(limits.into_iter().filter_map(read).map(|(limit, _)| limit));
        }
        found
    }

    /// Returns the limit in its current period, and whether its account is open. `None` if no such limit is set.
    fn read(&self, key: AccountKey, description: &str) -> Option<(pb::OwnLimit, bool)> {
        let limit = limit_of_account(&self.view.state, &key)?;
        let period = self.zones.period(&limit.zone, limit.period, self.view.now)?;
        let key = AccountKey { start: period.start, ..key };
        let account = self.view.state.ledger.accounts.get(&key);
        let own = pb::OwnLimit {
            limit: key.limit.to_string(),
            description: description.to_owned(),
            subject: String::new(),
            measure: limit.measure.text().to_owned(),
            period: limit.period.text().to_owned(),
            resets_at_ms: (period.end != Period::TOTAL.end).then_some(period.end.0),
            amount: amount::text(limit.measure, limit.amount),
            used: amount::text(limit.measure, account.map_or(0, |account| account.posted)),
            hard: limit.hard,
        };
        Some((own, account.is_some()))
    }
}
